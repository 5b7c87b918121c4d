import type { Agent, Persistence } from '../../agent/index.js'
import type { DeploymentReport } from '../../fleet/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { ObservedCheck } from '../../model/observed-check.js'
import type { DeclaredWatches } from '../declared-watches.js'
import type { ExternalChecks } from '../external-nodes/external-checks.js'
import { findingsOf } from './findings.js'
import { firstChangeAfter } from './first-change.js'
import { Suspects } from './suspects.js'

/** A file that changed longer than this before `REVISION` is no part of that deployment. In milliseconds. */
const maxCopyMs = 300_000

export interface VerificationDeps {
  readonly agent: Pick<Agent, 'observeChecks' | 'rerunChecks' | 'declared' | 'configPaths' | 'revisionFiles'>
  readonly watches: Pick<DeclaredWatches, 'observe' | 'retry'>
  readonly externalChecks: Pick<ExternalChecks, 'observe' | 'rerun' | 'isLeader'> | undefined
  readonly persistence: Pick<Persistence, 'suspects' | 'restore'>
  readonly clock: Clock
}

export interface VerificationResult
  extends Required<Pick<DeploymentReport, 'own'>>, Pick<DeploymentReport, 'external'> {
  /** Whether a suspect check has succeeded since the last result. */
  readonly hasCleared: boolean
}

/** Collects the evidence about each revision: it runs the checks again, and tracks which of them are suspect. */
export class Verification {
  readonly #deps: VerificationDeps
  readonly #suspects: Suspects
  /** Whether the previous process was of a release that did not track its checks. */
  #isUpgrade: boolean
  /** Times are monotonic. */
  #arrivedAt: number
  /** The deployment that is not applied yet. */
  #deployment: { readonly startedAt: number; isBlamed: boolean } | undefined
  #hasCleared = false
  /** Also set if the previous process has stopped before its suspects had run. */
  #isRerunDue: boolean

  constructor(deps: VerificationDeps) {
    const { agent, persistence, clock } = deps
    this.#deps = deps
    this.#suspects = new Suspects(persistence.suspects)
    this.#isUpgrade = this.#suspects.isEmpty && persistence.restore().statuses.size > 0
    this.#arrivedAt = clock.monotonic()
    this.#isRerunDue = this.#suspects.hasAny && agent.revisionFiles.length > 0
  }

  /** Call it when a new revision has been loaded. */
  revisionArrived(): void {
    const now = this.#deps.clock.monotonic()
    this.#isUpgrade = false
    this.#observe()
    this.#deployment = { startedAt: this.#copyStart(now), isBlamed: false }
    this.#arrivedAt = now
    this.#isRerunDue = true
    this.#observe()
  }

  /**
   * Call it whenever the loaded files are applied. Only later results count for a new revision, since a template or a
   * removal can break a check too. Returns whether that has started now.
   */
  filesApplied(): boolean {
    const { agent, watches, externalChecks, clock } = this.#deps
    const checks = this.#isRerunDue ? this.#observe() : undefined
    if (checks === undefined) return false
    if (this.#deployment !== undefined) this.#suspects.blame(checks, this.#deployment.startedAt, clock.monotonic())
    this.#deployment = undefined
    this.#isRerunDue = false
    agent.rerunChecks()
    externalChecks?.rerun()
    watches.retry(key => this.#suspects.of(key) !== undefined)
    return true
  }

  /** Undefined while the checks do not run. */
  result(): VerificationResult | undefined {
    const checks = this.#observe()
    if (checks === undefined) return undefined
    const findings = (isExternal: boolean) =>
      findingsOf(
        checks.filter(({ node }) => (node !== undefined) === isExternal),
        key => this.#suspects.of(key),
      )
    const hasCleared = this.#hasCleared
    this.#hasCleared = false
    const external = this.#deps.externalChecks?.isLeader === true ? findings(true) : undefined
    return { own: findings(false), external, hasCleared }
  }

  #observe(): readonly ObservedCheck[] | undefined {
    const { agent, watches, externalChecks, clock } = this.#deps
    const ofAgent = agent.observeChecks()
    const ofWatches = watches.observe()
    if (ofAgent === undefined || ofWatches === undefined) return undefined
    const checks = [...ofAgent, ...ofWatches, ...(externalChecks?.observe(agent.declared) ?? [])]
    const now = clock.monotonic()
    if (this.#suspects.observe(checks, now, this.#isUpgrade)) this.#hasCleared = true
    this.#isUpgrade = false
    // The revision may never be applied, and the next one must not pass because of that.
    if (this.#deployment?.isBlamed === false) {
      this.#suspects.blame(checks, this.#deployment.startedAt, now)
      this.#deployment.isBlamed = true
    }
    return checks
  }

  /** A deployment writes `REVISION` last, so a script that it has broken may have failed already. */
  #copyStart(now: number): number {
    const { agent, clock } = this.#deps
    const earliest = Math.max(this.#arrivedAt, now - maxCopyMs)
    if (!this.#suspects.hasFailureAfter(earliest)) return now
    // eslint-disable-next-line no-restricted-syntax -- The times of files are those of the wall clock.
    const toUnix = clock.now() - now
    return Math.min(now, firstChangeAfter(agent.configPaths, earliest + toUnix) - toUnix)
  }
}
