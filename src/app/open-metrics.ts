import os from 'node:os'
import type { Clock } from '../lib/async/clock.js'
import { parseHostPort } from '../lib/net/host-port.js'
import { statsdPort, type Settings } from '../config/index.js'
import {
  createMetrics,
  DeduplicatingLog,
  StatsdSink,
  type Logger,
  type Metrics,
  type StatsdTarget,
} from '../lib/telemetry/index.js'
import type { Closers } from './startup/closers.js'

interface MetricsDeps {
  readonly clock: Clock
  readonly log: Logger
  readonly closers: Closers
  readonly sharesProcess?: boolean
}

/** Creates the agent's metrics and sends them to the configured statsd and DogStatsD servers. */
export function openMetrics(settings: Settings, { clock, log, closers, sharesProcess = false }: MetricsDeps): Metrics {
  const { telemetry } = settings
  const hostname = telemetry.disableHostname ? '' : os.hostname()
  const dedupLog = new DeduplicatingLog(log, clock)
  const sinks = targets(telemetry, hostname).map(
    target =>
      new StatsdSink(target, ({ message }) => {
        dedupLog.log('warn', 'failed to send metrics', message, {
          to: target.host,
          port: target.port,
          error: message,
        })
      }),
  )
  const metrics = createMetrics({
    prefix: telemetry.metricsPrefix,
    clock,
    withoutProcess: sharesProcess,
    ...(hostname !== '' && { hostname }),
    onInterval: samples => {
      for (const sink of sinks) sink.send(samples)
    },
  })
  closers.add('metrics', () => {
    metrics.close()
    for (const sink of sinks) sink.close()
  })
  return metrics
}

function targets(
  { statsdAddress, dogstatsdAddr, dogstatsdTags: tags }: Settings['telemetry'],
  hostname: string,
): readonly StatsdTarget[] {
  const statsd = parseHostPort(statsdAddress, statsdPort)
  const dogstatsd = parseHostPort(dogstatsdAddr, statsdPort)
  return [
    ...(statsd === undefined ? [] : [{ ...statsd, dialect: 'statsd' as const, tags: [], hostname }]),
    ...(dogstatsd === undefined ? [] : [{ ...dogstatsd, dialect: 'dogstatsd' as const, tags, hostname }]),
  ]
}
