// A status is the evidence of one check since the boot. A check that nothing has touched keeps its status and timers.
import {
  byKey,
  keyOf,
  ownIdOf,
  describe,
  intervalMs,
  isPolled,
  kindOf,
  reapAfterMs,
  timeoutMs,
  ttlMs,
} from '../entries.js'
import { checksOf, type RunningCheck, type Snapshot } from '../snapshot.js'
import { violated } from './violation.js'

/** The scheduler staggers and rounds its times by less than this. */
const slackMs = 500
const reapScanMs = 30_000

interface Timing {
  /** When a polled check runs next, or when a TTL expires. */
  readonly earliest: number
  readonly latest: number
  readonly criticalSince: number
  readonly touchedAt: number
}

export class StatusRules {
  #timings = new Map<string, Timing>()

  /** The services that `deregister_critical_service_after` may remove at that time. */
  #reapable({ checks }: Snapshot, at: number): readonly string[] {
    return [...checks.values()]
      .filter(({ id, reaps }) => reaps && at - (this.#timings.get(id)?.criticalSince ?? at) >= reapAfterMs)
      .map(({ service }) => service)
  }

  verify(before: Snapshot, now: Snapshot): void {
    for (const id of now.reaped) {
      if (isDeclared(id, before) && isDeclared(id, now) && before.services.get(id)?.source !== 'api')
        violated('reaped', `service ${id} is declared`)
      if (!this.#reapable(before, now.at).includes(id))
        violated('reaped', `service ${id} was not critical for long enough`)
    }
    const timings = new Map<string, Timing>()
    for (const check of now.checks.values()) {
      if (check.probe !== 'ttl' && !isPolled(check)) continue
      const origins = now.start === 'reboot' && isPolled(check) ? [undefined] : predecessors(check, before, now)
      this.#verifyStatus(check, origins, now)
      const timing = merged(origins.map(origin => this.#inherit(check, origin, now)))
      timings.set(check.id, advance(check, timing, now))
    }
    this.#timings = timings
  }

  #verifyStatus(check: RunningCheck, origins: readonly (RunningCheck | undefined)[], now: Snapshot): void {
    const allowed = [
      ...(isReported(check, now) ? ['passing'] : origins.flatMap(origin => inheritedStatuses(check, origin, now))),
      ...now.probeEvents.filter(({ probe }) => probe === check.probe).map(({ status }) => status),
    ]
    const mayExpire = (origin?: RunningCheck): boolean =>
      origin?.probe !== 'ttl' || now.at >= (this.#timings.get(origin.id)?.earliest ?? 0)
    if (check.probe === 'ttl' && origins.some(mayExpire)) allowed.push('critical')
    if (allowed.includes(check.status)) return
    const when = now.start === undefined ? '' : ` after a ${now.start}`
    if (check.status === 'passing') violated('evidence', `${describe(check)} passes without a result of its own${when}`)
    else violated('status-lost', `${describe(check)} is ${check.status} without a result${when}`)
  }

  #inherit(check: RunningCheck, origin: RunningCheck | undefined, now: Snapshot): Timing {
    const { at, start } = now
    const old = origin && this.#timings.get(origin.id)
    const firstRunMs = check.status === 'passing' && !check.hasResult ? intervalMs : 0
    const first = { earliest: 0, latest: at + (isPolled(check) ? firstRunMs : ttlMs), criticalSince: at, touchedAt: at }
    if (origin === undefined || old === undefined) return first
    const isTouched =
      describe(origin) !== describe(check)
      || origin.source !== check.source
      || origin.id !== check.id
      || origin.outputMaxSize !== check.outputMaxSize
      || origin.container !== check.container
      || isRegistered(check, now)
      // A registration may take the ID, and make a file valid that takes it back.
      || (now.request?.do === 'register' && now.request.service.checks.some(({ id }) => id === check.id))
    if (!isTouched && start === undefined) return old
    if (!isPolled(check))
      return {
        ...old,
        touchedAt: at,
        ...(origin.probe !== 'ttl' && { earliest: 0 }),
        ...(isTouched && { latest: first.latest }),
      }
    const latest = origin.probe === check.probe ? at + intervalMs + timeoutMs : at
    return { ...first, latest, criticalSince: old.criticalSince }
  }
}

/** A status that no result has confirmed may give way to the declared one. */
function inheritedStatuses(check: RunningCheck, origin: RunningCheck | undefined, now: Snapshot): readonly string[] {
  if (origin === undefined) return initialStatuses(check, now)
  return origin.hasResult ? [origin.status] : [origin.status, ...initialStatuses(check, now)]
}

/** A reboot ignores the declared status. A file may also take over a check that a request has just added. */
function initialStatuses(check: RunningCheck, { start, request }: Snapshot): readonly string[] {
  const registered =
    request?.do === 'register' ? request.service.checks.filter(({ probe }) => probe === check.probe) : []
  if (![check, ...registered].some(({ option }) => option === 'starts-passing')) return ['critical']
  return (start !== undefined && isPolled(check)) || request !== undefined ? ['critical', 'passing'] : ['passing']
}

const isReported = ({ id }: RunningCheck, { request }: Snapshot): boolean =>
  request?.do === 'pass-ttl' && request.id === id

const merged = (timings: readonly Timing[]): Timing => ({
  earliest: Math.min(...timings.map(({ earliest }) => earliest)),
  latest: Math.max(...timings.map(({ latest }) => latest)),
  criticalSince: Math.min(...timings.map(({ criticalSince }) => criticalSince)),
  touchedAt: Math.max(...timings.map(({ touchedAt }) => touchedAt)),
})

/** Whether a file or a container has the service, which `deregister_critical_service_after` then leaves alone. */
const isDeclared = (id: string, { declared, containers }: Snapshot): boolean =>
  declared.services.has(id) || [...containers.values()].some(({ service }) => service.id === id)

/** Verifies that a check runs or expires on time, and returns its next times. */
function advance(check: RunningCheck, old: Timing, now: Snapshot): Timing {
  const { at } = now
  const timing = {
    ...old,
    criticalSince: check.status === 'passing' ? Infinity : Math.min(old.criticalSince, at),
    touchedAt: isDeclared(check.service, now) ? at : old.touchedAt,
  }
  if (isReported(check, now)) return { ...timing, earliest: at + ttlMs, latest: at + ttlMs }
  if (at > timing.latest + slackMs && (isPolled(check) || check.status === 'passing'))
    violated('late', `${describe(check)} should have run or expired ${at - timing.latest} ms ago`)
  const criticalMs = at - Math.max(timing.criticalSince, timing.touchedAt)
  if (check.reaps && check.service !== '' && criticalMs > ttlMs + reapAfterMs + reapScanMs + slackMs)
    violated('not-reaped', `${describe(check)} has been critical for ${criticalMs} ms`)
  if (!now.probeEvents.some(({ probe, status }) => probe === check.probe && status === 'started')) return timing
  const latest = at + timeoutMs + intervalMs
  // A target cannot tell which of several equal checks has contacted it.
  if ([...now.checks.values()].some(other => other !== check && other.probe === check.probe))
    return { ...timing, latest }
  if (at < timing.earliest - slackMs) violated('early', `${describe(check)} ran ${timing.earliest - at} ms early`)
  return { ...timing, earliest: at + intervalMs, latest }
}

/** The checks whose status this one may continue. Undefined means that it may start without a status. */
function predecessors(check: RunningCheck, before: Snapshot, now: Snapshot): readonly (RunningCheck | undefined)[] {
  const olds = checksOf(before, check.service)
  const news = checksOf(now, check.service)
  const own = byKey(olds).get(keyOf(check))
  const edited = own && kindOf(own) === kindOf(check) ? own : undefined
  const isNewInstance = before.services.get(check.service)?.container !== now.services.get(check.service)?.container
  const equal = equalTo(check, olds)
  const moved = equalTo(check, [...before.checks.values()]).filter(old => ownIdOf(old) === ownIdOf(check))
  // As in Consul, a registration continues whichever check had its ID.
  if (isRegistered(check, now))
    return own?.id === check.id && check.source === 'api'
      ? [own, ...moved]
      : [before.checks.get(check.id), own, ...equal, ...moved, undefined]
  if (describe(own) === describe(check) && !isNewInstance && equal.length === 1) return [own]
  if (check.source !== 'file' || isNewInstance || olds.some(old => old.source !== 'file'))
    return describe(own) === describe(check) && !isNewInstance ? equal : [...equal, ...moved, edited, undefined]
  if (equal.length > 0) {
    const isCertain =
      [check, ...equal].every(one => isNumbered(one) && one.option === check.option)
      && equal.length >= equalTo(check, news).length
    return isCertain || describe(own) === describe(check) ? equal : [...equal, ...moved, edited, undefined]
  }
  const heirs = edited === undefined ? [] : equalTo(edited, news)
  if (edited === undefined || heirs.length === 0) return [edited, ...moved]
  // The check that had this ID continues under another number, unless it had a twin.
  return [edited, ...heirs].every(isNumbered) && equalTo(edited, olds).length === 1 ? [undefined] : [edited, undefined]
}

const equalTo = (check: RunningCheck, others: readonly RunningCheck[]): readonly RunningCheck[] =>
  others.filter(({ probe }) => probe === check.probe)

/** In this test, a check with an explicit ID has that ID as its name. */
const isNumbered = (check: RunningCheck): boolean => ownIdOf(check) !== check.name

const isRegistered = (check: RunningCheck, { request }: Snapshot): boolean =>
  request?.do === 'register'
    ? byKey(request.service.checks).has(keyOf(check))
    : request?.do === 'register-check' && keyOf(request.check) === keyOf(check)
