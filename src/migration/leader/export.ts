import { Exporter } from '../export/exporter.js'
import { exposedNames } from '../protection.js'
import type { ConsulCache } from '../cache/consul-cache.js'
import type { Catalog } from '../../catalog/index.js'
import type { Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger, type Metrics } from '../../lib/telemetry/index.js'
import type { AclAuthorizer, Caller } from '../../model/acl/access.js'
import { unrestrictedCaller } from '../../policy/index.js'
import { exportProblems, stoppedExportProblems } from './export-problems.js'
import { consulApiOf } from './consul-api.js'

interface MirrorExportDeps {
  readonly settings: Settings
  readonly catalog: Catalog
  readonly anyone: () => Promise<readonly AclAuthorizer[]>
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

/** Runs the export to Consul on the leader, and reports its state. */
export class MirrorExport {
  /** How many copies of this cluster the mirror has last seen in Consul. */
  copiesInConsul = 0
  readonly #deps: MirrorExportDeps
  #exporter: Exporter | undefined

  constructor(deps: MirrorExportDeps) {
    this.#deps = deps
    const { metrics } = deps
    metrics.gauge(
      'mirror.export_lag_seconds',
      'Age of the oldest change that the leader has yet to export to Consul; 0 if there is none',
      () => (this.#exporter?.lagMs ?? NaN) / 1000,
    )
    metrics.gauge(
      'mirror.exported_nodes',
      'Nodes that the leader exports to Consul',
      () => this.#exporter?.result?.nodes ?? NaN,
    )
  }

  start(settings: Settings['mirror'], cache: ConsulCache): { close(): void } {
    return untilClosed(async closed => {
      closed.addEventListener('abort', () => {
        this.#exporter = undefined
        this.copiesInConsul = 0
      })
      if (!settings.export) return
      const { catalog, anyone, clock, log } = this.#deps
      const exporter = (this.#exporter = new Exporter({
        catalog,
        cache,
        consul: () => consulApiOf(settings),
        anyone: settings.allowUnprotected ? () => Promise.resolve([unrestrictedCaller.authorizer]) : anyone,
        clock,
        log,
      }))
      const warnings = new DeduplicatingLog(log, clock)
      await exporter.run(closed, () => {
        this.#logProblems(exporter, warnings)
      })
    })
  }

  problems(caller: Caller): readonly Problem[] {
    const { address } = this.#deps.settings.mirror
    const exporter = this.#exporter
    if (exporter === undefined) return stoppedExportProblems(address, this.copiesInConsul)
    return exportProblems({ address, error: exporter.error, result: exporter.result, lagMs: exporter.lagMs }, caller)
  }

  /** The log also has the names and Consul's messages, which not every caller may see. */
  #logProblems({ result }: Exporter, warnings: DeduplicatingLog): void {
    const { rejections: [rejection] = [], withheld = [], exposed = [] } = result ?? {}
    for (const { code, cause, remedy } of this.problems(unrestrictedCaller))
      warnings.log('error', 'the export to Consul has a problem', code, {
        cause,
        remedy,
        ...(code === 'export-failing' && rejection),
        ...(code === 'export-unprotected' && { data: exposedNames([...withheld, ...exposed]) }),
      })
  }
}
