import type { AutopilotConfiguration } from '../../model/catalog/autopilot.js'
import type { Duration } from '../../lib/time/duration.js'
import { fieldTable, optional, required, type DataOf, type Field } from '../../model/catalog/field-table.js'
import type { LeaseId } from '../../store/index.js'
import type { Revisions } from '../types.js'

const onlyTrue: Field<true | undefined> = { shape: 'boolean', oneOf: [true] }

/** An agent's identity and addresses. `lan` and `wan` are cluster ports and `raft` is its etcd port; 0 means none. */
export const agentFields = fieldTable({
  /** Node ID. Stable across name and address changes. */
  id: required('string'),
  name: required('string'),
  datacenter: required('string'),
  /** IP address without a port. */
  address: required('string'),
  wanAddress: required('string'),
  ports: required({ struct: { raft: 'number', lan: 'number', wan: 'number' } }),
  build: required('string'),
  server: required('boolean'),
  /** Set only if ACLs are enabled. */
  acls: onlyTrue,
  /** Set only in WAN messages and records, and not by earlier releases. */
  clusterId: optional('string'),
})

export type AgentInfo = DataOf<typeof agentFields>

const memberStatuses = ['alive', 'leaving', 'left', 'failed'] as const

/** `alive` becomes `failed` once the member's lease has lapsed and the leader has found no sign of life. */
export type MemberStatus = (typeof memberStatuses)[number]

export const isMemberStatus = (text: string): text is MemberStatus =>
  (memberStatuses as readonly string[]).includes(text)

/**
 * Why a member counts as alive although it sends no heartbeats. Times are Unix milliseconds. A `silent` member responds
 * to probes, or the servers reach no client agent at all. A `restarting` one is expected back by `until`, and with
 * `leaves` it then leaves instead of failing.
 */
export type Absence =
  | { readonly reason: 'silent'; readonly since: number }
  | { readonly reason: 'restarting'; readonly since: number; readonly until: number; readonly leaves: boolean }

export interface MemberData {
  readonly info: AgentInfo
  readonly tags: Readonly<Record<string, string>>
  readonly state: MemberStatus
  /** The secret that the agent shares with the servers to authenticate probes. Older agents have none. */
  readonly probeKey?: string | undefined
  /** Changes when the member's machine reboots. Older agents have none. */
  readonly bootId?: string | undefined
  readonly absence?: Absence | undefined
}

export interface MemberRecord extends MemberData, Revisions {}

/** The value of a leased key: its lease ID, so that any server can renew it, and the writer's node ID. */
export const leaseMarkFields = fieldTable({
  lease: required<'string', LeaseId>('string'),
  ttl: required<'number', Duration>('number'),
  holder: required('string'),
})

export type LeaseMarkerData = DataOf<typeof leaseMarkFields>

/** A leased key. It exists until its lease ends. */
export interface LeaseMarker extends LeaseMarkerData, Revisions {}

export interface AutopilotRecord extends Revisions {
  readonly configuration: AutopilotConfiguration
}

export interface WanServer extends Revisions {
  readonly info: AgentInfo
}
