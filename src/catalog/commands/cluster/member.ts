import type { Duration } from '../../../lib/time/duration.js'
import { MusterError } from '../../../lib/errors.js'
import { serfHealthCheckId, silentAgentOutput } from '../../../model/catalog/health.js'
import { sameData } from '../../../lib/data/plain-data.js'
import { sameName } from '../../../lib/text/same-name.js'
import type { Revision } from '../../../store/index.js'
import { isServerService } from '../../server-service.js'
import type { CatalogReads, CatalogCommand } from '../../api.js'
import { noValue } from '../../fields.js'
import { aliveKey, assertId, memberKey, reapKey, leaderKey } from '../../keys.js'
import { encodeLeaseMark, encodeMember } from '../../members/member-codec.js'
import { cloneRemedy, isSameAgent, nodeIdInUse } from '../../../model/catalog/same-agent.js'
import type { Absence, AgentInfo, LeaseMarkerData, MemberData, MemberRecord } from '../../members/types.js'
import type { Node, ServiceData } from '../../types.js'
import { drafted, type CatalogDraft } from '../draft.js'
import { upsertNode } from '../upsert-node.js'
import { endWait } from './awaited-nodes.js'
import { localityField } from '../../../model/catalog/locality.js'

export interface MemberArrival {
  readonly info: AgentInfo
  readonly tags: Readonly<Record<string, string>>
  readonly probeKey?: string | undefined
  readonly bootId?: string | undefined
  /** The agent with the same ID but another name or address that this one may replace, because it has stopped. */
  readonly replaces?: AgentInfo | undefined
  /** The lease that keeps the member alive. If omitted, the current lease is unchanged. */
  readonly mark?: LeaseMarkerData
  /** The `consul` service of a server. */
  readonly service?: Omit<ServiceData, 'node'>
  /** Whether a member without a lease counts as alive, such as a server with its own embedded store. */
  readonly countsAsAlive?: (id: string) => boolean
  /** Unix milliseconds. Recorded as the status change time if the liveness check was not passing. */
  readonly now?: number
}

const serfHealth = {
  id: serfHealthCheckId,
  name: 'Serf Health Status',
  notes: '',
  serviceId: '',
  type: '',
  definition: {},
} as const

const liveness = {
  passing: { ...serfHealth, status: 'passing', output: 'Agent alive and reachable' },
  silent: { ...serfHealth, status: 'passing', output: silentAgentOutput },
  critical: { ...serfHealth, status: 'critical', output: 'Agent not live or unreachable' },
} as const

/**
 * Marks a member as alive in one transaction that covers its record, node, liveness check and lease. A new name renames
 * the node. A member may take the name of one that left or whose lease has lapsed, whose entries are then removed.
 * Writes only what differs and returns whether anything did. Rejects with CLUSTER_NAME_TAKEN if a live member has the
 * name, with CLUSTER_ID_TAKEN or CLUSTER_ID_IN_USE, and like {@link upsertNode}.
 */
export const memberAlive = (arrival: MemberArrival): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const { info, mark, now } = arrival
    const node = putArrival(draft, state, arrival, 'alive')
    draft.putCheck({ ...liveness.passing, node, ...(now !== undefined && { since: now }) })
    if (mark !== undefined) draft.put(aliveKey(info.id), encodeLeaseMark(mark), { lease: mark.lease })
    if (state.reapMarks.get(info.id) !== undefined) draft.delete(reapKey(info.id))
    return draft.size > 0
  })

/**
 * Marks a member as failed because its agent has lost the address that it advertises. Otherwise like
 * {@link memberAlive}.
 * @param reapAfter how long it stays listed after its last heartbeat, at most
 */
