import type { MusterError } from '../../lib/errors.js'
import type { ServerInfo } from '../types.js'
import type { Cause } from '../../model/changes.js'

/**
 * A server's progress into and out of its etcd cluster: `waiting` for other servers, `forming` (bootstrapping or
 * recovering a cluster), `entering` (joining one), `member` (a voter) or `left`. `expect` is `bootstrap_expect`.
 */
export type FormationState =
  | {
      readonly phase: 'waiting'
      readonly expect: number
      readonly known: readonly ServerInfo[]
      /** Why the known servers cannot bootstrap. */
      readonly conflict?: MusterError
      /** Set if the server has had data, and so may only join a cluster that exists. */
      readonly rejoinHint?: string | undefined
    }
  | {
      readonly phase: 'forming' | 'entering'
      /** Set while a new cluster waits for its first majority. */
      readonly voters?: { readonly count: number; readonly needed: number }
    }
  | { readonly phase: 'member'; readonly cluster: string }
  | { readonly phase: 'left' }

/** Records a change of the Raft membership of the server with a node ID, which is '' if it is unknown. */
export type RecordRaftChange = (action: string, nodeId: string, cause: Cause) => void
