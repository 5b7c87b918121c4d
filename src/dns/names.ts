import { recordType } from './wire/protocol.js'

/** The domains served, lowercase and without a trailing dot. `altDomain` is '' if not set. */
export interface Zones {
  readonly domain: string
  readonly altDomain: string
}

/**
 * A parsed question name. Subjects and `datacenter` are lowercase; '' is the local datacenter. `zone` is the queried
 * domain, for SOA and NS records.
 */
export type ParsedName =
  | {
      readonly kind: 'service'
      readonly zone: string
      readonly service: string
      readonly tag: string
      /** The name of a port that the instances must have. */
      readonly port?: string
      readonly datacenter: string
    }
  | { readonly kind: 'node'; readonly zone: string; readonly node: string; readonly datacenter: string }
  | { readonly kind: 'query'; readonly zone: string; readonly query: string; readonly datacenter: string }
  | { readonly kind: 'address'; readonly zone: string; readonly digits: string; readonly datacenter: string }
  | { readonly kind: 'apex' | 'transfer' | 'unknown'; readonly zone: string }
  | { readonly kind: 'reverse'; readonly address: Uint8Array | undefined }
  | { readonly kind: 'outside' }

/** The labels that state the kind of a name. */
export const keywords: ReadonlySet<string> = new Set(['service', 'node', 'query', 'addr'])

export type ServiceName = ParsedName & { readonly kind: 'service' }

/**
 * Parses a name as Consul does: strips the zone, then scans the labels from the right for a keyword such as
 * `service`. An optional datacenter follows the keyword and the subject precedes it. `labels` are in their original
 * case. SRV questions may omit `service` (RFC 2782).
 */
export function parseName(labels: readonly string[], type: number, zones: Zones): ParsedName {
  const lower = labels.map(label => label.toLowerCase())
  const zone = zoneOf(lower, zones)
  if (lower.at(-1) === 'arpa') {
    const address = reverseAddress(lower)
    // The zone itself may be under `arpa`, as in `consul.home.arpa` (RFC 8375).
    if (address !== undefined || zone === undefined) return { kind: 'reverse', address }
  }
  if (zone === undefined) return { kind: 'outside' }
  if (type === recordType.AXFR) return { kind: 'transfer', zone }
  const belowZone = lower.slice(0, lower.length - zone.split('.').length)
  // Consul returns the zone's SOA and NS records for any name in it. BIND rejects such an answer.
  if (belowZone.length === 0 && (type === recordType.SOA || type === recordType.NS)) return { kind: 'apex', zone }
  return parseSubject(belowZone, type, zone)
}

function zoneOf(lower: readonly string[], zones: Zones): string | undefined {
  const inside = [zones.domain, zones.altDomain].filter(zone => {
    const parts = zone.split('.')
    return (
      zone !== ''
      && lower.length >= parts.length
      && parts.every((part, at) => lower[lower.length - parts.length + at] === part)
    )
  })
  // One domain may be a suffix of the other, so try the longer one first.
  return inside.sort((a, b) => b.length - a.length)[0]
}

const kinds = new Set(['service', 'connect', 'ingress', 'node', 'query', 'addr'])

function parseSubject(labels: readonly string[], type: number, zone: string): ParsedName {
  const unknown: ParsedName = { kind: 'unknown', zone }
  const withPort = parsePortName(labels, zone)
  if (withPort !== undefined) return withPort
  const at = labels.findLastIndex(label => kinds.has(label) || (type === recordType.SRV && label.startsWith('_')))
  if (at < 0) return unknown
  const hasKeyword = kinds.has(labels[at] ?? '')
  const subject = labels.slice(0, hasKeyword ? at : at + 1)
  const datacenter = datacenterOf(labels.slice(at + 1))
  if (subject.length === 0 || datacenter === undefined) return unknown
  switch (hasKeyword ? labels[at] : 'service') {
    case 'service':
      return { kind: 'service', zone, ...serviceAndTag(subject), datacenter }
    case 'node':
      return { kind: 'node', zone, node: subject.join('.'), datacenter }
    case 'query':
      return { kind: 'query', zone, query: subject.join('.'), datacenter }
    case 'addr':
      return subject.length === 1 ? { kind: 'address', zone, digits: subject[0] ?? '', datacenter } : unknown
    // Service mesh names are valid but have no records.
    default:
      return unknown
  }
}

/** Parses the labels before the zone: none, `dc1` or `dc1.dc`. Returns undefined for anything else. */
export const datacenterOf = (labels: readonly string[]): string | undefined =>
  labels.length < 2 || (labels.length === 2 && labels[1] === 'dc') ? (labels[0] ?? '') : undefined

/** Parses `SUBJECT.service.PORT.port[.DATACENTER]`. The port may be named like a keyword. */
function parsePortName(labels: readonly string[], zone: string): ParsedName | undefined {
  const at = labels.findLastIndex((label, i) => label === 'service' && labels[i + 2] === 'port')
  const rest = labels.slice(at + 3)
  const port = labels[at + 1]
  const datacenter = datacenterOf(rest)
  // In `service.x.port.service.consul`, the labels are a tag and a service named "port".
  if (at < 1 || port === undefined || datacenter === undefined || rest.some(label => kinds.has(label))) return undefined
  return { kind: 'service', zone, ...serviceAndTag(labels.slice(0, at)), port, datacenter }
}

/** Splits the tag part of a name, if it has the RFC 2782 form `_PORT._tcp[.TAG]`. */
export function splitPortPrefix(labels: string): { readonly port: string; readonly tag: string } | undefined {
  const [, port, tag = ''] = /^_([^.]+)\._(?:tcp|udp)(?:\.(.+))?$/.exec(labels) ?? []
  return port === undefined ? undefined : { port, tag }
}

/** Parses `_web._tcp` (any instance), `_web._v1` (with that tag), or `[tag.]web`, where the tag may contain dots. */
function serviceAndTag(subject: readonly string[]): { service: string; tag: string } {
  const [first = '', second = ''] = subject
  if (subject.length === 2 && first.startsWith('_') && second.startsWith('_')) {
    return { service: first.slice(1), tag: second === '_tcp' ? '' : second.slice(1) }
  }
  return { service: subject.at(-1) ?? '', tag: subject.slice(0, -1).join('.') }
}

/** Returns the address for a name under `in-addr.arpa` or `ip6.arpa`, if it is complete. */
function reverseAddress(lower: readonly string[]): Uint8Array | undefined {
  const digits = lower.slice(0, -2).reverse()
  if (
    lower.at(-2) === 'in-addr'
    && digits.length === 4
    && digits.every(part => /^\d{1,3}$/.test(part) && Number(part) < 256)
  ) {
    return Uint8Array.from(digits, Number)
  }
  if (lower.at(-2) === 'ip6' && digits.length === 32 && digits.every(part => /^[0-9a-f]$/.test(part))) {
    return Uint8Array.from(Buffer.from(digits.join(''), 'hex'))
  }
  return undefined
}
