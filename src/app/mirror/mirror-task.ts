import type { Settings } from '../../config/index.js'
import { sameData } from '../../lib/data/plain-data.js'
import { MirrorFailures } from '../problems/mirror-problems.js'
import type { RoleDeps } from '../roles/role.js'
import { MirrorExclusions } from './exclusions.js'
import { MirrorExport } from './export.js'
import { startMirroring } from './inbound.js'
import { MirrorProtection, type MirrorProtectionDeps } from './protection.js'

type MirrorTaskDeps = MirrorProtectionDeps & Pick<RoleDeps, 'problems' | 'metrics'>

/** The leader task that mirrors Consul and exports to it. It starts again when its settings change. */
export class MirrorTask {
  readonly #deps: MirrorTaskDeps
  readonly #protection: MirrorProtection
  readonly #failures: MirrorFailures
  readonly #exclusions: MirrorExclusions
  readonly #export: MirrorExport
  #settings: Settings
  #running: readonly { close(): void }[] | undefined

  constructor(deps: MirrorTaskDeps) {
    this.#deps = deps
    this.#settings = deps.settings
    this.#protection = new MirrorProtection(deps)
    this.#failures = new MirrorFailures(deps.settings.mirror.address)
    this.#exclusions = new MirrorExclusions(deps)
    this.#export = new MirrorExport({ ...deps, anyone: () => this.#protection.anonymousPermissions() })
    deps.problems.add(
      () => [...this.#protection.problems(), ...this.#failures.problems(), ...this.#exclusions.problems()],
      caller => this.#export.problems(caller),
    )
  }

  readonly start = (): { close(): void } => {
    this.#start()
    return {
      close: () => {
        this.#stop()
      },
    }
  }

  update(settings: Settings): void {
    const previous = this.#settings.mirror
    this.#settings = settings
    if (sameData(previous, settings.mirror)) return
    this.#exclusions.withdraw(previous.kvExclude.filter(prefix => !settings.mirror.kvExclude.includes(prefix)))
    if (this.#running === undefined) return
    this.#stop()
    this.#start()
  }

  #start(): void {
    const settings = this.#settings
    const { mirror } = settings
    const inbound = startMirroring({
      ...this.#deps,
      settings,
      protection: this.#protection,
      failures: this.#failures,
      beforeCopying: () => this.#exclusions.resume(mirror),
      onOwnCopies: count => {
        this.#export.copiesInConsul = count
      },
    })
    this.#running =
      mirror.address === '' ? [inbound] : [inbound, this.#exclusions.start(mirror), this.#export.start(mirror)]
  }

  #stop(): void {
    for (const task of this.#running ?? []) task.close()
    this.#running = undefined
  }
}
