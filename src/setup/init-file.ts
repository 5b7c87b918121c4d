import path from 'node:path'
import type { ConfigLoad, Diagnostic } from '../config/index.js'
import { initFileName } from '../model/cluster-init.js'

/** The warning that the file of `muster init` is missing, and that its settings are retained. */
export const missingInitFile = ({ diagnostics }: Pick<ConfigLoad, 'diagnostics'>): Diagnostic | undefined =>
  diagnostics.find(({ code, at }) => code === 'settings-retained' && path.basename(at?.file ?? '') === initFileName)

/** The path of the file that `muster init` has written, if it is loaded or retained. */
export const initFileIn = (load: Pick<ConfigLoad, 'files' | 'diagnostics'>): string | undefined =>
  load.files.find(file => path.basename(file.path) === initFileName)?.path ?? missingInitFile(load)?.at?.file
