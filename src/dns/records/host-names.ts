import { shuffled } from '../../lib/data/shuffled.js'
import type { ZoneQuestion } from '../cache/answer-sets.js'
import type { LookupContext } from '../lookup-context.js'
import type { DnsTarget } from './instance-addresses.js'
import { isDomainName } from '../names.js'
import { recordType } from '../wire/protocol.js'
import type { DnsRecord } from './records.js'

/**
 * Classifies a name that is queried for a non-address type: an alias of a host name, an IP address (so not an alias),
 * or nothing that DNS can express. `targetFor` returns the address for a question type.
 */
export function classifyTarget(
  ask: ZoneQuestion,
  placeFor: (type: number) => DnsTarget | undefined,
): 'address' | 'nowhere' | { readonly host: string } {
  const places = [recordType.A, recordType.AAAA, recordType.ANY].flatMap(type => placeFor(type) ?? [])
  const [first] = places
  if (first === undefined) return 'nowhere'
  if ('ip' in first || places.some(place => 'ip' in place)) return 'address'
  return isDomainName(first.host) && first.host.toLowerCase() !== ask.name.toLowerCase() ? first : 'nowhere'
}

/** Maximum records of a followed name for a client without EDNS. */
const maxPlainRecords = 5

/**
 * Resolves a host name used as an address to CNAME, A and AAAA records. Names in the zone are resolved from the
 * catalog, up to three levels deep, with the TTL of the referring record. Other names go to the recursors, if any, and
 * get the smaller of that TTL and their own.
 */
export function followHost(gathering: LookupContext, ask: ZoneQuestion, host: string, ttl: number): DnsRecord[] {
  const wanted = ask.type === recordType.A || ask.type === recordType.AAAA ? ask.type : recordType.ANY
  const records = recordsOf(gathering, ask, host, wanted, ttl).filter(
    record => record.type === 'CNAME' || record.type === 'A' || record.type === 'AAAA',
  )
  return records.slice(0, ask.edns ? records.length : maxPlainRecords)
}

function recordsOf(
  gathering: LookupContext,
  ask: ZoneQuestion,
  host: string,
  type: number,
  ttl: number,
): readonly DnsRecord[] {
  const set = ask.depth > 0 ? gathering.inside(gathering, host, type, ask.depth - 1) : undefined
  if (set !== undefined) {
    // The target's records are shuffled only once, so the answer must not be cached for long.
    if (set.units.length > 1) gathering.keepFor(1000)
    const units = set.shuffled ? shuffled(set.units, gathering.random) : set.units
    return units
      .slice(0, set.oneOf ? 1 : units.length)
      .flatMap(unit => unit.answers)
      .map(record => ({ ...record, ttl }))
  }
  if (isInside(gathering, host)) return []
  const types =
    type === recordType.A ? (['A'] as const) : type === recordType.AAAA ? (['AAAA'] as const) : (['A', 'AAAA'] as const)
  const found = types.map(family => gathering.external({ name: host, type: family }))
  return withoutRepeats(found.flat()).map(record => ({ ...record, ttl: Math.min(ttl, record.ttl) }))
}

/** Removes duplicate CNAMEs, since the A and AAAA lookups follow the same aliases. */
function withoutRepeats(records: readonly DnsRecord[]): DnsRecord[] {
  const aliases = new Set<string>()
  return records.filter(record => {
    if (record.type !== 'CNAME') return true
    const key = record.name.toLowerCase()
    if (aliases.has(key)) return false
    aliases.add(key)
    return true
  })
}

function isInside(gathering: LookupContext, host: string): boolean {
  const lower = host.toLowerCase()
  return [gathering.profile.domain, gathering.profile.altDomain].some(zone => zone !== '' && lower.endsWith(`.${zone}`))
}
