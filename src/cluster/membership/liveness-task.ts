import { memberLeft, membersFailed, membersSilent, reapMember, type MemberRecord } from '../../catalog/index.js'
import { chunks } from '../../lib/data/chunks.js'
import { errorMessage } from '../../lib/errors.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { fixedTimings, timingsOf } from '../timings.js'
import { maxProbed } from './probes/probe-messages.js'
import { isSilence, newSuspect, nextStatus, withFinding, type Finding, type Suspect } from './probes/suspects.js'
import { leftMemberTtl } from './reconcile-task.js'
import type { LeaderTask, MembershipOptions } from './types.js'
import { silenceCause } from './causes.js'
import type { Cause, Change } from '../../model/changes.js'

/*
 * Failure detection, run by the leader. It investigates each suspect, and `nextStatus` decides from the finding whether
 * the member has failed, has left, or is silent (alive without heartbeats).
 */

export interface LivenessDeps extends Pick<
  MembershipOptions,
  'catalog' | 'reconnectTimeout' | 'stalls' | 'clock' | 'log'
> {
  /** Whether a member is alive without a marker, as a single server is. */
  readonly countsAsAlive: (id: string) => boolean
  /** Returns a finding for each member, in the same order. Never rejects. */
  readonly investigate: (members: readonly MemberRecord[]) => Promise<readonly Finding[]>
  /** When this server started accepting heartbeats, in monotonic milliseconds. */
  readonly respondingSince: () => number
}

/**
 * Number of members updated per transaction. A failed rack takes only a few transactions, and a conflicting one is
 * quick to retry.
 */
const batchSize = 32
/** Milliseconds between two passes while there are suspects. Members that go silent together share one. */
const tickMs = 100
/** Interval of the full scan of all members, in milliseconds. */
const scanIntervalMs = 5000
/** Maximum members under investigation at a time, which bounds the probes when a whole rack fails. */
const maxInvestigated = 256
const { suspicionMs } = fixedTimings

/**
 * Marks suspects as failed unless an investigation finds a sign of life. Also reaps members that failed or left long
 * ago. A server that just started accepting heartbeats first waits for them, because after a restart of all servers no
 * member could send one.
 */
export const livenessTask =
  (deps: LivenessDeps): LeaderTask =>
  () =>
    untilClosed(closed => new Liveness(deps, closed).run())

class Liveness {
  readonly #deps: LivenessDeps
  readonly #signal: AbortSignal
  readonly #log: DeduplicatingLog
  /** IDs of the live members without a marker, including restarting ones. Only a full scan adds to them. */
  #idsWithoutMarker: readonly string[] = []
  readonly #suspects = new Map<string, Suspect>()
  #investigationsInFlight = 0
  /** When a suspect last got its marker back. */
  #lastReturnAt = -Infinity

  constructor(deps: LivenessDeps, signal: AbortSignal) {
    this.#deps = deps
    this.#signal = signal
    this.#log = new DeduplicatingLog(deps.log, deps.clock)
  }

  async run(): Promise<void> {
    const { catalog, clock, respondingSince } = this.#deps
    const signal = this.#signal
    // Its index advances when a marker is deleted.
    const topic = catalog.livenessMarkers.topics.ends()
    const graceEndsAt = respondingSince() + timingsOf(catalog.members.count).markerMs
    await pause(clock, Math.max(0, graceEndsAt - clock.monotonic()), signal)
    let scanned = { index: topic.index, at: -Infinity }
    while (!signal.aborted) {
      const isScanDue = scanned.index !== topic.index || clock.monotonic() - scanned.at >= scanIntervalMs
      if (isScanDue) scanned = { index: topic.index, at: clock.monotonic() }
      await this.#runPass(isScanDue)
      // Always pause, since waits return immediately on a closed catalog.
      await pause(clock, tickMs, signal)
      if (this.#idsWithoutMarker.length === 0) await catalog.wait(topic, scanned.index, scanIntervalMs, signal)
    }
  }

  async #runPass(withScan: boolean): Promise<void> {
    const { catalog, clock } = this.#deps
    try {
      if (withScan) this.#idsWithoutMarker = catalog.members.all().map(({ info }) => info.id)
      const suspects = this.#updateSuspects()
      this.#startInvestigations(suspects)
      await this.#writeStatuses(suspects)
      if (withScan) await this.#reap()
    } catch (error) {
      if (this.#signal.aborted) return
      this.#log.log('warn', 'failed to update failed or departed members; retrying', errorMessage(error), {
        error: errorMessage(error),
      })
      // Findings from before an outage of the store do not apply to the time after it.
      this.#suspects.clear()
      await pause(clock, 1000, this.#signal)
    }
  }

  /**
   * Returns the records of the current suspects. A restarting member becomes one shortly before its announced time is
   * up.
   */
  #updateSuspects(): readonly MemberRecord[] {
    const { catalog, countsAsAlive, clock } = this.#deps
    const withoutMarker = this.#idsWithoutMarker
      .flatMap(id =>
        catalog.livenessMarkers.get(id) !== undefined || countsAsAlive(id) ? [] : (catalog.members.get(id) ?? []),
      )
      .filter(({ state }) => state === 'alive' || state === 'leaving')
    this.#idsWithoutMarker = withoutMarker.map(({ info }) => info.id)
    const suspects = withoutMarker.filter(
      ({ info, absence }) => absence?.reason !== 'restarting' || catalog.members.absenceLeftMs(info.id) <= suspicionMs,
    )
    const ids = new Set(suspects.map(({ info }) => info.id))
    for (const id of this.#suspects.keys()) {
      if (ids.has(id)) continue
      this.#suspects.delete(id)
      if (catalog.livenessMarkers.get(id) !== undefined) this.#lastReturnAt = clock.monotonic()
    }
    for (const id of ids) if (!this.#suspects.has(id)) this.#suspects.set(id, newSuspect(clock.monotonic()))
    return suspects
  }

