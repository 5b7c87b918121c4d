import type { ZoneQuestion } from '../cache/answer-sets.js'
import { orderOf } from '../cache/orders.js'
import type { DnsLookupContext } from '../lookup-context.js'
import type { DnsTarget } from './instance-addresses.js'
import { isDomainName } from '../../lib/net/domain-name.js'
import { recordType } from '../wire/protocol.js'
import type { DnsRecord } from './records.js'

/**
 * Classifies a name that is queried for a non-address type: an alias of a host name, an IP address (so not an alias),
 * or nothing that DNS can express. `targetFor` returns the address for a question type.
 */
export function classifyTarget(
  question: ZoneQuestion,
  targetFor: (type: number) => DnsTarget | undefined,
): 'address' | 'nowhere' | { readonly host: string } {
  const targets = [recordType.A, recordType.AAAA, recordType.ANY].flatMap(type => targetFor(type) ?? [])
  const [first] = targets
  if (first === undefined) return 'nowhere'
  if ('ip' in first || targets.some(target => 'ip' in target)) return 'address'
  return isDomainName(first.host) && first.host.toLowerCase() !== question.name.toLowerCase() ? first : 'nowhere'
}

/** Maximum records of a followed name for a client without EDNS. */
const maxPlainRecords = 5

/**
 * Resolves a host name used as an address to CNAME, A and AAAA records. Names in the zone are resolved from the
 * catalog, up to three levels deep, with the TTL of the referring record. Other names go to the recursors, if any, and
 * get the smaller of that TTL and their own.
 */
export function resolveHost(context: DnsLookupContext, question: ZoneQuestion, host: string, ttl: number): DnsRecord[] {
  const queryType = question.type === recordType.A || question.type === recordType.AAAA ? question.type : recordType.ANY
  const records = recordsOf(context, question, host, queryType, ttl).filter(
    record => record.type === 'CNAME' || record.type === 'A' || record.type === 'AAAA',
  )
  return records.slice(0, question.edns ? records.length : maxPlainRecords)
}

function recordsOf(
  context: DnsLookupContext,
  question: ZoneQuestion,
  host: string,
  type: number,
  ttl: number,
): readonly DnsRecord[] {
  const set = question.depth > 0 ? context.resolveInZone(context, host, type, question.depth - 1) : undefined
  if (set !== undefined) {
    // The target's records are shuffled only once, so the answer must not be cached for long.
    if (set.units.length > 1) context.limitMaxAge(set.weights === undefined ? 1000 : 0)
    const units = orderOf(set, context.random).flatMap(at => set.units[at] ?? [])
    return units
      .slice(0, set.oneOf ? 1 : units.length)
      .flatMap(unit => unit.answers)
      .map(record => ({ ...record, ttl }))
  }
  if (isInZone(context, host)) return []
  const types =
    type === recordType.A ? (['A'] as const) : type === recordType.AAAA ? (['AAAA'] as const) : (['A', 'AAAA'] as const)
  const found = types.map(family => context.external({ name: host, type: family }))
  return withoutDuplicates(found.flat()).map(record => ({ ...record, ttl: Math.min(ttl, record.ttl) }))
}

/** Removes duplicate CNAMEs, since the A and AAAA lookups follow the same aliases. */
function withoutDuplicates(records: readonly DnsRecord[]): DnsRecord[] {
  const aliases = new Set<string>()
  return records.filter(record => {
    if (record.type !== 'CNAME') return true
    const key = record.name.toLowerCase()
    if (aliases.has(key)) return false
    aliases.add(key)
    return true
  })
}

function isInZone(context: DnsLookupContext, host: string): boolean {
  const lower = host.toLowerCase()
  return [context.profile.domain, context.profile.altDomain].some(zone => zone !== '' && lower.endsWith(`.${zone}`))
}
