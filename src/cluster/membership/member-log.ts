import type { Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { hostPort } from '../../lib/net/host-port.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import type { Member, Membership, MemberStatus } from '../types.js'

/*
 * Logs membership and leader changes, so that an agent's log shows when and why the cluster changed.
 */

/**
 * A change in a member's status, as this agent sees it. `unknown` means that it was not listed before, and `forgotten`
 * that it was removed from the list.
 */
export interface MemberChange {
  readonly node: string
  readonly id: string
  readonly address: string
  readonly old: MemberStatus | 'unknown'
  readonly new: MemberStatus | 'forgotten'
  readonly reason: string
}

/** A leader change, by Raft address ('' for none). */
export interface LeaderChange {
  /** The name of the new leader, or else of the old one. It is absent if no member has that address. */
  readonly node?: string
  readonly old: string
  readonly new: string
  readonly reason: string
}

/** Leader poll interval in milliseconds. */
const pollIntervalMs = 1000
/** An agent can learn a leader's address before that server is in its member list. The line waits this long for it. */
const nameWaitMs = 15_000
/**
 * Debounce time for member changes, in milliseconds. It grows with the cluster because each poll compares the full
 * member lists.
 */
const debounce = { min: 100, perMember: 0.5, max: 1000 } as const
/**
 * Maximum log lines per poll; the rest are only counted. An agent that joins a large cluster sees thousands of changes
 * at once.
 */
const maxLines = 50

/** Returns the differences between two member lists, in the order of the newer one. */
export function memberChanges(before: readonly Member[], after: readonly Member[]): readonly MemberChange[] {
  if (before === after) return []
  const known = new Map(before.map(member => [member.id, member]))
  const changed = after.flatMap(member => {
    const old = known.get(member.id)?.status ?? 'unknown'
    known.delete(member.id)
    return old === member.status ? [] : [change(member, old, member.status)]
  })
  return [...changed, ...[...known.values()].map(member => change(member, member.status, 'forgotten'))]
}

const change = ({ name, id, address }: Member, old: MemberChange['old'], now: MemberChange['new']): MemberChange => ({
  node: name,
  id,
  address,
  old,
  new: now,
  reason: reasonOf(old, now),
})

function reasonOf(old: MemberChange['old'], now: MemberChange['new']): string {
  switch (now) {
    case 'alive':
      if (old === 'unknown') return 'it has joined'
      if (old === 'leaving') return 'it is alive and refuted the leave'
      return old === 'left' ? 'it is back after it had left' : 'it is responding again'
    case 'failed':
      return 'no heartbeat for too long: its agent is not live or cannot be reached'
    case 'leaving':
      return 'it leaves voluntarily or because of force-leave'
    case 'left':
      return old === 'failed' ? 'it was removed by force-leave' : 'it has left'
    case 'forgotten':
      return old === 'left'
        ? 'it left long ago, or was pruned'
        : 'it was removed, replaced by another agent, or absent for longer than reconnect_timeout'
  }
}

/** Describes a leader change, or returns undefined if there is none. `members` is used to look up the name. */
export function leaderChange(old: string, now: string, members: readonly Member[]): LeaderChange | undefined {
  if (old === now) return undefined
  const raft = now === '' ? old : now
  const server = members.find(
    ({ address, tags }) => tags.role === 'consul' && hostPort(address, Number(tags.port)) === raft,
  )
  const reason =
    now === ''
      ? 'no leader is known: an election is in progress, or too few servers are reachable'
      : old === ''
        ? 'it was elected'
        : 'another server was elected'
  return { ...(server && { node: server.name }), old, new: now, reason }
}

interface ChangeLogDeps {
  /** This agent's node ID. */
  readonly self: string
  readonly membership: Pick<Membership, 'members' | 'leader' | 'cache'>
  readonly catalog: Pick<Catalog, 'loaded' | 'members' | 'wait'>
  readonly clock: Clock
  readonly log: Logger
}

/** Logs one line for each change of a member's status or of the leader that this agent sees. */
export const logMembers = (deps: ChangeLogDeps): { close(): void } => untilClosed(closed => run(deps, closed))

async function run({ self, membership, catalog, clock, log }: ChangeLogDeps, signal: AbortSignal): Promise<void> {
  // Without its catalog, a server lists the servers that it has heard of, and knows nothing of their heartbeats.
  const isProvisional = (): boolean => membership.cache === undefined && !catalog.loaded
  let members = membership.members()
  let logged = isProvisional() ? members.filter(({ id }) => id === self) : members
  let leader = membership.leader()
  let wasSample = false
  let namelessSince: number | undefined
  while (!signal.aborted) {
    const topic = catalog.members.topics.all()
    const at = topic.index
    const nextMembers = membership.members()
    const nextLeader = membership.leader()
    const isSample = membership.cache?.isSample === true
    if (!isProvisional()) {
      // Members enter and leave a sample without changing.
      if (!isSample && !wasSample) logMemberChanges(memberChanges(logged, nextMembers), log)
      logged = nextMembers
    }
    wasSample = isSample
    // An agent that has left knows no leader, which is not worth a warning.
    if (nextMembers.find(({ id }) => id === self)?.status === 'left') return
    // A leader that has just been removed is only in the previous list.
    const change = leaderChange(leader, nextLeader, nextLeader === '' ? members : nextMembers)
    const isNameless = change !== undefined && change.node === undefined && nextLeader !== ''
    namelessSince = isNameless ? (namelessSince ?? clock.monotonic()) : undefined
    if (namelessSince === undefined || clock.monotonic() - namelessSince >= nameWaitMs) {
      logLeaderChange(change, log)
      leader = nextLeader
      namelessSince = undefined
    }
    members = nextMembers
    if (catalog.loaded) await catalog.wait(topic, at, pollIntervalMs, signal)
    // Also pause, because waits return immediately on a closed catalog.
    await pause(clock, catalog.loaded ? debounceDelay(members.length) : pollIntervalMs, signal)
  }
}

const debounceDelay = (members: number): number =>
  Math.min(debounce.max, Math.max(debounce.min, members * debounce.perMember))

function logMemberChanges(changes: readonly MemberChange[], log: Logger): void {
  for (const one of changes.slice(0, maxLines))
    log[one.new === 'failed' ? 'warn' : 'info']('the status of a member has changed', { ...one })
  if (changes.length > maxLines)
    log.info('the status of more members has changed', { count: changes.length - maxLines })
}

function logLeaderChange(change: LeaderChange | undefined, log: Logger): void {
  if (change !== undefined) log[change.new === '' ? 'warn' : 'info']('the leader has changed', { ...change })
}
