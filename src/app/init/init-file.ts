import path from 'node:path'
import type { ConfigLoad } from '../../config/index.js'
import { initFileName } from '../../model/cluster-init.js'

/** The path of the file that `muster init` has written, if it is among the loaded files. */
export const initFileIn = ({ files }: Pick<ConfigLoad, 'files'>): string | undefined =>
  files.find(file => path.basename(file.path) === initFileName)?.path
