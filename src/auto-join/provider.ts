import { MusterError } from '../lib/errors.js'
import type { SecretValues } from '../lib/text/secret-values.js'

export interface AddressLookupContext {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly signal: AbortSignal
  /** Receives the credentials in use, which are then masked in the error of the lookup. */
  readonly secrets: Pick<SecretValues, 'add'>
}

/** Returns addresses as `host` or `host:port`. */
export type AddressLookup = (context: AddressLookupContext) => Promise<readonly string[]>

export interface AutoJoinProvider<Key extends string = string> {
  readonly name: string
  /** Any other key is an error. */
  readonly keys: readonly Key[]
  /**
   * Validates the values without any I/O. Empty values are left out.
   * @throws MusterError from {@link invalid}
   */
  prepare(values: Readonly<Partial<Record<Key, string>>>): AddressLookup
}

export const execHint = 'use "exec=PROGRAM ARGS" with a program that prints the addresses'

/** An error in an entry. It must not quote a value, which may be a misplaced secret. */
export const invalid = (message: string, hint?: string): MusterError =>
  new MusterError('AUTO_JOIN_INVALID', message, { hint })

/** The value of an environment variable. As in the clouds' own tools, an empty one counts as unset. */
export const valueOr = (value: string | undefined, fallback: string): string =>
  value === undefined || value === '' ? fallback : value

/** Rejects the credential types that these variables select: falling back to the machine's would change identity. */
export function rejectCredentials(env: AddressLookupContext['env'], variables: readonly string[]): void {
  const set = variables.find(name => env[name])
  if (set !== undefined) throw new Error(`the credentials that ${set} selects are not supported; ${execHint}`)
}
