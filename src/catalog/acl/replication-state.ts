import { fieldsOf } from '../../lib/data/plain-data.js'
import type { StoreEntry } from '../../store/index.js'
import { bytes, number, parse, revisionsOf, text } from '../fields.js'
import type { Revisions } from '../types.js'

/** The kinds of ACL objects replicated from the primary datacenter. Local tokens are excluded. */
export const replicatedKinds = ['policies', 'roles', 'tokens'] as const

export type ReplicatedKind = (typeof replicatedKinds)[number]

/** ACL replication status for operators. Times are in Unix milliseconds; 0 means never. */
export interface ReplicationStateData {
  readonly source: string
  /** False while replication waits for the operator to supply something. */
  readonly isRunning: boolean
  /** The replicated index of the source for each kind; 0 if it is not replicated, or not yet. */
  readonly copiedTo: Readonly<Record<ReplicatedKind, number>>
  readonly lastSuccess: number
  readonly lastError: number
  /** The last error message, or '' if there was none. */
  readonly reason: string
}

export interface ReplicationState extends ReplicationStateData, Revisions {}

export const initialReplicationState = (source: string): ReplicationStateData => ({
  source,
  isRunning: false,
  copiedTo: { policies: 0, roles: 0, tokens: 0 },
  lastSuccess: 0,
  lastError: 0,
  reason: '',
})

export const encodeReplicationState = ({
  source,
  isRunning,
  copiedTo,
  lastSuccess,
  lastError,
  reason,
}: ReplicationStateData): Uint8Array => bytes({ source, isRunning, copiedTo, lastSuccess, lastError, reason })

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeReplicationState(entry: StoreEntry): ReplicationState {
  const fields = parse(entry)
  const { policies, roles, tokens } = fieldsOf(fields.copiedTo)
  return {
    source: text(fields.source),
    isRunning: fields.isRunning === true,
    copiedTo: { policies: number(policies, 0), roles: number(roles, 0), tokens: number(tokens, 0) },
    lastSuccess: number(fields.lastSuccess, 0),
    lastError: number(fields.lastError, 0),
    reason: text(fields.reason),
    ...revisionsOf(entry),
  }
}
