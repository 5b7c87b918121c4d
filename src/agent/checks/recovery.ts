import type { CheckRunner } from '../../checks/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { AbortSignalLike } from '../../lib/async/light-signal.js'
import { pollUntil } from '../../lib/async/poll-until.js'
import type { CheckStatus } from '../../model/catalog/health.js'
import { isAdvisory, type LocalCheck, type RecoveryWaits, type UnreadyCheck } from '../api.js'
import type { PublishedStatus } from '../health-state.js'
import type { LocalState } from '../local-state.js'
import { maintenanceCheckId } from './maintenance.js'

const pollMs = 100
const repeatMs = 1000

interface RecoveryDeps {
  readonly local: LocalState
  readonly runner: CheckRunner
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
    const { local, publishedStatus, clock } = this.#deps
    const isServed = (id: string): boolean => {
      const service = local.services().get(id)
      return service !== undefined && this.#isHealthy(publishedStatus(service.definition))
    }
    const areServed = (): boolean =>
      this.#isHealthy(publishedStatus(undefined)) && this.#serviceIds(serviceId).every(isServed)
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
    const kind = check.definition?.kind
    // Such an alias reflects the maintenance itself. The checks of its target are tested anyway.
    if (kind?.type === 'alias' && kind.node === '' && (serviceId ?? kind.service) === kind.service) return undefined
    const { latestAt, failingSince } = this.#deps.runner.runsOf(check.id)
    if (!this.#isHealthy(check.status)) return { check, reason: 'status' }
    // The restart of one application does not affect the checks of its node.
    const needsRun =
      kind !== undefined && kind.type !== 'container' && (serviceId ?? check.serviceId) === check.serviceId
    if (!needsRun) return undefined
    if (latestAt < since) return { check, reason: 'no-result' }
    return failingSince === undefined ? undefined : { check, reason: 'latest-run' }
  }

  #isHealthy(status: CheckStatus): boolean {
    return status === 'passing' || (status === 'warning' && !this.#deps.onlyPassing())
  }
}
