import { EtcdFormation, type OpenedFormation } from './etcd-formation.js'
import type { FormationOptions } from './options.js'

/**
 * Starts cluster formation: discovering the other servers, bootstrapping, joining and recovery. RPC handlers are
 * registered immediately, and the work starts asynchronously. `started` rejects if the agent cannot continue (no etcd,
 * an unreadable `raft/peers.json`, no response to `startJoin`). Closing it stops etcd, so close the users of the store
 * first.
 * @throws MusterError CLUSTER_RECORD if `<data-dir>/servers.json` cannot be read
 */
export const openFormation = (options: FormationOptions): OpenedFormation => new EtcdFormation(options)
