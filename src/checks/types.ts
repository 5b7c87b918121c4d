import type { SecureContext } from 'node:tls'
import type { PolledName, PolledOptions } from './schema/index.js'
import type { Clock } from '../lib/async/clock.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import type { WebProxies } from '../lib/http/proxy-variables.js'
import type { Logger } from '../lib/telemetry/index.js'
import type { SecretMask } from '../lib/text/secret-values.js'
import type { CheckStatus } from '../model/catalog/health.js'

/** The result of one run. */
export interface CheckResult {
  readonly status: CheckStatus
  readonly output: string
}

/** TLS settings for checks, read again for each connection. */
export interface CheckTls {
  /** The trusted CAs and the client certificate, if any. */
  readonly context: () => SecureContext
  /** The CAs of `context`, in PEM. The same array until they change. */
  readonly trustedCas: () => readonly string[]
  /** The name to verify the certificate against if the check sets none. '' means the target's name. */
  readonly serverName: () => string
}

/** Context for one run. `signal` is aborted if the check is removed, or if its run is interrupted. */
export interface RunContext {
  readonly signal: AbortSignalLike
  readonly outputMaxSize: number
  readonly tls: CheckTls
  /** For HTTP checks. */
  readonly proxies?: WebProxies | undefined
  /** Must be masked before anything is shortened. */
  readonly secrets?: SecretMask | undefined
  /** Whether a container declares the check, so that lower limits apply. */
  readonly isContainerCheck?: boolean
}

/** A check type that polls its target. Each has a `runner.ts` and an entry in `runners.ts`. */
export interface PolledKind<Name extends PolledName> {
  readonly type: Name
  /** Never rejects because of the target: an unreachable target is a critical result. */
  run(options: Extract<PolledOptions, { type: Name }>, context: RunContext): Promise<CheckResult>
}

/** Receives check results. Implemented by the agent's local state. */
export interface CheckReports {
  /** Reports a result that passed the thresholds. Called for every run, even if nothing changed. */
  report(checkId: string, status: CheckStatus, output: string): void
  /** A service's check has been critical for longer than its deregister_critical_service_after. */
  reap(serviceId: string, checkId: string): void
}

/** A check on the target of an alias check. `id` is set for local checks so that an alias check can exclude itself. */
export interface AliasedCheck {
  readonly id?: string
  readonly name: string
  readonly status: CheckStatus
  readonly output: string
}

export interface AliasTarget {
  readonly service: string
  readonly node: string
}

/** The checks of a target. `unknown`: there is no data yet. `error`: why the target cannot be read. */
export type AliasState = readonly AliasedCheck[] | 'absent' | 'unknown' | { readonly error: string }

/** Provides the current state of alias targets. `onChange` fires after any change that could affect it. */
export interface AliasSource {
  statusOf(target: AliasTarget, checkId: string): AliasState
  onChange(run: () => void): { close(): void }
}

/**
 * A check's previous state. `ttlExpires` is in wall-clock milliseconds. `output` is the last output, quoted when the
 * TTL expires.
 */
export interface ResumedState {
  readonly status: CheckStatus
  readonly ttlExpires?: number
  readonly output?: string
  /** The status counts as established, so the first results must reach the thresholds to change it. */
  readonly isConfirmed?: boolean
  /** A polled check runs at once, whatever its declared initial status. */
  readonly isUrgent?: boolean
}

/** `random` returns a value in [0, 1) and is used to stagger first runs. */
export interface RunnerDependencies {
  readonly clock: Clock
  readonly random: () => number
  readonly reports: CheckReports
  readonly aliases: AliasSource
  readonly tls: CheckTls
  readonly proxies?: WebProxies | undefined
  /**
   * The number of slots for fast network checks. Slow network checks have twice as many. Checks that start a program
   * have this many fast slots and this many slow slots of their own.
   */
  readonly concurrency: number
  /** Runs a polled check once. By default, it contacts the check's target. */
  readonly runCheck?: (options: PolledOptions, context: RunContext) => Promise<CheckResult>
  /** Called after each run, also if it is not reported, and when a TTL expires. */
  readonly onRun?: ((checkId: string) => void) | undefined
  /** Called before a polled check records the first of a series of failures, or of warnings. */
  readonly beforeFailure?: (() => void) | undefined
  /** Whether a check only waits for its removal. Its script or its service's old port may be gone already. */
  readonly isLeaving?: (checkId: string) => boolean
  readonly log?: Logger
  /** Masked in every output. */
  readonly secrets?: SecretMask
}
