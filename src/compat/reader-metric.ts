import type { Settings } from '../config/settings.js'
import type { Metrics } from '../lib/telemetry/types.js'

/** Release 690de368 reported its reader processes when `performance.readers` was set. There are none, so this is 0. */
export function registerReaderMetric(metrics: Metrics, { readers }: Settings): void {
  if (readers > 0) metrics.gauge('readers.serving', 'Deprecated; always 0')
}
