import { MusterError, errorMessage } from '../../lib/errors.js'
import { maskMessage, type SecretMask } from '../../lib/text/secret-values.js'
import type { RouteDeps } from '../deps.js'
import { hintHeaders, text, type ApiResponse } from '../response/api-response.js'
import { rejectionOf } from '../response/rejections.js'
import type { ApiRequest, Route } from '../route.js'
import { RequestFailureLog } from './failure-log.js'
import { redactPathSecret } from './request-log.js'

export interface ErrorResponseDeps extends Pick<RouteDeps, 'log' | 'clock' | 'callers'> {
  readonly secrets: SecretMask
  /** False only if this agent knows that the ACL system has not been bootstrapped. */
  readonly isBootstrapped: () => boolean
}

interface FailedRequest extends Pick<ApiRequest, 'path' | 'consul'> {
  readonly route: Route | undefined
}

/** Converts thrown errors to responses. Logs 5xx errors, without the query string because it may contain a token. */
export class ErrorResponses {
  readonly #deps: ErrorResponseDeps

  readonly #failureLog: RequestFailureLog

  constructor(deps: ErrorResponseDeps) {
    this.#deps = deps

    this.#failureLog = new RequestFailureLog(deps.log, deps.clock)
  }

  /** Masks the secrets in an error that a handler has returned instead of thrown. */
  masked(response: ApiResponse | undefined): ApiResponse | undefined {
    return response?.kind === 'text' && response.status >= 400
      ? { ...response, text: maskMessage(response.text, this.#deps.secrets) }
      : response
  }

  /** The body is the single line that Consul would send, since clients compare it; the hint goes in a header. */
  of(method: string, error: unknown, { path, route, consul }: FailedRequest): ApiResponse {
    const redact = (text: string): string => redactPathSecret(text, path, route)
    const mask = (text: string): string => maskMessage(text, this.#deps.secrets)
    const fields = {
      method,
      path: redact(path),
      error: redact(errorMessage(error)),
      ...(error instanceof MusterError && error.hint !== undefined && { hint: redact(error.hint) }),
    }
    if (!(error instanceof MusterError)) {
      this.#deps.log.error('a request failed unexpectedly', {
        ...fields,
        stack: error instanceof Error ? error.stack : undefined,
      })
      return text(`internal error: ${mask(errorMessage(error))}`, 500)
    }
    this.#deps.callers.recordFailure(error, { method, path: fields.path })
    const { status, message } = rejectionOf(error, consul, this.#deps.isBootstrapped)
    // A program may ignore the 409, and the operator must be able to find it.
    if (status >= 500 || error.code === 'AGENT_DECLARED') this.#failureLog.warn(error.code, { ...fields, status })
    const hint = hintHeaders(error.hint === undefined ? undefined : mask(error.hint))
    return text(mask(message), status, [...(status === 503 ? ['Retry-After', '1'] : []), ...hint])
  }
}
