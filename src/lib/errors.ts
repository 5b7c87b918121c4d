export interface MusterErrorOptions {
  readonly status?: number | undefined
  readonly hint?: string | undefined
  readonly cause?: unknown
}

/**
 * The only error type in muster. Callers branch on `code`, never on the message. `status` is the HTTP status if the
 * error ends a request. `hint` tells the user what to do and is shown on its own line.
 */
export class MusterError extends Error {
  override readonly name = 'MusterError'
  readonly code: string
  readonly status: number
  readonly hint: string | undefined

  constructor(code: string, message: string, options: MusterErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    this.code = code
    this.status = options.status ?? 500
    this.hint = options.hint
  }
}

export function errorMessage(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown)
  // Node.js reports a deleted working directory as "ENOENT: no such file or directory, uv_cwd".
  return 'syscall' in thrown && thrown.syscall === 'uv_cwd' ? 'cannot resolve a relative path' : thrown.message
}

/** From Node.js 23, `rmSync` reports these errors with an empty code, and with the C library's text in the message. */
const codesOfRemoval = [
  ['Read-only file system', 'EROFS'],
  ['Input/output error', 'EIO'],
  ['No space left on device', 'ENOSPC'],
  ['Disk quota exceeded', 'EDQUOT'],
] as const

/** Returns the system error code (`ENOENT`, `ECONNREFUSED`) of a thrown value, if it has one. */
export function errorCode(thrown: unknown): string | undefined {
  if (!(thrown instanceof Error)) return undefined
  const { code } = thrown as NodeJS.ErrnoException
  if (code === '') return codesOfRemoval.find(([text]) => thrown.message.includes(`Unknown error: ${text}`))?.[1]
  return typeof code === 'string' ? code : undefined
}

/** Returns undefined if `work` throws, for a caller to which the reason does not matter. */
export function unlessThrows<Result>(work: () => Result): Result | undefined {
  try {
    return work()
  } catch {
    return undefined
  }
}