export const memberWithoutAddress = (arrival: MemberArrival, reapAfter: Duration): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const { info, now } = arrival
    const node = putArrival(draft, state, arrival, 'failed')
    const output = `Agent's machine no longer has the address ${info.address}`
    draft.putCheck({ ...liveness.critical, output, node, ...(now !== undefined && { since: now }) })
    if (state.livenessMarkers.get(info.id) !== undefined) draft.delete(aliveKey(info.id))
    if (state.reapMarks.get(info.id) === undefined) draft.put(reapKey(info.id), noValue, { ttl: reapAfter })
    return draft.size > 0
  })

/** Writes a member's record, its node and a server's service. Returns the node name. */
function putArrival(
  draft: CatalogDraft,
  state: CatalogReads,
  arrival: MemberArrival,
  status: 'alive' | 'failed',
): string {
  const { info, tags, probeKey, bootId, service, countsAsAlive = () => false } = arrival
  const isAlive = (id: string): boolean =>
    state.livenessMarkers.get(id) !== undefined || state.members.get(id)?.absence !== undefined || countsAsAlive(id)
  assertId('node id', info.id)
  const existing = state.members.get(info.id)
  if (existing?.info.server === true && !info.server && isAlive(info.id)) throw idTaken(info, existing)
  if (existing !== undefined && existing.state !== 'left' && !mayReplace(arrival, existing))
    throw nodeIdInUse(existing.info)
  const superseded = state.members
    .named(info.name)
    .filter(other => other.info.id.toLowerCase() !== info.id.toLowerCase())
  for (const other of superseded) {
    if (other.state !== 'left' && isAlive(other.info.id))
      throw nameTaken(info, other, state.livenessMarkers.get(other.info.id)?.ttl)
    draft.requireUnchanged(aliveKey(other.info.id), undefined)
    deleteMember(draft, state, other)
  }
  draft.requireUnchanged(memberKey(info.id), existing?.modified)
  endWait(draft, state, info.id)
  // The event that destroyed the servers may have destroyed this machine too, and it was rebuilt with a new ID.
  const holder = draft.nodeNamed(info.name)
  const replacesAwaited = holder !== undefined && !sameName(holder.id, info.id) && endWait(draft, state, holder.id)
  if (replacesAwaited) draft.deleteNode(holder)
  const isTakeover = replacesAwaited || superseded.some(other => nodeOf(draft, other.info) !== undefined)
  const node = upsertMemberNode(draft, info, isTakeover)
  if (service !== undefined && mayOverwrite(service, state.services.get(node, service.id)))
    draft.putService({ ...service, node })
  if (hasRebooted(existing, bootId)) draft.invalidateSessionsOf(node, serfHealthCheckId)
  putMember(draft, existing, { info, tags, probeKey, bootId, state: status })
  return node
}

/** No process that held a session survives a reboot, even one so quick that the node never failed. */
export const hasRebooted = (existing: MemberRecord | undefined, bootId: string | undefined): boolean =>
  existing?.bootId !== undefined && bootId !== undefined && existing.bootId !== bootId

const mayReplace = ({ info, replaces = info }: MemberArrival, existing: MemberRecord): boolean =>
  isSameAgent(info, existing.info) || isSameAgent(replaces, existing.info)

/** A service that a server declares under this id takes precedence over the generated one. */
const mayOverwrite = (service: Omit<ServiceData, 'node'>, existing: ServiceData | undefined): boolean =>
  existing === undefined || !isServerService(service) || isServerService(existing)

/**
 * Marks members whose leases have lapsed as failed, which turns their liveness checks critical and invalidates
 * dependent sessions. Skips members that are alive again, restarting or have left, and only corrects the check of those
 * already failed. Returns the names of the newly failed members.
 * @param reapAfter how long they stay listed
 * @param now Unix milliseconds, recorded as the time of the status change
 */
