import { resolve } from 'node:path'

/** With this file, the operator lets a server that has lost its data start without it, once. */
export const emptyStartFile = (dataDir: string): string => resolve(dataDir, 'start-empty')

/** The remedy of last resort for lost data. */
export const emptyStartSteps = (dataDir: string): string =>
  `create the empty file ${emptyStartFile(dataDir)}, start the agent again, and restore the last snapshot from before the loss with "muster snapshot restore FILE"`

/** The same for a cluster. A server that has only ever joined cannot start one. */
export const emptyClusterSteps = (dataDir: string): string =>
  `if no server has the data, go to the server that started the cluster, or to as many servers as bootstrap_expect names, and there: stop the agent, ${emptyStartSteps(dataDir)}`
