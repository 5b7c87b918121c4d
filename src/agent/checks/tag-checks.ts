import type { CheckReports, CheckRunner } from '../../checks/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { LocalState } from '../local-state.js'
import { shownOutput } from './status-log.js'

interface TagChecksDependencies {
  readonly local: LocalState
  readonly createRunner: (report: CheckReports['report']) => CheckRunner
  readonly log: Logger
}

/**
 * Runs the `tags_from_checks` of all local services. These checks have a runner of their own and are neither synced nor
 * persisted: no client can count them towards health, and a restart begins without their tags.
 */
export class TagChecks {
  readonly #deps: TagChecksDependencies
  /** The runner's check IDs, by service ID. */
  readonly #running = new Map<string, readonly string[]>()
  readonly #subscription: { close(): void }
  #runner: CheckRunner | undefined

  constructor(deps: TagChecksDependencies) {
    this.#deps = deps
    this.#subscription = deps.local.subscribe(({ kind, id }) => {
      if (kind === 'service') this.#update(id)
    })
  }

  async close(): Promise<void> {
    this.#subscription.close()
    await this.#runner?.close()
  }

  #update(serviceId: string): void {
    const declared = this.#deps.local.registered(serviceId)?.tagChecks ?? []
    if (declared.length === 0 && !this.#running.has(serviceId)) return
    const runner = (this.#runner ??= this.#deps.createRunner(this.#report))
    // IDs and tags may contain any character, so only JSON keeps the pair unambiguous.
    const checks = declared.map(({ tag, check }) => ({ ...check, id: JSON.stringify([serviceId, tag]) }))
    const ids = checks.map(({ id }) => id)
    for (const id of this.#running.get(serviceId) ?? []) if (!ids.includes(id)) runner.stop(id)
    for (const check of checks) runner.start(check)
    if (ids.length === 0) this.#running.delete(serviceId)
    else this.#running.set(serviceId, ids)
  }

  readonly #report: CheckReports['report'] = (id, status, output) => {
    const [service, tag] = JSON.parse(id) as readonly [string, string]
    if (!this.#deps.local.setTagStatus(service, tag, status, output)) return
    const message = status === 'passing' ? 'added a tag whose check passes' : 'removed a tag whose check does not pass'
    this.#deps.log.info(message, { service, tag, output: shownOutput(output) })
  }
}
