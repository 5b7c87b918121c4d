import type { PermissionWatch } from '../../catalog/index.js'
import type { Caller } from '../../common/access.js'
import { End, type EndSignal } from '../../common/end-signal.js'
import type { ApiRequest } from '../route.js'

/** What is needed of a request to authorize it again. */
export type LongRequest = Pick<ApiRequest, 'caller' | 'callerNow' | 'gone' | 'shows'>

/** Ends long-lived requests whose token loses a permission that they rely on. */
export class Revocations {
  readonly #permissions: PermissionWatch

  constructor(permissions: PermissionWatch) {
    this.#permissions = permissions
  }

  /**
   * Runs a long-lived part of a request. Its signal ends when the client disconnects, when the request would now be
   * denied, and when its results would be filtered differently. Call `callerNow` afterwards to get the denial.
   * @param authorize a check that the handler makes in addition to the route's `needs`; throws to deny
   */
  async during<Result>(
    request: LongRequest,
    run: (ended: EndSignal) => Promise<Result>,
    authorize?: (caller: Caller) => void,
  ): Promise<Result> {
    const gone = request.gone()
    if (request.caller.unrestricted) return run(gone)
    const ended = new End()
    const end = (): void => {
      ended.abort()
    }
    const recheck = async (): Promise<void> => {
      const caller = await request.callerNow()
      authorize?.(caller)
      if (filterOf(caller, request) !== filterOf(request.caller, request)) end()
      else if (!ended.aborted) cancel = this.#permissions.once(caller, changed)
    }
    const changed = (): void => {
      recheck().catch(end)
    }
    let cancel = this.#permissions.once(request.caller, changed)
    gone.addEventListener('abort', end)
    if (gone.aborted) end()
    try {
      return await run(ended)
    } finally {
      gone.removeEventListener('abort', end)
      cancel()
      end()
    }
  }
}

/** Equal for two callers who get the same results. */
function filterOf({ authorizer }: Caller, { shows }: LongRequest): string {
  const resources = shows === 'nothing secret' ? [] : shows.filter(resource => resource !== 'secrets')
  return `${authorizer.view(...resources)} ${shows.includes('secrets') && authorizer.allows('acl', 'write')}`
}
