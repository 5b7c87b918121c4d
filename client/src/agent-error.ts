import { inspect } from 'node:util'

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

/** Describes any thrown value. Avoids `instanceof`, because under Jest, Node.js's errors come from another realm. */
export function reasonOf(error: unknown): string {
  const { errors, message } = Object(error) as { readonly errors?: unknown; readonly message?: unknown }
  if (typeof message === 'string' && message !== '') return message
  // A host with several addresses, such as localhost, fails once for each.
  if (Array.isArray(errors)) return errors.map(reasonOf).join(', ')
  return typeof error === 'string' ? error : inspect(error, { depth: -1 })
}
