import type { Settings } from '../../config/index.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { Problem } from '../../lib/problem.js'
import type { Metrics } from '../../lib/telemetry/index.js'
import type { Caller } from '../../model/acl/access.js'
import { MirrorFailures } from './mirror-problems.js'
import { MirrorExclusions } from './exclusions.js'
import { MirrorExport } from './export.js'
import { startMirroring } from './inbound.js'
import { MirrorProtection, type MirrorProtectionDeps } from './protection.js'
import { ConsulCache } from '../cache/consul-cache.js'
import { consulApiOf } from './consul-api.js'
import { untilClosed } from '../../lib/async/until-closed.js'

interface MirrorTaskDeps extends MirrorProtectionDeps {
  /** The agent's list of problems. A source returns the current problems that the caller may see. */
  readonly problems: { add(...sources: readonly ((caller: Caller) => readonly Problem[])[]): void }
  readonly metrics: Metrics
}

/** The leader task that mirrors Consul and exports to it. It starts again when its settings change. */
export class MirrorTask {
  readonly #deps: MirrorTaskDeps
  readonly #protection: MirrorProtection
  readonly #failures: MirrorFailures
  readonly #exclusions: MirrorExclusions
  readonly #export: MirrorExport
  #settings: Settings
  /** NaN unless this server runs the mirror. */
  #lagSeconds = (): number => NaN
  #running: readonly { close(): void }[] | undefined

  constructor(deps: MirrorTaskDeps) {
    this.#deps = deps
    this.#settings = deps.settings
    this.#protection = new MirrorProtection(deps)
    this.#failures = new MirrorFailures(deps.settings.mirror.address)
    this.#exclusions = new MirrorExclusions(deps)
    this.#export = new MirrorExport({ ...deps, anyone: () => this.#protection.anonymousPermissions() })
    deps.metrics.gauge(
      'mirror.lag_seconds',
      'Age of the oldest change in Consul that the leader may have yet to mirror; 0 if there is none',
      () => this.#lagSeconds(),
    )
    deps.problems.add(
      () => [
        ...this.#protection.problems(),
        ...this.#failures.problems(this.#lagSeconds()),
        ...this.#exclusions.problems(),
      ],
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
    const { catalog, clock, log } = this.#deps
    const settings = this.#settings
    const { mirror } = settings
    const cache = new ConsulCache({
      consul: () => consulApiOf(mirror),
      clusterId: () => catalog.clusterId.get(),
      clock,
    })
    this.#lagSeconds = () => (mirror.address === '' ? NaN : cache.lagSeconds)
    const inbound = startMirroring({
      settings,
      catalog,
      clock,
      log,
      cache,
      protection: this.#protection,
      failures: this.#failures,
      beforeCopying: () => this.#exclusions.resume(mirror),
      onStarted: lags => {
        this.#lagSeconds = () => Math.max(cache.lagSeconds, ...lags.map(({ seconds }) => seconds))
      },
      onOwnCopies: count => {
        this.#export.copiesInConsul = count
      },
    })
    this.#running =
      mirror.address === ''
        ? [inbound]
        : [
            inbound,
            this.#exclusions.start(mirror),
            this.#export.start(mirror, cache),
            untilClosed(closed => cache.run(closed)),
          ]
  }

  #stop(): void {
    for (const task of this.#running ?? []) task.close()
    this.#running = undefined
    this.#lagSeconds = () => NaN
  }
}