export const membersFailed = (
  ids: readonly string[],
  reapAfter: Duration,
  now?: number,
): CatalogCommand<readonly string[]> =>
  drafted((draft, state) => {
    const failed: string[] = []
    for (const id of ids) {
      const record = isInRestartGrace(state, id) ? undefined : lapsedMember(draft, state, id)
      if (record === undefined) continue
      if (record.state !== 'failed') {
        putMember(draft, record, { ...record, state: 'failed', absence: undefined })
        draft.put(reapKey(id), noValue, { ttl: reapAfter })
        failed.push(record.info.name)
      }
      const node = nodeOf(draft, record.info)
      if (node === undefined) continue
      draft.requireNode(node.node)
      if (state.checks.get(node.node, serfHealthCheckId)?.status !== 'critical')
        draft.putCheck({ ...liveness.critical, node: node.node, ...(now !== undefined && { since: now }) })
    }
    return failed
  })

/**
 * Records that members stay alive without heartbeats, and notes this in the output of their liveness checks. Returns
 * the names of those that were not marked before.
 * @param now Unix milliseconds
 */
export const membersSilent = (ids: readonly string[], now: number): CatalogCommand<readonly string[]> =>
  drafted((draft, state) =>
    ids.flatMap(id => {
      const record = isInRestartGrace(state, id) ? undefined : lapsedMember(draft, state, id)
      if (record?.state !== 'alive' || record.absence?.reason === 'silent') return []
      putMember(draft, record, { ...record, absence: { reason: 'silent', since: now } })
      const node = nodeOf(draft, record.info)
      if (node !== undefined) {
        draft.requireNode(node.node)
        draft.putCheck({ ...liveness.silent, node: node.node, since: now })
      }
      return record.info.name
    }),
  )

/** Records that a live member stops for a restart. Its next heartbeat ends the absence. */
export const memberRestarting = (
  id: string,
  absence: Extract<Absence, { reason: 'restarting' }>,
): CatalogCommand<void> =>
  drafted((draft, state) => {
    const record = state.members.get(id)
    if (record?.state !== 'alive') return
    draft.requireUnchanged(memberKey(id), record.modified)
    putMember(draft, record, { ...record, absence })
  })

const isInRestartGrace = ({ members }: CatalogReads, id: string): boolean =>
  members.get(id)?.absence?.reason === 'restarting' && members.absenceLeftMs(id) > 0

/** Returns a member that has no lease, and makes the draft depend on that. */
function lapsedMember(draft: CatalogDraft, state: CatalogReads, id: string): MemberRecord | undefined {
  const record = state.members.get(id)
  if (record === undefined || record.state === 'left' || state.livenessMarkers.get(id) !== undefined) return undefined
  draft.requireUnchanged(aliveKey(id), undefined)
  draft.requireUnchanged(memberKey(id), record.modified)
  return record
}

/** Writes the alive markers of live members that lost theirs with a lease. */
export const restoreLivenessMarkers = (ids: readonly string[], mark: LeaseMarkerData): CatalogCommand<void> =>
  drafted((draft, state) => {
    for (const id of ids) {
      if (lapsedMember(draft, state, id)?.state === 'alive')
        draft.put(aliveKey(id), encodeLeaseMark(mark), { lease: mark.lease })
    }
  })

/**
 * Deletes the alive markers of members that have been silent too long, unless a marker has been rewritten since.
 * @param marks the last seen revision of each member's marker
 */
export const expireLivenessMarkers = (marks: ReadonlyMap<string, Revision>): CatalogCommand<void> =>
  drafted((draft, state) => {
    for (const [id, modified] of marks) {
      if (state.livenessMarkers.get(id)?.modified !== modified) continue
      draft.remove(aliveKey(id), modified)
    }
  })

/**
 * Removes a member in one transaction: deletes its node with all services, checks and sessions, and its alive marker,
 * and lists it as left. Returns whether anything changed.
 * @param forgetAfter how long it stays listed; undefined removes it immediately
 */
