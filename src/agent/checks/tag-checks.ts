import type { CheckReports, CheckRunner } from '../../checks/index.js'
import { followService } from '../../checks/schema/index.js'
import type { CheckDefinition, ServiceDefinition } from '../../config/index.js'
import { deferred } from '../../lib/async/deferred.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { serviceGroup, type ObservedCheck } from '../../model/observed-check.js'
import { asFailing, noRuns } from '../../model/run-record.js'
import type { LocalState } from '../local-state.js'
import type { PersistedStatus } from '../persistence/persisted-format.js'
import { fileKind } from '../sources/files/kind.js'
import { isFromEarlierBoot } from './initial-states.js'
import { isInMaintenance } from './maintenance.js'
import { summarizeOutput } from './status-log.js'

export type CreateRunner = (report: CheckReports['report'], onRun: (checkId: string) => void) => CheckRunner

interface TagChecksDependencies {
  readonly local: LocalState
  readonly createRunner: CreateRunner
  /** Called after each run of a check of this service. */
  readonly onRun: (serviceId: string) => void
  readonly nodeAddress: string
  readonly log: Logger
  readonly bootId?: string | undefined
}

/** IDs and tags may contain any character, so only JSON keeps the pair unambiguous. */
const checkIdOf = (serviceId: string, tag: string): string => JSON.stringify([serviceId, tag])
const partsOf = (checkId: string) => JSON.parse(checkId) as readonly [serviceId: string, tag: string]

const checksOf = (service: ServiceDefinition, nodeAddress: string): readonly CheckDefinition[] =>
  (service.tagChecks ?? []).map(({ tag, check }) => ({
    ...followService(check, service, nodeAddress),
    id: checkIdOf(service.id, tag),
  }))

/**
 * Runs the `tags_from_checks` of all local services. These checks have a runner of their own and are not synced, so no
 * client can count them towards health. Their tags survive only an announced restart: after any other stop, another
 * instance may have taken over the role that a tag denotes.
 */
export class TagChecks {
  readonly #deps: TagChecksDependencies
  /** The runner's check IDs, by service ID. */
  readonly #running = new Map<string, readonly string[]>()
  readonly #subscription: { close(): void }
  #runner: CheckRunner | undefined
  /** The checks that {@link start} waits for. */
  readonly #pending = new Set<string>()
  readonly #reported = deferred()

  constructor(deps: TagChecksDependencies) {
    this.#deps = deps
    this.#subscription = deps.local.subscribe(({ kind, id }) => {
      if (kind === 'service') this.#update(id)
    })
  }

  /**
   * Restores the tags that {@link passing} returned before a restart, unless they have expired or the machine has
   * rebooted. Resolves when each other check of the current services has a result.
   */
  start(persisted: ReadonlyMap<string, PersistedStatus>, now: number): Promise<void> {
    for (const id of [...this.#running.values()].flat()) {
      const state = persisted.get(id)
      if (state === undefined || (state.expires ?? 0) <= now || isFromEarlierBoot(state, this.#deps.bootId))
        this.#pending.add(id)
      else this.#report(id, state.status, state.output)
    }
    return this.#pending.size === 0 ? Promise.resolve() : this.#reported.promise
  }

  /** The passing checks by ID, as states to persist until `expires`. */
  passing(expires: number): ReadonlyMap<string, PersistedStatus> {
    const { bootId } = this.#deps
    const states = new Map<string, PersistedStatus>()
    for (const serviceId of this.#running.keys())
      for (const [tag, { status, output }] of this.#deps.local.services().get(serviceId)?.tagStatuses ?? [])
        if (status === 'passing')
          states.set(checkIdOf(serviceId, tag), {
            status,
            output,
            reported: true,
            expires,
            ...(bootId !== undefined && { bootId }),
          })
    return states
  }

  /** Returns the checks of a service, if a file declares it. */
  observe(serviceId: string): readonly ObservedCheck[] {
    const { local } = this.#deps
    const service = this.#running.has(serviceId) ? local.services().get(serviceId) : undefined
    if (service?.origin.source !== fileKind) return []
    return (service.definition.tagChecks ?? []).map(({ tag }): ObservedCheck => {
      const id = checkIdOf(serviceId, tag)
      const runs = this.#runner?.runsOf(id) ?? noRuns
      const status = service.tagStatuses.get(tag)?.status
      return {
        key: `tag ${id}`,
        group: serviceGroup(serviceId),
        kind: 'tag',
        id: tag,
        service: service.definition.name,
        runs: status === 'warning' ? asFailing(runs) : runs,
        isCritical: status !== 'passing',
        isInMaintenance: isInMaintenance(local, serviceId),
      }
    })
  }

  /** Runs the checks of the services in files again. */
  rerun(): void {
    const services = this.#deps.local.services()
    const inFiles = [...this.#running].filter(([serviceId]) => services.get(serviceId)?.origin.source === fileKind)
    const selected = new Set(inFiles.flatMap(([, ids]) => ids))
    this.#runner?.rerun(id => selected.has(id))
  }

  async close(): Promise<void> {
    this.#subscription.close()
    this.#reported.resolve()
    await this.#runner?.close()
  }

  #update(serviceId: string): void {
    const service = this.#deps.local.registered(serviceId)
    const checks = service === undefined ? [] : checksOf(service, this.#deps.nodeAddress)
    if (checks.length === 0 && !this.#running.has(serviceId)) return
    const runner = (this.#runner ??= this.#deps.createRunner(this.#report, this.#onRun))
    const ids = checks.map(({ id }) => id)
    for (const id of this.#running.get(serviceId) ?? []) {
      if (ids.includes(id)) continue
      runner.stop(id)
      this.#stopWaitingFor(id)
    }
    for (const check of checks) runner.start(check)
    if (ids.length === 0) this.#running.delete(serviceId)
    else this.#running.set(serviceId, ids)
  }

  #stopWaitingFor(id: string): void {
    if (this.#pending.delete(id) && this.#pending.size === 0) this.#reported.resolve()
  }

  readonly #onRun = (id: string): void => {
    const [service] = partsOf(id)
    this.#deps.onRun(service)
  }

  readonly #report: CheckReports['report'] = (id, status, output) => {
    this.#stopWaitingFor(id)
    const [service, tag] = partsOf(id)
    const { local } = this.#deps
    const cause = { reason: `the check of the tag ${JSON.stringify(tag)} is ${status}` }
    if (!local.because(cause, () => local.setTagStatus(service, tag, status, output))) return
    const message = status === 'passing' ? 'added a tag whose check passes' : 'removed a tag whose check does not pass'
    this.#deps.log.info(message, { service, tag, output: summarizeOutput(output) })
  }
}
