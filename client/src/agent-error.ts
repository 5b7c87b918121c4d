/**
 * The agent did not respond or rejected the request. The message includes the request and the response, never the
 * token.
 */
export class AgentError extends Error {
  override readonly name = 'AgentError'
  /** HTTP status, or undefined if there was no response. Also 403 when ACLs filtered a list down to nothing. */
  readonly status: number | undefined

  constructor(message: string, options: ErrorOptions & { readonly status?: number } = {}) {
    super(message, options)
    this.status = options.status
  }

  /** Whether a retry would be rejected too, for example because the token lacks a permission. */
  // eslint-disable-next-line muster/word-list -- exported by earlier releases
  get refused(): boolean {
    return this.status !== undefined && this.status >= 400 && this.status < 500 && this.status !== 429
  }
}

/** Prefixes an error with what it means for the application. */
export function withContext(context: string, cause: AgentError): AgentError {
  const { message, status } = cause
  return new AgentError(`${context}: ${message}`, status === undefined ? { cause } : { cause, status })
}