export const memberLeft = (id: string, forgetAfter: Duration | undefined): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const record = state.members.get(id)
    if (record === undefined) return false
    draft.requireUnchanged(memberKey(id), record.modified)
    const node = nodeOf(draft, record.info)
    if (node !== undefined) draft.deleteNode(node)
    if (state.livenessMarkers.get(id) !== undefined) draft.delete(aliveKey(id))
    if (forgetAfter === undefined) {
      draft.delete(memberKey(id))
      if (state.reapMarks.get(id) !== undefined) draft.delete(reapKey(id))
    } else if (record.state !== 'left') {
      putMember(draft, record, { ...record, state: 'left', absence: undefined })
      draft.put(reapKey(id), noValue, { ttl: forgetAfter })
    }
    return draft.size > 0
  })

/** Removes a failed or left member whose reap time has passed, along with its node. Returns whether it did. */
export const reapMember = (id: string): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const record = state.members.get(id)
    if (
      record === undefined
      || record.state === 'alive'
      || record.state === 'leaving'
      || state.reapMarks.get(id) !== undefined
    )
      return false
    draft.requireUnchanged(reapKey(id), undefined)
    draft.requireUnchanged(aliveKey(id), undefined)
    deleteMember(draft, state, record)
    return true
  })

/** Makes this server the leader if there is none. Returns whether it did. */
export const becomeLeader = (mark: LeaseMarkerData): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    if (state.leaderLease.get() !== undefined) return false
    draft.replace(leaderKey, undefined, encodeLeaseMark(mark), { lease: mark.lease })
    return true
  })

function putMember(draft: CatalogDraft, existing: MemberRecord | undefined, data: MemberData): void {
  const fields = ['state', 'info', 'tags', 'probeKey', 'bootId', 'absence'] as const
  if (existing !== undefined && fields.every(field => sameData(existing[field], data[field]))) return
  draft.put(memberKey(data.info.id), encodeMember(data))
}

/** Returns a member's node, ignoring a node with the same name but another ID. */
function nodeOf(draft: CatalogDraft, info: AgentInfo): Node | undefined {
  const node = draft.nodeNamed(info.name)
  return node !== undefined && sameName(node.id, info.id) ? node : undefined
}

function deleteMember(draft: CatalogDraft, state: CatalogReads, record: MemberRecord): void {
  draft.remove(memberKey(record.info.id), record.modified)
  if (state.reapMarks.get(record.info.id) !== undefined) draft.delete(reapKey(record.info.id))
  const node = nodeOf(draft, record.info)
  if (node !== undefined) draft.deleteNode(node)
}

/**
 * Writes the member's node if its ID, name or address changed. Keeps its meta and locality, and its tagged addresses
 * unless the address changed.
 */
function upsertMemberNode(draft: CatalogDraft, { id, name, address }: AgentInfo, takenOver: boolean): string {
  const existing = draft.nodeWithId(id)
  const taggedAddresses = existing?.address === address ? existing.taggedAddresses : null
  const data = {
    node: name,
    id,
    address,
    taggedAddresses,
    meta: existing?.meta ?? null,
    ...localityField(existing?.locality),
  }
  if (!takenOver) return upsertNode(draft, data)
  if (existing !== undefined) draft.deleteNode(existing)
  draft.putNode(data)
  return name
}

const nameTaken = (joining: AgentInfo, { info }: MemberRecord, ttl: Duration | undefined): MusterError =>
  new MusterError(
    'CLUSTER_NAME_TAKEN',
    `Node name ${joining.name} is reserved by node ${info.id} with name ${info.name} (${info.address})`
      + (ttl === undefined
        ? ''
        : `: that node counts as alive; if its agent has stopped, the name is free within ${Math.ceil(ttl / 1000)} s`),
    { status: 409, hint: 'choose another node_name, or stop the other agent' },
  )

const idTaken = (joining: AgentInfo, { info }: MemberRecord): MusterError =>
  new MusterError('CLUSTER_ID_TAKEN', `Node id ${joining.id} is that of server ${info.name} (${info.address})`, {
    status: 409,
    hint: `each agent needs a unique node ID; if the data directory was copied, ${cloneRemedy}`,
  })
