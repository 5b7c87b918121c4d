import PQueue from 'p-queue'
import { jsonOf } from '../../api-client/response.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { pathSegment } from '../../lib/http/path-segment.js'
import { printable } from '../../lib/text/printable.js'
import type { CheckJson } from '../../model/api/catalog.js'
import { nodeMaintenanceCheckId, serviceMaintenancePrefix } from '../../model/catalog/health.js'
import { dnsSettingsOf, settingsPath, type DnsSettings } from '../api/dns-settings.js'
import { whyHidden } from '../../api-client/hidden-results.js'
import { isTransient } from '../api/is-transient.js'
import { responseDeadline } from '../lock/types.js'
import type { Io } from '../output/io.js'
import { withDrainLock, type ConfirmLock } from './drain-lock.js'
import type { HealthRow } from './health-row.js'
import { shortfall, type Minimum } from './minimum.js'
import { hiddenInstances, withDrainRules } from './permissions.js'
import { localInstances, setMaintenance, type Target } from './target.js'

const pollMs = { minimum: 1000, catalog: 50 }
/** How long a drain waits for the lock, and then for the catalog, even if its own wait is over. */
const graceMs = 5000
const parallelReads = 8

export interface DrainOptions {
  readonly reason: string | undefined
  readonly minimum: Minimum
  readonly waitMs: number
}

interface Shortfall {
  readonly name: string
  readonly text: string
}

/**
 * Enables maintenance mode once enough other instances are healthy, and waits for the catalog.
 * @throws MusterError CLI_NOT_DRAINED, if it has not enabled the mode
 */
export async function drain(target: Target, options: DrainOptions, io: Io): Promise<void> {
  const deadline = commandClock.monotonic() + options.waitMs
  let names: readonly string[] = []
  let short: Shortfall | undefined
  let shown = ''
  const show = (obstacle: string): void => {
    if (obstacle !== shown) io.err(`Waiting: ${printable(obstacle)}\n`)
    shown = obstacle
  }
  for (;;) {
    let obstacle: string
    try {
      names = await serviceNames(target)
      // A waiting drain takes the lock only when it has a chance.
      short = short && (await firstShortfall(target, [short.name], options.minimum))
      const wait = { deadline: Math.max(deadline, commandClock.monotonic() + graceMs), onLongWait: show }
      short ??= await withDrainLock(target.client, wait, confirm => drainIfSafe(target, names, options, confirm))
      if (short === undefined) return
      obstacle = short.text
    } catch (error) {
      if (!isTransient(error)) throw await withDrainRules(error, target, names)
      obstacle = errorMessage(error)
    }
    const remainingMs = deadline - commandClock.monotonic()
    if (remainingMs <= 0) throw new MusterError('CLI_NOT_DRAINED', `maintenance mode was not enabled: ${obstacle}`)
    show(obstacle)
    await pause(commandClock, Math.min(pollMs.minimum, remainingMs))
  }
}

async function serviceNames(target: Target): Promise<readonly string[]> {
  const { instances, isPartial } = await localInstances(target)
  if (isPartial) throw hiddenInstances('the services of this agent')
  return [...new Set(instances.map(({ Service }) => Service))].sort()
}

/** The next drain counts only after the catalog has this one, since it gets the lock only then. */
async function drainIfSafe(
  target: Target,
  names: readonly string[],
  { minimum, reason }: DrainOptions,
  confirm: ConfirmLock,
): Promise<Shortfall | undefined> {
  const short = await firstShortfall(target, names, minimum)
  if (short !== undefined) return short
  const wasEnabled = markerId(target) in (await target.client.get<object>('/v1/agent/checks'))
  const assertLocked = async (): Promise<void> => {
    if (!(await confirm())) throw new MusterError('CLI_ANSWER', 'the lock of the drain was lost', { status: 503 })
  }
  await assertLocked()
  try {
    await setMaintenance(target, true, reason)
    await untilInCatalog(target, graceMs)
    await assertLocked()
    return undefined
  } catch (error) {
    // The agent would sync the mode later, when other drains may have counted on these instances.
    if (!wasEnabled && isTransient(error)) await undo(target, error)
    throw error
  }
}

async function undo(target: Target, cause: MusterError): Promise<void> {
  await setMaintenance(target, false).catch((error: unknown) => {
    throw new MusterError('CLI_UNCONFIRMED', `maintenance mode may be on, but is not confirmed: ${cause.message}`, {
      cause: error,
      hint: '"muster maint" shows whether it is on',
    })
  })
}

async function firstShortfall(target: Target, names: readonly string[], minimum: Minimum) {
  const { serveCritical } = await readDnsSettings(target)
  const queue = new PQueue({ concurrency: parallelReads })
  const read = (name: string) => async (): Promise<Shortfall | undefined> => {
    const rows = await readCurrent<HealthRow>(target, `/v1/health/service/${pathSegment(name)}`)
    if (rows.isPartial) throw hiddenInstances(`the instances of the service ${JSON.stringify(name)}`)
    const text = shortfall(name, rows.list, target, { minimum, serveCritical: serveCritical(name) })
    return text === undefined ? undefined : { name, text }
  }
  const results = await queue.addAll(names.map(read)).finally(() => {
    queue.clear()
  })
  return results.find(result => result !== undefined)
}

/** A Consul agent lacks the route, and serves no instance as a last resort. */
async function readDnsSettings({ client }: Target): Promise<DnsSettings> {
  const response = await client.request('GET', settingsPath, {}, undefined, responseDeadline())
  return dnsSettingsOf(response.status === 404 ? [] : jsonOf(response))
}

/** A consistent read fails without a quorum. */
async function readCurrent<Row>({ client }: Target, path: string) {
  const response = await client.request('GET', path, { consistent: '' }, undefined, responseDeadline())
  return { list: jsonOf<readonly Row[]>(response), isPartial: whyHidden(response) !== undefined }
}

const markerId = ({ serviceId }: Target): string =>
  serviceId === undefined ? nodeMaintenanceCheckId : serviceMaintenancePrefix + serviceId

/** @throws MusterError CLI_ANSWER (503) if the catalog lacks the maintenance mode after `ms` */
export async function untilInCatalog(target: Target, ms: number): Promise<void> {
  const deadline = commandClock.monotonic() + ms
  const path = `/v1/health/node/${pathSegment(target.node)}`
  for (let delay = pollMs.catalog; ; delay = Math.min(2 * delay, pollMs.minimum)) {
    let obstacle = 'the catalog does not have the maintenance mode; "muster doctor" shows why the sync fails'
    try {
      const { list, isPartial } = await readCurrent<CheckJson>(target, path)
      if (list.some(({ CheckID }) => CheckID === markerId(target))) return
      if (isPartial && list.length === 0) throw hiddenInstances('the checks of this node')
    } catch (error) {
      if (!isTransient(error)) throw error
      obstacle = errorMessage(error)
    }
    if (commandClock.monotonic() >= deadline) throw new MusterError('CLI_ANSWER', obstacle, { status: 503 })
    await pause(commandClock, delay)
  }
}
