import type { AutoJoin } from '../../auto-join/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { deferred } from '../../lib/async/deferred.js'
import { pause } from '../../lib/async/pause.js'
import { object } from '../../lib/json/decoders.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { EnrollmentGrant } from '../../model/acl/enrollment.js'
import { joinAddresses } from '../join.js'
import { callEnrollment, readMessage } from '../rpc/index.js'
import { grantFields, type EnrollmentRequest } from './messages.js'

export interface EnrollmentTargets {
  /** `host[:port]`. */
  readonly addresses: readonly string[]
  readonly autoJoin?: AutoJoin | undefined
  /** For addresses without one. */
  readonly port: number
  /** The public key of the servers' CA. */
  readonly ca: string
}

/** A server has this head start over the next one, in milliseconds. Repeating a request is harmless. */
const headStartMs = 300
/** Further addresses start together, since auto-join may find many that are no servers. */
const maxHeadStarts = 5

/** Whether every other server would respond with the same error. */
const isDecision = ({ status, code }: MusterError): boolean =>
  (status < 500 && status !== 429) || code === 'ENROLL_NAME_IN_USE'

/**
 * Enrolls at the first server that decides on the request. Rejects with that server's error, or else
 * with ENROLL_FAILED (503), which lists the failure of each address.
 */
export function requestEnrollment(
  request: EnrollmentRequest,
  { addresses, autoJoin, port, ca }: EnrollmentTargets,
  { clock, signal: closed }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<EnrollmentGrant & { readonly address: string }> {
  const outcome = deferred<EnrollmentGrant & { readonly address: string }>()
  const decided = closingController()
  const cancel = (): void => {
    decided.abort()
  }
  closed.addEventListener('abort', cancel)
  let started = 0
  let hint: string | undefined
  const handshake = async (address: string): Promise<void> => {
    const { signal } = decided
    await pause(clock, Math.min(started++, maxHeadStarts) * headStartMs, signal)
    try {
      const { result, localAddress } = await callEnrollment(address, { ca, body: request, signal, clock })
      outcome.resolve({ ...readMessage(address, object(grantFields), result), address: localAddress })
    } catch (error) {
      if (error instanceof MusterError && isDecision(error)) outcome.reject(error)
      if (error instanceof MusterError) hint ??= error.hint
      throw error
    }
  }
  const join = (targets: readonly string[]): Promise<number> => joinAddresses(targets, { port, handshake })
  ;(autoJoin?.join(addresses, join) ?? join(addresses)).catch((error: unknown) => {
    hint ??= `check that a server is running, and that this machine can reach its cluster port (default ${port})`
    outcome.reject(new MusterError('ENROLL_FAILED', errorMessage(error), { status: 503, hint }))
  })
  return outcome.promise.finally(() => {
    closed.removeEventListener('abort', cancel)
    cancel()
  })
}
