import { hours, seconds, type Duration } from '../../../src/lib/time/duration.js'
import type { Settings } from '../../../src/config/index.js'

/** Overrides of the default settings. */
export type DnsChanges = Omit<Partial<Settings>, 'dns'> & { readonly dns?: Partial<Settings['dns']> }

/** Returns the settings that DNS reads. Defaults: port 0 on 127.0.0.1, domain `consul`, datacenter `dc1`. */
export function dnsSettings(changes: DnsChanges = {}): Settings {
  const zero = seconds(0)
  const settings: Pick<
    Settings,
    | 'nodeName'
    | 'locality'
    | 'datacenter'
    | 'domain'
    | 'altDomain'
    | 'addresses'
    | 'ports'
    | 'recursors'
    | 'translateWanAddrs'
    | 'consulVersion'
    | 'dns'
  > = {
    nodeName: 'self',
    locality: { region: '', zone: '' },
    datacenter: 'dc1',
    domain: 'consul',
    altDomain: '',
    recursors: [],
    translateWanAddrs: false,
    consulVersion: '1.10',
    addresses: { dns: ['127.0.0.1'], http: [], https: [] },
    ports: { dns: 0, http: -1, https: -1, server: -1, serfLan: -1, serfWan: -1, grpc: -1 },
    dns: {
      allowStale: true,
      maxStale: hours(87_600),
      nodeTtl: zero,
      serviceTtl: {},
      prefer: {},
      preferMinInstances: {},
      serveCritical: {},
      weighted: {},
      onlyPassing: false,
      enableTruncate: undefined,
      udpAnswerLimit: 3,
      udpAnswerSize: 4096,
      aRecordLimit: 0,
      disableCompression: false,
      // Long enough for a busy machine. Tests of unresponsive recursors override it.
      recursorTimeout: seconds(60),
      recursorStrategy: 'sequential',
      enableAdditionalNodeMetaTxt: true,
      soa: { refresh: 3600, retry: 600, expire: 86_400, minTtl: undefined },
    },
  }
  const { dns, ...rest } = changes
  return { ...settings, ...rest, dns: { ...settings.dns, ...dns } } as Settings
}

/** Converts TTLs in seconds to a `service_ttl` setting. */
export const ttls = (given: Readonly<Record<string, number>>): Readonly<Record<string, Duration>> =>
  Object.fromEntries(Object.entries(given).map(([name, count]) => [name, seconds(count)]))
