import type { WrittenCheck } from '../../generated/types.js'
import type { CheckKeys } from './key.js'
import type { Decoder } from '../../lib/json/decoders.js'

/** Collects diagnostics for a check in a file. `path` is relative to the check. */
export interface CheckDiagnostics {
  error(path: readonly (string | number)[], code: string, message: string, hint?: string): void
  warning(path: readonly (string | number)[], code: string, message: string, hint?: string): void
}

/** Whether a check sets a key. An empty string or list counts as unset. */
export type IsKeySet = (key: keyof WrittenCheck) => boolean

/** Timing of a polled check, in milliseconds. */
export interface PollTiming {
  /** At least 1000. */
  readonly interval: number
  /** Above 0. */
  readonly timeout: number
}

export interface Tls {
  /** '' uses the host name from the address. */
  readonly tlsServerName: string
  readonly tlsSkipVerify: boolean
}

/** Describes a check kind, apart from how it runs. All kinds are listed in `all.ts`. */
export interface CheckKind {
  /** The `Type` field in API responses. */
  readonly name: string
  /** Setting any of these keys selects this kind. Messages refer to the kind by them. */
  readonly targets: readonly (keyof WrittenCheck)[]
  /** An example for the reference documentation, in file syntax and without a name. */
  readonly example: WrittenCheck
  /** The keys specific to this kind. Shared keys are in `common-keys.ts`. */
  readonly keys: CheckKeys
  /** Whether it runs at an interval instead of receiving updates. */
  readonly polled: boolean
  /** Whether it runs a user-specified executable, which the agent must allow. */
  readonly startsProgram?: boolean
  /** Another kind whose targets it also requires. Error messages name that kind instead. */
  readonly variantOf?: string
  /** An additional condition for selecting this kind, where a target key alone is ambiguous. */
  readonly isSelected?: (isKeySet: IsKeySet) => boolean
  /** Validates the kind-specific keys of a check in a file that specifies only this kind. */
  readonly validate?: (written: WrittenCheck, diagnostics: CheckDiagnostics) => void
  /** Reports a check that has no kind but sets a key of this one. Returns false if it sets none. */
  readonly validateIncomplete?: (written: WrittenCheck, diagnostics: CheckDiagnostics) => boolean
  /** Builds the options of a validated check, with defaults. */
  readonly options: (written: WrittenCheck) => { readonly type: string }
  /** Type checks for the options read from disk. Options that fail them come from another version. */
  readonly storedOptions: Readonly<Record<string, Decoder<unknown>>>
}

/** A check kind, typed by its options. */
export interface KindOf<Options extends { readonly type: string }> extends CheckKind {
  readonly name: Options['type']
  readonly polled: Options extends PollTiming ? true : false
  readonly options: (written: WrittenCheck) => Options
  readonly storedOptions: Readonly<Record<Exclude<keyof Options, 'type'>, Decoder<unknown>>>
}
