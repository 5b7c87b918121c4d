import PQueue from 'p-queue'
import type { ApiResponse, TemplateApi } from '../../consumers/template/index.js'
import { liveQuery } from '../../consumers/watch/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { objectsOf } from '../../lib/data/plain-data.js'

/** Together they stay well below an agent's default of 200 connections from one address. */
const maxBlocking = 100
const maxImmediate = 16
/** How often a query without a blocking connection is repeated, at the least. */
const pollMs = 10_000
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
      await this.#waitForTurn(service, token, signal)
      query.delete('index')
      query.delete('wait')
    }
    return this.#immediate.add(() => this.#api(`${path}?${query.toString()}`, token, signal))
  }

  close(): void {
    this.#closing.abort()
  }

  async #block(target: string, token: string, signal: AbortSignal): Promise<ApiResponse> {
    this.#blocking++
    try {
      return await this.#api(target, token, signal)
    } finally {
      this.#blocking--
    }
  }

  async #waitForTurn(service: string | undefined, token: string, signal: AbortSignal): Promise<void> {
    const waiting = new AbortController()
    const wake = (): void => {
      waiting.abort()
    }
    signal.addEventListener('abort', wake, { signal: waiting.signal })
    if (service !== undefined) this.#summaryFor(token).onChange(service, wake, waiting.signal)
    // Jitter spreads the polls of queries that started together.
    await pause(this.#clock, pollMs * (0.5 + Math.random() / 2), waiting.signal)
    wake()
  }

  #summaryFor(token: string): Summary {
    const known = this.#summaries.get(token)
    if (known !== undefined) return known
    const summary = new Summary()
    this.#summaries.set(token, summary)
    void this.#follow(summary, token)
    return summary
  }

  async #follow(summary: Summary, token: string): Promise<void> {
    const { signal } = this.#closing
    const source = { get: (path: string) => this.#block(path, token, signal) }
    // Polling covers the time in which the summary is unavailable.
    const live = liveQuery(
      { path: summaryPath, pick: body => body },
      { source, clock: this.#clock, onError: () => undefined },
    )
    for await (const { data } of live.results(signal)) {
      summary.update(data)
      await pause(this.#clock, summaryIntervalMs, signal)
    }
  }
}

/** The instance and check counts of each service. */
class Summary {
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
