import { parseHostPort } from '../../lib/net/host-port.js'
import { quote } from '../read/key-diagnostic.js'
import type { SettingsReader } from './settings-reader.js'

/** Default port of StatsD and DogStatsD servers. */
export const statsdPort = 8125

export function resolveTelemetry(reader: SettingsReader) {
  const address = (key: string): string => {
    const written = reader.text(key)
    if (written === '' || parseHostPort(written, statsdPort) !== undefined) return written
    if (written.startsWith('unix')) {
      reader.report(key, {
        severity: 'warning',
        code: 'no-effect',
        message: `${quote(key)} has no effect: Node.js cannot send datagrams to a Unix socket`,
        hint: 'use the UDP port of the same server, e.g. "127.0.0.1:8125"',
      })
      return ''
    }
    reader.report(key, {
      code: 'bad-address',
      message: `a StatsD address must be host:port, found ${quote(written)}`,
      hint: 'e.g. "127.0.0.1:8125"',
    })
    return ''
  }
  const metricsPrefix = reader.text('telemetry.metrics_prefix')
  if (/^\d/.test(metricsPrefix)) {
    reader.report('telemetry.metrics_prefix', {
      code: 'bad-value',
      message: `a metric name cannot start with a digit, found the prefix ${quote(metricsPrefix)}`,
      hint: 'start "metrics_prefix" with a letter',
    })
  }
  return {
    metricsPrefix,
    disableHostname: reader.flag('telemetry.disable_hostname'),
    /** `host:port` of the metrics sink; '' for none. */
    statsdAddress: address('telemetry.statsd_address'),
    dogstatsdAddr: address('telemetry.dogstatsd_addr'),
    dogstatsdTags: reader.list('telemetry.dogstatsd_tags'),
  }
}
