import { MusterError, errorMessage } from '../lib/errors.js'
import { isCloneError } from './clone-error.js'

/**
 * One cause that prevents an agent from taking part in its cluster. It appears in the readiness, which needs no token,
 * because such an agent cannot resolve one. It must therefore name no catalog data.
 */
export interface JoinFailure {
  readonly reason: string
  readonly hint: string | undefined
  /** Set if the cause is that a running agent has this one's node ID. */
  readonly isClone?: true
  /** For a failed join, the `ip:port` that was contacted. */
  readonly target?: string | undefined
}

/** @param subject what failed, such as a server's name; omit it if the error names that */
export const joinFailureOf = (error: unknown, subject?: string): JoinFailure => ({
  reason: subject === undefined ? errorMessage(error) : `${subject}: ${errorMessage(error)}`,
  hint: error instanceof MusterError ? error.hint : undefined,
  ...(isCloneError(error) && { isClone: true }),
})

/** A hint may come from the other agent, which sends no code for this cause. So the name of the setting decides. */
export const concernsEncryption = ({ hint }: JoinFailure): boolean => hint?.includes('"encrypt"') === true

/** More would bury the cause, for example among the addresses from auto-join. */
const maxListed = 6

const joinDistinct = (texts: readonly string[]): string => [...new Set(texts)].slice(0, maxListed).join('; ')

/** Joins the distinct reasons and hints. Each result is '' if there are none. */
export const summarizeFailures = (
  failures: readonly JoinFailure[],
): { readonly reason: string; readonly hint: string } => ({
  reason: joinDistinct(failures.map(({ reason }) => reason)),
  hint: joinDistinct(failures.flatMap(({ hint }) => hint ?? [])),
})
