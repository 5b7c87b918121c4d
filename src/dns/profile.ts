import type { Settings } from '../config/index.js'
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
  readonly onlyPassing: boolean
  /** How old data may be, in ms; negative if a leader must confirm every answer. */
  readonly maxStale: number
  readonly aRecordLimit: number
  readonly additionalNodeMeta: boolean
  readonly translateWanAddresses: boolean
  readonly unknownAddress: ConsulVersion['unknownAddress']
  readonly soa: Settings['dns']['soa']
}

export function profileOf(settings: Settings): Profile {
  const { dns } = settings
  return {
    domain: settings.domain,
    altDomain: settings.altDomain,
    datacenter: settings.datacenter,
    nodeTtl: wholeSeconds(dns.nodeTtl),
    serviceTtl: serviceTtls(dns.serviceTtl),
    onlyPassing: dns.onlyPassing,
    maxStale: dns.allowStale ? dns.maxStale : -1,
    aRecordLimit: Math.max(0, dns.aRecordLimit),
    additionalNodeMeta: dns.enableAdditionalNodeMetaTxt,
    translateWanAddresses: settings.translateWanAddrs,
    unknownAddress: consulVersions[settings.consulVersion].unknownAddress,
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

/** Matches the exact name, then the longest `prefix*`, and defaults to 0. `*` alone matches every name. */
function serviceTtls(configured: Settings['dns']['serviceTtl']): (service: string) => number {
  const exact = new Map<string, number>()
  const prefixes: { prefix: string; ttl: number }[] = []
  for (const [key, ttl] of Object.entries(configured)) {
    if (key.endsWith('*')) prefixes.push({ prefix: key.slice(0, -1), ttl: wholeSeconds(ttl) })
    else exact.set(key, wholeSeconds(ttl))
  }
  prefixes.sort((a, b) => b.prefix.length - a.prefix.length)
  return service => exact.get(service) ?? prefixes.find(({ prefix }) => service.startsWith(prefix))?.ttl ?? 0
}
