import cluster from 'node:cluster'

/**
 * Whether this process is a `node:cluster` worker that has been disconnected, which closes its ports. The event
 * `disconnect` would come too late: it waits for the connections that the closed ports still have.
 */
export const isDisconnected = (): boolean =>
  cluster.worker !== undefined && (cluster.worker.exitedAfterDisconnect || !cluster.worker.isConnected())