  #startInvestigations(suspects: readonly MemberRecord[]): void {
    const now = this.#deps.clock.monotonic()
    const dueAt = ({ info }: MemberRecord): number => this.#suspects.get(info.id)?.dueAt ?? Infinity
    const due = suspects.filter(one => dueAt(one) <= now).sort((a, b) => dueAt(a) - dueAt(b))
    for (const chunk of chunks(due.slice(0, maxInvestigated - this.#investigationsInFlight), maxProbed))
      void this.#investigate(chunk)
  }

  async #investigate(members: readonly MemberRecord[]): Promise<void> {
    const { catalog, investigate, stalls, clock } = this.#deps
    const startedAt = clock.monotonic()
    const stalledMs = stalls.stalledMs
    const pending = members.map(({ info: { id } }) => {
      const suspect = { ...(this.#suspects.get(id) ?? newSuspect(startedAt)), dueAt: Infinity }
      this.#suspects.set(id, suspect)
      return { id, suspect }
    })
    this.#investigationsInFlight += members.length
    const found = await investigate(members)
    this.#investigationsInFlight -= members.length
    // A long stall makes the probes time out, and outdates what the other servers have reported.
    const hasStalled = stalls.stalledMs - stalledMs > suspicionMs / 2
    const findings = found.map(finding => (hasStalled && isSilence(finding) ? 'overloaded' : finding))
    for (const [at, { id, suspect }] of pending.entries()) {
      // The member may have sent a heartbeat in the meantime.
      if (this.#suspects.get(id) !== suspect) continue
      const finding = findings[at] ?? 'overloaded'
      this.#suspects.set(id, withFinding(suspect, finding, startedAt, timingsOf(catalog.members.count)))
    }
    if (findings.includes('overloaded'))
      this.#log.log('warn', 'the servers are too busy to read all heartbeats; holding back failures', '', {
        remedy: 'give the servers more CPU, or reduce their load',
      })
    if (findings.includes('inconclusive'))
      this.#log.log('warn', 'the servers reach no client agent; holding back their failures for up to a minute', '', {
        remedy: 'check the network between the servers and the client agents',
      })
  }

  async #writeStatuses(suspects: readonly MemberRecord[]): Promise<void> {
    const { catalog, reconnectTimeout, clock, log } = this.#deps
    const ids: Record<NonNullable<ReturnType<typeof nextStatus>>, string[]> = { failed: [], left: [], silent: [] }
    const causes = new Map<string, Cause>()
    for (const { info, absence } of suspects) {
      const suspect = this.#suspects.get(info.id)
      const now = { monotonic: clock.monotonic(), absenceLeftMs: catalog.members.absenceLeftMs(info.id) }
      const status = suspect && nextStatus(suspect, absence, now, this.#lastReturnAt)
      if (status === undefined || suspect?.finding === undefined) continue
      ids[status].push(info.id)
      // This assumes that the marker lasted its full time after the last heartbeat. A closed connection ends a marker
      // early, so no duration is reported for the finding `closed`.
      const silentMs = now.monotonic - suspect.since + timingsOf(catalog.members.count).leaseMs - suspicionMs
      causes.set(info.name, silenceCause(suspect.finding, absence, suspect.finding === 'closed' ? undefined : silentMs))
    }
    const cause = ({ Node }: Change): Cause => causes.get(Node ?? '') ?? {}
    for (const chunk of chunks(ids.failed, batchSize)) {
      if (this.#signal.aborted) return
      for (const node of (await catalog.execute(membersFailed(chunk, reconnectTimeout, clock.now()), cause)).result)
        log.debug('a member has failed: its agent is not live or cannot be reached', { node })
    }
    for (const chunk of chunks(ids.silent, batchSize)) {
      const { result: nodes } = await catalog.execute(membersSilent(chunk, clock.now()), cause)
      if (nodes.length > 0)
        log.warn('members send no heartbeats but may be alive; the results of their checks may be outdated', {
          nodes: nodes.join(', '),
          remedy: 'check their logs, their agent tokens and their connection to the servers',
        })
    }
    for (const id of ids.left) {
      const leave = memberLeft(id, leftMemberTtl)
      // Write nothing if the agent has returned at the last moment, which clears `absence`.
      await catalog.execute(
        state => (state.members.get(id)?.absence === undefined ? { when: [], then: [], result: false } : leave(state)),
        cause,
      )
    }
  }

  /** Removes the failed and left members whose key in `reapMarks`, which lasts while they stay listed, has expired. */
  async #reap(): Promise<void> {
    const { catalog, log } = this.#deps
    const reapable = catalog.members
      .all()
      .filter(({ info, state }) => (state === 'failed' || state === 'left') && !catalog.reapMarks.has(info.id))
    for (const { info, state } of reapable) {
      if (this.#signal.aborted) return
      if (
        (await catalog.execute(reapMember(info.id), { reason: 'it had failed for longer than reconnect_timeout' }))
          .result
      )
        log.debug('reaped a member', { node: info.name, id: info.id, since: state })
    }
  }
}
