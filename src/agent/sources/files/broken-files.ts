import type { Clock } from '../../../lib/async/clock.js'
import type { Metrics } from '../../../lib/telemetry/index.js'
import type { ReloadReport } from '../../api.js'

/** Registers gauges for the number of config files with errors and the age of the oldest error. */
export function measureBrokenFiles(metrics: Metrics, clock: Clock, last: () => ReloadReport): void {
  const errors = () => last().diagnostics.filter(({ severity }) => severity === 'error')
  metrics.gauge(
    'reload.broken_files',
    'Configuration files that contain an error',
    () => new Set(errors().flatMap(({ at }) => at?.file ?? [])).size,
  )
  metrics.gauge('reload.oldest_error_seconds', 'Age of the oldest unresolved configuration error', () => {
    const now = clock.now()
    return Math.max(0, ...errors().map(({ since }) => (now - (since ?? now)) / 1000))
  })
}
