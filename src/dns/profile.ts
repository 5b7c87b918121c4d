import { byService } from '../model/catalog/by-service.js'
import type { QueryClient } from '../catalog/index.js'
import type { Settings } from '../config/index.js'
import type { ServeCritical } from '../model/catalog/serve-critical.js'
import type { TruncationSettings } from './wire/truncate.js'
import type { Zones } from './names.js'
import { consulVersions, type ConsulVersion } from '../consul-version.js'

/**
 * The settings that answers depend on, preprocessed: TTLs in whole seconds and service TTLs sorted. Rebuilt when the
 * settings change.
 */
export interface Profile extends Zones, TruncationSettings {
  readonly datacenter: string
  readonly nodeTtl: number
  /** Returns the TTL for a lowercase service name. */
  readonly serviceTtl: (service: string) => number
  readonly prefer: (service: string) => Settings['dns']['prefer'][string]
  readonly preferMinInstances: (service: string) => number
  readonly serveCritical: (service: string) => ServeCritical
  /** The unhealthy instances that `serveCritical` needs from a prepared query of any service. */
  readonly criticalRequest: Pick<QueryClient, 'withCritical' | 'withAllCritical'>
  readonly isWeighted: (service: string) => boolean
  readonly nodeName: string
  readonly locality: Settings['locality']
  readonly onlyPassing: boolean
  /** How old data may be, in ms; negative if a leader must confirm every answer. */
  readonly maxStale: number
  readonly aRecordLimit: number
  readonly additionalNodeMeta: boolean
  readonly translateWanAddresses: boolean
  readonly unknownAddress: ConsulVersion['unknownAddress']
  /** Returns the domain of the names in an answer to a question in `zone`. */
  readonly answerDomain: (zone: string) => string
  readonly soa: Settings['dns']['soa']
}

/** Of two keys that differ only in case, the lowercase one applies, as it does in Consul. */
function withLowercaseKeys<Value>(map: Readonly<Record<string, Value>>): Record<string, Value> {
  const entries = new Map(Object.entries(map))
  return Object.fromEntries(
    [...entries].map(([key, value]) => [key.toLowerCase(), entries.get(key.toLowerCase()) ?? value]),
  )
}

export function profileOf(settings: Settings): Profile {
  const { dns } = settings
  const serviceTtl = byService<number>(withLowercaseKeys(dns.serviceTtl), 0)
  const { unknownAddress, usesQueriedDomain } = consulVersions[settings.consulVersion]
  return {
    domain: settings.domain,
    altDomain: settings.altDomain,
    datacenter: settings.datacenter,
    nodeTtl: wholeSeconds(dns.nodeTtl),
    serviceTtl: service => wholeSeconds(serviceTtl(service)),
    prefer: byService(dns.prefer, 'off'),
    preferMinInstances: byService(dns.preferMinInstances, 1),
    serveCritical: byService<ServeCritical>(dns.serveCritical, false),
    criticalRequest: {
      ...(Object.values(dns.serveCritical).some(value => value !== false) && { withCritical: true }),
      ...(Object.values(dns.serveCritical).some(value => typeof value === 'string') && { withAllCritical: true }),
    },
    isWeighted: byService(dns.weighted, false),
    nodeName: settings.nodeName,
    locality: settings.locality,
    onlyPassing: dns.onlyPassing,
    maxStale: dns.allowStale ? dns.maxStale : -1,
    aRecordLimit: Math.max(0, dns.aRecordLimit),
    additionalNodeMeta: dns.enableAdditionalNodeMetaTxt,
    translateWanAddresses: settings.translateWanAddrs,
    unknownAddress,
    answerDomain: zone => (usesQueriedDomain ? zone : settings.domain),
    soa: dns.soa,
    udpAnswerLimit: dns.udpAnswerLimit,
    udpAnswerSize: dns.udpAnswerSize,
    enableTruncate: dns.enableTruncate,
    disableCompression: dns.disableCompression,
    recursionAvailable: settings.recursors.length > 0,
  }
}

/** Converts milliseconds to a record TTL in whole seconds, rounding down. */
export const wholeSeconds = (milliseconds: number): number =>
  Math.min(0x7fffffff, Math.max(0, Math.floor(milliseconds / 1000)))

/** Whether a datacenter is the local one, which '' also denotes. */
export const isLocalDatacenter = (profile: Profile, datacenter: string): boolean =>
  datacenter === '' || datacenter.toLowerCase() === profile.datacenter.toLowerCase()
