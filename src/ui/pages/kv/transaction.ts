import { ApiError, request, withQuery } from '../../api.js'

/** A transaction in which an operation failed, so that none was applied. */
export class RolledBack extends ApiError {
  /** The index of the operation that failed. */
  readonly at: number

  constructor({ message, status, hint }: ApiError) {
    const [first] = (JSON.parse(message) as { Errors: { OpIndex: number; What: string }[] }).Errors
    super(first?.What ?? message, status, hint)
    this.at = first?.OpIndex ?? 0
  }
}

/**
 * Runs a transaction. Operations and results are JSON text, because a JavaScript number would round 64-bit flags.
 * @throws ApiError
 */
export async function transact(operations: readonly string[], dc: string): Promise<string> {
  const body = `[${operations.map(operation => `{"KV":${operation}}`).join()}]`
  try {
    return await (await request('PUT', withQuery('/v1/txn', { dc }), body)).text()
  } catch (error) {
    const isRolledBack = error instanceof ApiError && error.status === 409 && error.message.startsWith('{')
    throw isRolledBack ? new RolledBack(error) : error
  }
}
