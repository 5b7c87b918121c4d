import { EtcdFormation, type OpenedFormation } from './etcd-formation.js'
import type { FormationOptions } from './options.js'

/**
 * Starts cluster formation: discovering the other servers, then bootstrapping, joining or recovering their etcd
 * cluster. RPC handlers are registered immediately, and the work starts asynchronously. The result's `started` rejects
 * if the agent cannot continue (no etcd, an unreadable `raft/peers.json`, no response to `startJoin`). Closing the
 * result stops etcd, so close the users of the store first.
 * @throws MusterError CLUSTER_RECORD if `<data-dir>/servers.json` cannot be read
 */
export const openFormation = (options: FormationOptions): OpenedFormation => new EtcdFormation(options)
