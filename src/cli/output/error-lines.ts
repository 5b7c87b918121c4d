import { MusterError, errorMessage } from '../../lib/errors.js'

/** Formats an error: one line with the attempted action and the message, then the hint, if any. */
export function errorLines(prefix: string, error: unknown): string {
  const hint = error instanceof MusterError && error.hint !== undefined ? `  ${error.hint}\n` : ''
  return `${prefix}: ${errorMessage(error)}\n${hint}`
}
