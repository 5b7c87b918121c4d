import type { AliasSource, CheckRunner } from '../../checks/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { AbortSignalLike } from '../../lib/async/light-signal.js'
import { pollUntil } from '../../lib/async/poll-until.js'
import { sameName } from '../../lib/text/same-name.js'
import { isGeneratedId } from '../../model/catalog/generated-ids.js'
import type { CheckStatus } from '../../model/catalog/health.js'
import { isAdvisory, type HealthReads, type LocalCheck, type RecoveryWaits, type UnreadyCheck } from '../api.js'
import type { PublishedStatus } from '../health-state.js'
import type { LocalState } from '../local-state.js'
import type { Marker } from '../reconcile/api-records.js'
import { maintenanceCheckId } from './maintenance.js'

const pollMs = 100
const repeatMs = 1000

interface RecoveryDeps {
  readonly local: LocalState
  readonly health: HealthReads
  readonly runner: CheckRunner
  readonly aliases: Pick<AliasSource, 'statusOf'>
  readonly self: { readonly name: string; readonly id: string }
  readonly markerOf: (checkId: string) => Marker | undefined
  readonly publishedStatus: PublishedStatus
  readonly onlyPassing: () => boolean
  readonly clock: Clock
}

/** Waits for an instance, or for all instances of the node, to be ready for traffic after maintenance. */
export class Recovery implements RecoveryWaits {
  readonly #deps: RecoveryDeps

  constructor(deps: RecoveryDeps) {
    this.#deps = deps
  }

  async untilPassing(serviceId: string | undefined, ms: number, signal: AbortSignalLike) {
    const { runner, clock } = this.#deps
    const since = clock.monotonic()
    let unready: readonly UnreadyCheck[] = []
    let repeatAt = since
    await pollUntil(clock, { limit: ms, poll: pollMs }, () => {
      unready = this.#checksOf(serviceId).flatMap(check => this.#whyUnready(check, serviceId, since) ?? [])
      if (unready.length === 0 || signal.aborted) return true
      if (clock.monotonic() < repeatAt) return false
      repeatAt = clock.monotonic() + repeatMs
      const ids = new Set(unready.map(({ check }) => check.id))
      runner.rerun(id => ids.has(id), 0)
      return false
    })
    return unready
  }

  untilServed(serviceId: string | undefined, ms: number, signal: AbortSignalLike): Promise<boolean> {
    const { local, health, publishedStatus, clock } = this.#deps
    const mirrorsOtherDrain = (id: string): boolean =>
      serviceId === undefined
      && this.#sourcesOf(health.checksOfService(id)).some(check => check.id === maintenanceCheckId(check.serviceId))
    const isServed = (id: string): boolean => {
      const service = local.services().get(id)
      return service !== undefined && this.#isHealthy(publishedStatus(service.definition))
    }
    const areServed = (): boolean =>
      this.#isHealthy(publishedStatus(undefined))
      && this.#serviceIds(serviceId).every(id => isServed(id) || mirrorsOtherDrain(id))
    return pollUntil(clock, { limit: ms, poll: pollMs }, () => areServed() || signal.aborted)
  }

  /** A service with a maintenance mode of its own stays in it when the node returns. */
  #serviceIds(serviceId: string | undefined): readonly string[] {
    const { local } = this.#deps
    if (serviceId !== undefined) return [serviceId]
    return [...local.services().keys()].filter(id => !local.checks().has(maintenanceCheckId(id)))
  }

  #checksOf(serviceId: string | undefined): readonly LocalCheck[] {
    const { local } = this.#deps
    return ['', ...this.#serviceIds(serviceId)]
      .flatMap(id => local.checksOfService(id))
      .filter(check => check.id !== maintenanceCheckId(serviceId) && !isAdvisory(check))
  }

  #whyUnready(check: LocalCheck, serviceId: string | undefined, since: number): UnreadyCheck | undefined {
    const { runner } = this.#deps
    const markerId = maintenanceCheckId(serviceId)
    const mayWarn = this.#mayHaveWarnedBefore(check, markerId)
    const isReady = (status: CheckStatus): boolean => this.#isHealthy(status) && (status === 'passing' || mayWarn)
    if (this.#mirroredBy(check) !== undefined) {
      // An alias mirrors the drain too. When the whole node returns, the checks of its target are tested anyway.
      const sources = serviceId === undefined ? [] : this.#sourcesOf([check])
      return sources.every(({ id, status }) => id === markerId || isReady(status))
        ? undefined
        : { check, reason: 'status' }
    }
    if (!isReady(check.status)) return { check, reason: 'status' }
    const kind = check.definition?.kind
    // The restart of one application does not affect the checks of its node.
    const needsRun =
      kind !== undefined && kind.type !== 'container' && (serviceId ?? check.serviceId) === check.serviceId
    if (!needsRun) return undefined
    const { latestAt, failingSince, warningSince } = runner.runsOf(check.id)
    if (latestAt === undefined || latestAt < since) return { check, reason: 'no-result' }
    const hasFailed = failingSince !== undefined || (warningSince !== undefined && !isReady('warning'))
    return hasFailed ? { check, reason: 'latest-run' } : undefined
  }

  /** An instance that warms up has a warning too, so only an old one is accepted. If that is unknown, any one is. */
  #mayHaveWarnedBefore({ id, serviceId }: LocalCheck, markerId: string): boolean {
    const { local, markerOf } = this.#deps
    const mayBeRenamedFrom = (oldId: string): boolean =>
      !local.checks().has(oldId) && isGeneratedId(oldId, serviceId) && isGeneratedId(id, serviceId)
    return markerOf(markerId)?.warnings?.some(oldId => oldId === id || mayBeRenamedFrom(oldId)) ?? true
  }

  /** Returns the checks that an alias of this node mirrors. Undefined for any other check, and without a target. */
  #mirroredBy({ id, definition }: LocalCheck): readonly LocalCheck[] | undefined {
    const { aliases, health, self } = this.#deps
    const kind = definition?.kind
    if (kind?.type !== 'alias' || !['', self.name, self.id].some(node => sameName(node, kind.node))) return undefined
    if (!Array.isArray(aliases.statusOf(kind, id))) return undefined
    return [...(kind.service === '' ? [] : health.checksOfService(kind.service)), ...health.checksOfService('')]
  }

  /** Returns the checks whose status the given ones have in the end. Aliases of this node can mirror each other. */
  #sourcesOf(checks: readonly LocalCheck[]): readonly LocalCheck[] {
    const reached = new Map(checks.map(check => [check.id, check]))
    const sources: LocalCheck[] = []
    for (const check of reached.values()) {
      const mirrored = this.#mirroredBy(check)
      if (mirrored === undefined) sources.push(check)
      for (const other of mirrored ?? []) if (!reached.has(other.id)) reached.set(other.id, other)
    }
    return sources
  }

  #isHealthy(status: CheckStatus): boolean {
    return status === 'passing' || (status === 'warning' && !this.#deps.onlyPassing())
  }
}
