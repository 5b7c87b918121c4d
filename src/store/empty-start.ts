import { resolve } from 'node:path'

/** With this file, the operator lets a server that has lost its data start without it, once. */
export const emptyStartFile = (dataDir: string): string => resolve(dataDir, 'start-empty')

/** The remedy of last resort for lost data. */
export const emptyStartSteps = (dataDir: string): string =>
  `create the empty file ${emptyStartFile(dataDir)}, start the agent again, and restore the latest snapshot with "muster snapshot restore FILE"`
