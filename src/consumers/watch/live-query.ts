import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { jsonText } from '../../lib/json/write.js'
import { pause } from '../../lib/async/pause.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { PollPacer } from '../../lib/async/poll-pacer.js'
import type { WatchQuery, WatchSource } from './types.js'
import { isAborted } from '../../lib/async/light-signal.js'
import { retryDelay } from '../../lib/async/retry-delay.js'

/** A catalog query that watches for changes, on a server or through the views of a client agent. */
export interface LiveQuery<Result> {
  /**
   * Yields the first complete result, then each different one, until `signal` is aborted. The next query starts when
   * the consumer requests it, so a slow consumer skips intermediate results.
   */
  results(signal: AbortSignal): AsyncIterable<Result>
}

export interface WatchResult {
  readonly data: unknown
  /** The `X-Consul-Index` of the response; '0' for queries that block on a hash, as in Consul. */
  readonly index: string
}

interface LiveQueryDeps {
  readonly source: WatchSource
  readonly clock: Clock
  /**
   * Called before a failed query is retried, with the number of consecutive failures. Throw to end the results.
   * @param isRejected whether a limit has rejected a blocking request, so that the query is polled
   */
  readonly onError: (error: unknown, failures: number, isRejected: boolean) => void
  readonly onResponse?: () => void
  /** Returns the milliseconds before a retry, instead of the schedule of watches. */
  readonly retryDelay?: (failures: number) => number
  /** Milliseconds between requests to an endpoint that does not block. Default: 1000. */
  readonly pollInterval?: number
}

/** What a query blocks on: the index or the content hash of the last response. */
type Cursor = readonly [parameter: 'index' | 'hash', value: string]

/** The delay after a failure is `base` times the square of the failure count, in milliseconds. */
const retry = { base: 5000, max: 10_000 }
/** While a limit rejects the blocking requests, the query is polled. Thousands may be, so this interval grows. */
const rejectedRetry = { min: 2000, max: 30_000 }

/** Watches a query with blocking requests to the HTTP API. */
export const liveQuery = (query: WatchQuery, deps: LiveQueryDeps): LiveQuery<WatchResult> => ({
  async *results(signal) {
    const pacer = new PollPacer(deps.clock, deps.pollInterval)
    let cursor: Cursor | undefined
    let previous: string | undefined
    let rejections = 0
    for (let failures = 0; !isAborted(signal);) {
      const isBlocking = cursor !== undefined
      let data: unknown
      try {
        await pacer.next(cursor?.[1] ?? '', signal)
        ;({ data, cursor } = await request(query, cursor, deps.source, signal))
      } catch (error) {
        if (isAborted(signal)) return
        const isRejected = isBlocking && error instanceof MusterError && error.status === 429
        deps.onError(error, ++failures, isRejected)
        cursor = undefined
        const delay = deps.retryDelay?.(failures) ?? Math.min(retry.base * failures ** 2, retry.max)
        await pause(deps.clock, Math.max(delay, isRejected ? retryDelay(rejectedRetry, ++rejections) : 0), signal)
        continue
      }
      failures = 0
      if (isBlocking) rejections = 0
      deps.onResponse?.()
      const text = jsonText(data)
      if (text === previous) continue
      previous = text
      yield { data, index: cursor?.[0] === 'hash' ? '0' : (cursor?.[1] ?? '') }
    }
  },
})

/** Whether a status is a result of the query. A 404 means "no such key", except for queries that block on a hash. */
export const isResult = (query: WatchQuery, status: number): boolean =>
  status === 200 || (status === 404 && query.byHash !== true)

async function request(
  query: WatchQuery,
  after: Cursor | undefined,
  source: WatchSource,
  signal: AbortSignal,
): Promise<{ readonly data: unknown; readonly cursor: Cursor | undefined }> {
  const wait = after && new URLSearchParams({ [after[0]]: after[1], wait: '5m' }).toString()
  const path = wait === undefined ? query.path : `${query.path}${query.path.includes('?') ? '&' : '?'}${wait}`
  const { status, index, body } = await source.get(path, signal)
  if (!isResult(query, status)) throw new MusterError('WATCH_QUERY', `unexpected status ${status}: ${body}`, { status })
  const parsed: unknown = status === 404 || body === '' ? null : (query.read ?? JSON.parse)(body)
  const value = query.byHash === true ? fieldsOf(parsed).ContentHash : index
  const parameter = query.byHash === true ? 'hash' : 'index'
  return {
    data: query.pick(parsed, status === 200),
    cursor: typeof value === 'string' && value !== '' ? [parameter, value] : undefined,
  }
}

/** The inputs of a watch handler: every result, or for an event watch only what is new since the previous one. */
export async function* handlerInputs(
  query: WatchQuery,
  results: AsyncIterable<WatchResult>,
): AsyncIterable<WatchResult> {
  let previous: WatchResult | undefined
  for await (const result of results) {
    const data =
      previous === undefined || query.newItems === undefined ? result.data : query.newItems(previous.data, result.data)
    previous = result
    if (data !== undefined) yield { ...result, data }
  }
}
