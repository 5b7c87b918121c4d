import { required, fieldTable, type DataOf } from '../../model/catalog/field-table.js'
import { entryCodec } from '../fields.js'

/** The kinds of ACL objects replicated from the primary datacenter. Local tokens are excluded. */
export const replicatedKinds = ['policies', 'roles', 'tokens'] as const

export type ReplicatedKind = (typeof replicatedKinds)[number]

/** ACL replication status for operators. Times are in Unix milliseconds; 0 means never. */
const replicationStateFields = fieldTable({
  source: required('string'),
  /** False while replication waits for the operator to supply something. */
  isRunning: required('boolean'),
  /** The replicated index of the source for each kind; 0 if it is not replicated, or not yet. */
  copiedTo: required({ struct: { policies: 'number', roles: 'number', tokens: 'number' } }),
  lastSuccess: required('number'),
  lastError: required('number'),
  /** The last error message, or '' if there was none. */
  reason: required('string'),
})

export type ReplicationStateData = DataOf<typeof replicationStateFields>

export const initialReplicationState = (source: string): ReplicationStateData => replicationStateFields.read({ source })

export const { encode: encodeReplicationState, decode: decodeReplicationState } = entryCodec(replicationStateFields)
