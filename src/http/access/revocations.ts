import type { PermissionWatch } from '../../acl/store/index.js'
import type { Caller } from '../../model/acl/access.js'
import { LightSignal, type AbortSignalLike } from '../../lib/async/light-signal.js'
import type { ApiRequest } from '../route.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import type { Callers } from './caller.js'

/** The parts of a request needed to reauthorize it. */
export type LongRequest = Pick<ApiRequest, 'caller' | 'reauthorize' | 'abortSignal' | 'filtersBy'>

/** Milliseconds between two lookups by {@link Revocations.refreshUntil}. */
const refreshMs = 2000

/** Ends long-lived requests whose token loses a permission that they rely on. */
export class Revocations {
  readonly #permissions: PermissionWatch
  readonly #callers: Pick<Callers, 'refresh'>
  readonly #clock: Clock
  /** Start time of the last lookup, by secret. */
  readonly #refreshed = new Map<string, number>()

  constructor(permissions: PermissionWatch, callers: Pick<Callers, 'refresh'>, clock: Clock) {
    this.#permissions = permissions
    this.#callers = callers
    this.#clock = clock
  }

  /**
   * Bypasses a client agent's token cache until `ended`, for a streaming response. Not used for blocking queries: every
   * agent has many, and each would cost the servers a lookup.
   */
  async refreshUntil(caller: Caller, ended: AbortSignalLike): Promise<void> {
    if (caller.unrestricted) return
    while (!ended.aborted) {
      await pause(this.#clock, refreshMs, ended)
      const now = this.#clock.monotonic()
      if (ended.aborted || now - (this.#refreshed.get(caller.secret) ?? -Infinity) < refreshMs / 2) continue
      this.#refreshed.set(caller.secret, now)
      await this.#callers.refresh(caller)
    }
    this.#refreshed.delete(caller.secret)
  }

  /**
   * Runs a long-lived part of a request. Its signal ends when the client disconnects, when the request would now be
   * denied, and when its results would be filtered differently. Call `reauthorize` afterwards to get the denial.
   * @param authorize a check that the handler makes in addition to the route's `requires`; throws to deny
   */
  async during<Result>(
    request: LongRequest,
    run: (ended: AbortSignalLike) => Promise<Result>,
    authorize?: (caller: Caller) => void,
  ): Promise<Result> {
    const disconnected = request.abortSignal()
    if (request.caller.unrestricted) return run(disconnected)
    const ended = new LightSignal()
    const abort = (): void => {
      ended.abort()
    }
    const recheck = async (): Promise<void> => {
      const caller = await request.reauthorize()
      authorize?.(caller)
      if (filterOf(caller, request) !== filterOf(request.caller, request)) abort()
      else if (!ended.aborted) cancel = this.#permissions.once(caller, changed)
    }
    const changed = (): void => {
      recheck().catch(abort)
    }
    let cancel = this.#permissions.once(request.caller, changed)
    disconnected.addEventListener('abort', abort)
    if (disconnected.aborted) abort()
    try {
      return await run(ended)
    } finally {
      disconnected.removeEventListener('abort', abort)
      cancel()
      abort()
    }
  }
}

/** Returns a key that is equal for two callers who get the same results. */
function filterOf({ authorizer }: Caller, { filtersBy }: LongRequest): string {
  const resources = filtersBy === 'nothing' ? [] : filtersBy.filter(resource => resource !== 'secrets')
  return `${authorizer.view(...resources)} ${filtersBy.includes('secrets') && authorizer.allows('acl', 'write')}`
}
