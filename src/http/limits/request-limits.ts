import type { Settings } from '../../config/index.js'
import { FairLimiter } from '../../lib/async/fair-limiter.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import type { RouteDeps } from '../deps.js'
import { hintHeaders, text, type ApiResponse } from '../response/api-response.js'
import type { Endpoint } from '../route.js'
import { isEssential } from './essential-requests.js'

/** The longest `Retry-After`, in seconds. */
const maxRetryAfter = 60

/** The callers that exceed the limit which a setting sets. */
export interface ExceededLimit {
  readonly setting: string
  readonly callers: readonly string[]
}

/**
 * Applies `limits.request_limits` to the requests that a server handles for its datacenter, and `limits.rpc_rate` to
 * those that a client agent forwards. Both methods take a function that returns the caller's key, count the request,
 * and return the response if it is rejected.
 */
export class RequestLimiter {
  readonly #log: DeduplicatingLog
  readonly #limiters: Readonly<Record<'read' | 'write', FairLimiter>>
  readonly #rpc: FairLimiter | undefined
  /** Requests over a limit since startup, whether or not they were rejected. */
  exceeded = 0

  constructor({ clock, log, forwarding }: Pick<RouteDeps, 'clock' | 'log' | 'forwarding'>) {
    this.#log = new DeduplicatingLog(log, clock)
    this.#limiters = { read: new FairLimiter(clock), write: new FairLimiter(clock) }
    this.#rpc = forwarding.rpcLimiter
  }

  checkHandled(
    method: string,
    path: string,
    { accepts }: Endpoint,
    { limits }: Settings,
    caller: () => string,
  ): ApiResponse | undefined {
    const { mode, readRate, writeRate } = limits.requestLimits
    if (mode === 'disabled' || accepts !== 'forwarded' || isEssential(path)) return undefined
    const kind = method === 'GET' ? 'read' : 'write'
    const rate = kind === 'read' ? readRate : writeRate
    const limiter = this.#limiters[kind]
    // One second's requests may arrive at once.
    limiter.limit = rate < 0 ? undefined : { rate, burst: Math.max(1, rate) }
    const wait = limiter.take(caller())
    if (wait === 0) return undefined
    const hint = `this server allows ${rate} ${kind}s per second; see limits.request_limits.${kind}_rate`
    this.#record(kind, { mode, hint })
    if (mode === 'permissive') return undefined
    return tooManyRequests('rate limit exceeded, try again later or against a different server', wait, hint)
  }

  checkForwarded(path: string, caller: () => string): ApiResponse | undefined {
    const limit = this.#rpc?.limit
    const wait = limit === undefined || isEssential(path) ? 0 : (this.#rpc?.take(caller()) ?? 0)
    if (wait === 0) return undefined
    const hint = `this agent sends ${limit?.rate ?? 0} requests per second to the servers; see limits.rpc_rate`
    this.#record('rpc', { hint })
    return tooManyRequests('RPC rate limit exceeded', wait, hint)
  }

  exceededLimits(): readonly ExceededLimit[] {
    return [
      { setting: 'limits.request_limits.read_rate', callers: this.#limiters.read.rejected() },
      { setting: 'limits.request_limits.write_rate', callers: this.#limiters.write.rejected() },
      { setting: 'limits.rpc_rate', callers: this.#rpc?.rejected() ?? [] },
    ]
  }

  #record(kind: string, fields: Readonly<Record<string, string>>): void {
    this.exceeded++
    this.#log.log('warn', 'a request exceeded the rate limit', kind, fields)
  }
}

export const tooManyRequests = (message: string, waitMs: number, hint: string): ApiResponse =>
  text(message, 429, ['Retry-After', String(Math.min(maxRetryAfter, Math.ceil(waitMs / 1000))), ...hintHeaders(hint)])
