import type { Settings } from '../../config/index.js'
import { TokenBucket } from '../../lib/async/token-bucket.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import type { RouteDeps } from '../deps.js'
import { hintHeaders, text, type ApiResponse } from '../response/api-response.js'
import type { Endpoint } from '../route.js'

/** Operators must be able to inspect and repair an overloaded cluster, and other datacenters to resolve tokens. */
const exemptPaths = /^\/v1\/(?:status|operator|internal\/acl\/(?:copies|rights))(?:\/|$)/

/** The longest `Retry-After`, in seconds. */
const maxRetryAfter = 60

/** Applies `limits.request_limits` to the requests that a server handles for its datacenter. */
export class RequestLimiter {
  readonly #clock: RouteDeps['clock']
  readonly #log: DeduplicatingLog
  readonly #buckets = new Map<'read' | 'write', { readonly rate: number; readonly bucket: TokenBucket }>()
  /** Requests over a limit since startup, whether or not they were rejected. */
  exceeded = 0

  constructor({ clock, log }: Pick<RouteDeps, 'clock' | 'log'>) {
    this.#clock = clock
    this.#log = new DeduplicatingLog(log, clock)
  }

  /** Counts a request, and returns the response if it is rejected. */
  check(method: string, path: string, { accepts }: Endpoint, { limits }: Settings): ApiResponse | undefined {
    const { mode, readRate, writeRate } = limits.requestLimits
    if (mode === 'disabled' || accepts !== 'forwarded' || exemptPaths.test(path)) return undefined
    const kind = method === 'GET' ? 'read' : 'write'
    const rate = kind === 'read' ? readRate : writeRate
    const wait = rate < 0 ? 0 : this.#reserve(kind, rate)
    if (wait === 0) return undefined
    this.exceeded++
    const hint = `this server allows ${rate} ${kind}s per second; see limits.request_limits.${kind}_rate`
    this.#log.log('warn', 'a request exceeded the rate limit', kind, { mode, hint })
    if (mode === 'permissive') return undefined
    return text('rate limit exceeded, try again later or against a different server', 429, [
      'Retry-After',
      String(Math.min(maxRetryAfter, Math.ceil(wait / 1000))),
      ...hintHeaders(hint),
    ])
  }

  /** Returns 0, or the milliseconds until a request is allowed. One second's requests may arrive at once. */
  #reserve(kind: 'read' | 'write', rate: number): number {
    if (rate === 0) return Infinity
    const now = this.#clock.monotonic()
    let known = this.#buckets.get(kind)
    if (known?.rate !== rate)
      this.#buckets.set(kind, (known = { rate, bucket: new TokenBucket({ rate, burst: Math.max(1, rate) }, now) }))
    return known.bucket.take(now)
  }
}
