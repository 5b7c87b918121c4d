import type { Io } from './io.js'

/**
 * Explains an empty list on standard error.
 * @param absence what to print if ACLs are not the reason; false for nothing
 */
export function reportEmpty(io: Io, hidden: string | undefined, absence: string | false = false): void {
  if (hidden !== undefined) io.err(`Nothing is shown: ${hidden}\n`)
  else if (absence !== false) io.err(`${absence}\n`)
}
