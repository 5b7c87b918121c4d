import {
  memberAlive,
  memberLeft,
  membersFailed,
  removeNode,
  type CatalogCommand,
  type MemberRecord,
} from '../../catalog/index.js'
import { hours } from '../../lib/time/duration.js'
import { errorMessage } from '../../lib/errors.js'
import { serfHealthCheckId } from '../../model/catalog/health.js'
import { yieldIfDue } from '../../lib/async/in-slices.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { consulService } from './consul-service.js'
import { memberTtl } from '../timings.js'
import type { LeaderTask, MembershipOptions } from './types.js'

export interface ReconcileDeps extends Pick<MembershipOptions, 'catalog' | 'reconnectTimeout' | 'clock' | 'log'> {
  /** Whether a member is alive without a liveness marker (the leased key that its heartbeats maintain). */
  readonly countsAsAlive: (id: string) => boolean
}

/** How long a member that left stays listed. */
export const leftMemberTtl = hours(24)

/** The same interval as in Consul. */
const interval = 60_000

const restored = { reason: 'the leader matches the catalog to the list of members' }

/**
 * The leader task that reconciles the catalog with the members once a minute. Each member gets its node and
 * `serfHealth` check, and nodes that have such a check but are not members are removed, unless they
 * are awaited after a restore.
 */
export const reconcileTask =
  (deps: ReconcileDeps): LeaderTask =>
  () =>
    untilClosed(closed => run(deps, closed))

async function run(deps: ReconcileDeps, signal: AbortSignal): Promise<void> {
  const { catalog, clock, log } = deps
  const failures = new DeduplicatingLog(log, clock)
  await pause(clock, memberTtl(catalog.members.count), signal)
  while (!signal.aborted) {
    try {
      await reconcile(deps, signal)
      failures.reset()
    } catch (error) {
      if (!signal.aborted)
        failures.log(
          'warn',
          'failed to reconcile members with the catalog; retrying in a minute',
          errorMessage(error),
          { error: errorMessage(error) },
        )
    }
    await pause(clock, interval, signal)
  }
}

/** Runs one pass of {@link reconcileTask}. */
export async function reconcile(deps: ReconcileDeps, signal: AbortSignal): Promise<void> {
  const { catalog, log } = deps
  for (const { info } of catalog.members.all()) {
    await yieldIfDue()
    if (signal.aborted) return
    // It may have changed since the list was made.
    const member = catalog.members.get(info.id)
    if (member === undefined) continue
    try {
      await reconcileMember(member, deps)
    } catch (error) {
      if (!signal.aborted)
        log.warn('failed to reconcile a member with the catalog', {
          node: member.info.name,
          error: errorMessage(error),
        })
    }
  }
  const names = new Set(
    catalog.members
      .all()
      .filter(({ state }) => state !== 'left')
      .map(({ info }) => info.name.toLowerCase()),
  )
  const nonMembers = [...catalog.nodes.all()].filter(
    ({ node, id, origin }) =>
      !names.has(node.toLowerCase())
      && catalog.awaitedNodes.get(id) === undefined
      // Nodes with an `origin` were copied from a mirrored Consul cluster. Retain them while the mirror is set.
      && (origin === undefined || catalog.mirror.get() === undefined)
      && catalog.checks.get(node, serfHealthCheckId) !== undefined,
  )
  for (const { node, id } of nonMembers) {
    if (signal.aborted) return
    if (catalog.members.named(node).some(({ state }) => state !== 'left')) continue
    log.warn('removing a node that has a liveness check but is not a member', { node })
    await catalog.execute(removeNode(node, id), { reason: 'it has a liveness check, but is not a member' })
  }
}

async function reconcileMember(
  { info, state }: MemberRecord,
  { catalog, countsAsAlive, reconnectTimeout, clock }: ReconcileDeps,
): Promise<void> {
  switch (state) {
    case 'alive': {
      if (catalog.livenessMarkers.get(info.id) === undefined && !countsAsAlive(info.id)) return
      const service = consulService(info)
      // Skip a member that is leaving or restarting: a marker can outlast a short restart, so it does not prove that
      // the agent is back.
      const command: CatalogCommand<boolean> = current => {
        const record = current.members.get(info.id)
        const isRestarting = record?.absence?.reason === 'restarting'
        if (record?.state !== 'alive' || isRestarting) return { when: [], then: [], result: false }
        return memberAlive({ ...record, countsAsAlive, now: clock.now(), ...(service && { service }) })(current)
      }
      // A dry run: execute the command only if it has writes (`then`) or would be rejected.
      const plan = command(catalog)
      if (!('result' in plan) || plan.then.length > 0) await catalog.execute(command, restored)
      return
    }
    case 'failed': {
      const node = catalog.nodes.find(info.name)
      if (node?.id === info.id && catalog.checks.get(node.node, serfHealthCheckId)?.status !== 'critical')
        await catalog.execute(membersFailed([info.id], reconnectTimeout, clock.now()), restored)
      return
    }
    case 'left':
      if (catalog.nodes.find(info.name)?.id === info.id)
        await catalog.execute(memberLeft(info.id, leftMemberTtl), restored)
      return
    case 'leaving':
  }
}
