import type { Instance, Node } from '../../catalog/index.js'
import type { LookupContext } from '../lookup-context.js'
import { rcode } from '../wire/protocol.js'
import { unitsOf, type AnswerSet, type DnsRecord } from '../records/records.js'

/** Is notified of the entries that an answer is built from. */
export interface AnswerObserver {
  onNode(node: Node): void
  /** The healthy instances that the name selects, and their datacenter in lowercase; '' for the local one. */
  onSelected(instances: readonly Instance[], datacenter: string): void
  onRecord(instance: Instance): void
}

/**
 * The question being resolved: its name in the original case, its type, whether the client uses EDNS, and how many more
 * names may be followed.
 */
export interface ZoneQuestion {
  readonly name: string
  readonly zone: string
  readonly type: number
  readonly edns: boolean
  readonly depth: number
  /** Not passed on to the names that are followed. */
  readonly observer?: AnswerObserver | undefined
}

/** Creates a set; omitted fields get their defaults. */
export function answerSet(gathering: LookupContext, parts: Partial<AnswerSet>): AnswerSet {
  const { units = [] } = parts
  return {
    rcode: rcode.NOERROR,
    authoritative: true,
    units,
    distinct: new Set(units.map(unit => unit.key)).size === units.length,
    shuffled: false,
    ranked: units.some(unit => unit.priority !== units[0]?.priority),
    oneOf: false,
    isCounted: false,
    limit: 0,
    authority: [],
    additional: [],
    ...parts,
    sources: [...gathering.topics],
    maxAge: gathering.maxAge,
    isDated: gathering.isDated,
    perClient: gathering.perClient,
  }
}

/** Returns a set with the records in a fixed order. */
export const fixedAnswers = (
  gathering: LookupContext,
  records: readonly DnsRecord[],
  parts: Partial<AnswerSet> = {},
): AnswerSet => answerSet(gathering, { ...parts, units: unitsOf(records) })

/** Returns an NXDOMAIN set. */
export const noSuchName = (gathering: LookupContext, ask: ZoneQuestion): AnswerSet => {
  const authority = [soaRecord(gathering, ask)]
  return answerSet(gathering, { rcode: rcode.NXDOMAIN, authority })
}

/** Returns a NODATA set: the name exists but has no records of the requested type. */
export const noData = (
  gathering: LookupContext,
  ask: ZoneQuestion,
  additional: readonly DnsRecord[] = [],
): AnswerSet => {
  const authority = [soaRecord(gathering, ask)]
  return answerSet(gathering, { authority, additional })
}

/** Returns a non-authoritative failure, which is never cached. */
export const failure = (gathering: LookupContext, code: number): AnswerSet => ({
  ...answerSet(gathering, { rcode: code, authoritative: false }),
  maxAge: 0,
})

/** Negative caching TTL in seconds for EDNS clients when `min_ttl` is not set. */
const defaultNegativeTtl = 1

/**
 * Returns the SOA record for the queried domain. If `dns_config.soa.min_ttl` is not set, EDNS clients get 1 s, since
 * they are resolvers that would otherwise repeat every lookup. Other clients get Consul's 0; old stub resolvers do not
 * cache anyway.
 */
export function soaRecord(gathering: LookupContext, ask: ZoneQuestion): DnsRecord {
  const { soa } = gathering.profile
  const minimum = soa.minTtl ?? (ask.edns ? defaultNegativeTtl : 0)
  return {
    type: 'SOA',
    name: ask.zone,
    ttl: minimum,
    primary: `ns.${ask.zone}`,
    mailbox: `hostmaster.${ask.zone}`,
    serial: gathering.serial(),
    refresh: soa.refresh,
    retry: soa.retry,
    expire: soa.expire,
    minimum,
  }
}
