import PQueue from 'p-queue'
import type { TemplateApiResponse, TemplateApi } from '../template/index.js'
import { liveQuery } from '../watch/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { objectsOf } from '../../lib/data/plain-data.js'

/** Together they stay well below an agent's default of 200 connections from one address. */
const maxBlocking = 100
const maxImmediate = 16
/** Maximum poll interval for a query that has no blocking connection. */
const pollMs = 10_000
/** Maximum poll interval for a service while the summary shows no change in the catalog. */
const idlePollMs = 120_000
/** Minimum time between two requests for the summary, which covers the whole catalog. */
const summaryIntervalMs = 250

const summaryPath = '/v1/internal/ui/services'

/**
 * Limits the connections to an agent. The first queries block on a connection each. The others are polled, and a
 * service is also polled at once when its entry in the summary of all services changes.
 */
export class ConnectionPool {
  readonly #api: TemplateApi
  readonly #clock: Clock
  readonly #immediate = new PQueue({ concurrency: maxImmediate })
  #blocking = 0
  readonly #summaries = new Map<string, Summary>()
  readonly #closing = new AbortController()

  constructor(api: TemplateApi, clock: Clock) {
    this.#api = api
    this.#clock = clock
  }

  readonly get: TemplateApi = async (target, token, signal) => {
    const [path = '', search] = target.split('?')
    const query = new URLSearchParams(search)
    const service =
      path.startsWith('/v1/health/service/') && !query.has('dc') ? path.split('/')[4]?.toLowerCase() : undefined
    if (query.has('index')) {
      // Queries other than those for services get no hint from the summary, so some connections are left to them.
      if (this.#blocking < (service === undefined ? maxBlocking : maxBlocking / 2))
        return this.#block(target, token, signal)
      await this.#waitForNextPoll(service, token, signal)
      query.delete('index')
      query.delete('wait')
    }
    return this.#immediate.add(() => this.#api(`${path}?${query.toString()}`, token, signal))
  }

  close(): void {
    this.#closing.abort()
  }

  async #block(target: string, token: string, signal: AbortSignal): Promise<TemplateApiResponse> {
    this.#blocking++
    try {
      return await this.#api(target, token, signal)
    } finally {
      this.#blocking--
    }
  }

  async #waitForNextPoll(service: string | undefined, token: string, signal: AbortSignal): Promise<void> {
    const waiting = new AbortController()
    const wake = (): void => {
      waiting.abort()
    }
    signal.addEventListener('abort', wake, { signal: waiting.signal })
    const summary = service === undefined ? undefined : this.#summaryFor(token)
    summary?.onChange(service ?? '', wake, waiting.signal)
    const started = this.#clock.monotonic()
    // The last response may predate a change that the summary reported just before this wait.
    const isIdle = (): boolean =>
      (summary?.changedAt ?? Infinity) < started - 2000 && this.#clock.monotonic() < started + idlePollMs
    // Jitter spreads the polls of queries that started together.
    do await pause(this.#clock, pollMs * (0.5 + Math.random() / 2), waiting.signal)
    while (!waiting.signal.aborted && isIdle())
    wake()
  }

  #summaryFor(token: string): Summary {
    const known = this.#summaries.get(token)
    if (known !== undefined) return known
    const summary = new Summary()
    this.#summaries.set(token, summary)
    void this.#watchSummary(summary, token)
    return summary
  }

  async #watchSummary(summary: Summary, token: string): Promise<void> {
    const { signal } = this.#closing
    let index = ''
    const source = {
      get: async (path: string) => {
        // A change that leaves the summary the same may show in its index only once the wait has ended.
        const response = await this.#block(path.replace(/wait=\w+/, 'wait=4s'), token, signal)
        if (response.index !== index) summary.changedAt = this.#clock.monotonic()
        index = response.index
        return response
      },
    }
    const onError = (): void => {
      summary.changedAt = Infinity
      index = ''
    }
    const live = liveQuery({ path: summaryPath, pick: body => body }, { source, clock: this.#clock, onError })
    for await (const { data } of live.results(signal)) {
      summary.update(data)
      await pause(this.#clock, summaryIntervalMs, signal)
    }
  }
}

/** The instance and check counts of each service. */
class Summary {
  /** When the catalog last changed in any way; infinite while that is unknown. */
  changedAt = Infinity
  #entries: ReadonlyMap<string, string> | undefined
  readonly #listeners = new Map<() => void, string>()
  /** Services that changed while no query waited for them, possibly after their last response. */
  readonly #missed = new Set<string>()

  /** Calls `listener` when the service may have changed, until `signal` aborts. */
  onChange(service: string, listener: () => void, signal: AbortSignal): void {
    this.#listeners.set(listener, service)
    signal.addEventListener('abort', () => this.#listeners.delete(listener))
    if (this.#missed.delete(service)) listener()
  }

  update(body: unknown): void {
    const before = this.#entries
    // Consul lists tags and nodes in random order.
    const sorted = (_: string, value: unknown): unknown => (Array.isArray(value) ? value.toSorted() : value)
    const entries = new Map(
      objectsOf(body).map(entry => [String(entry.Name).toLowerCase(), JSON.stringify(entry, sorted)]),
    )
    this.#entries = entries
    const hasChanged = (name: string): boolean => before?.get(name) !== entries.get(name)
    for (const name of this.#missed) if (!entries.has(name)) this.#missed.delete(name)
    for (const name of [...entries.keys(), ...(before?.keys() ?? [])]) if (hasChanged(name)) this.#missed.add(name)
    for (const [listener, service] of this.#listeners) {
      if (!hasChanged(service)) continue
      this.#missed.delete(service)
      listener()
    }
  }
}
