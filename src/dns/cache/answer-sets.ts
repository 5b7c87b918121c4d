import type { Instance, Node } from '../../catalog/index.js'
import type { DnsLookupContext } from '../lookup-context.js'
import type { Proximity } from '../records/nearby.js'
import type { ServedInstances } from '../records/serve-critical.js'
import { rcode } from '../wire/protocol.js'
import { unitsOf, type AnswerSet, type DnsRecord } from '../records/records.js'

/** Where a client connects to an instance: its address in an A or AAAA answer, and its SRV port and weight. */
export interface InstanceEndpoint {
  readonly address: string
  readonly port: number
  readonly weight: number
}

/** Is notified of the entries that an answer is built from. */
export interface AnswerObserver {
  onNode(node: Node): void
  /** The instances that the name selects, and their datacenter in lowercase; '' for the local one. */
  onSelected(selection: ServedInstances, datacenter: string): void
  /** The instances that `dns_config.prefer` leaves out, and where the preferred ones are. */
  onFarther(instances: readonly Instance[], preferred: Proximity): void
  /** `dns_config.weighted` draws one of the records. It omits those of weight 0 if there are others. */
  onWeighted(zeroWeight: readonly Instance[]): void
  /** `endpoint` is undefined for an SRV record. */
  onRecord(instance: Instance, endpoint: InstanceEndpoint | undefined): void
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
export function answerSet(context: DnsLookupContext, fields: Partial<AnswerSet>): AnswerSet {
  const { units = [] } = fields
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
    ...fields,
    sources: [...context.topics],
    maxAge: context.maxAge,
    isDated: context.isDated,
    perClient: context.perClient,
    critical: context.critical,
  }
}

/** Returns a set with the records in a fixed order. */
export const fixedAnswers = (
  context: DnsLookupContext,
  records: readonly DnsRecord[],
  fields: Partial<AnswerSet> = {},
): AnswerSet => answerSet(context, { ...fields, units: unitsOf(records) })

/** Returns an NXDOMAIN set. */
export const noSuchName = (context: DnsLookupContext, question: ZoneQuestion): AnswerSet => {
  const authority = [soaRecord(context, question)]
  return answerSet(context, { rcode: rcode.NXDOMAIN, authority })
}

/** Returns a NODATA set: the name exists but has no records of the requested type. */
export const noData = (
  context: DnsLookupContext,
  question: ZoneQuestion,
  additional: readonly DnsRecord[] = [],
): AnswerSet => {
  const authority = [soaRecord(context, question)]
  return answerSet(context, { authority, additional })
}

/** Returns a non-authoritative failure, which is never cached. */
export const failure = (context: DnsLookupContext, code: number): AnswerSet => ({
  ...answerSet(context, { rcode: code, authoritative: false }),
  maxAge: 0,
})

/** Negative caching TTL in seconds for EDNS clients when `min_ttl` is not set. */
const defaultNegativeTtl = 1

/**
 * Returns the SOA record for the queried domain. If `dns_config.soa.min_ttl` is not set, EDNS clients get 1 s, since
 * they are resolvers that would otherwise repeat every lookup. Other clients get Consul's 0; old stub resolvers do not
 * cache anyway.
 */
export function soaRecord(context: DnsLookupContext, question: ZoneQuestion): DnsRecord {
  const { soa } = context.profile
  const minimum = soa.minTtl ?? (question.edns ? defaultNegativeTtl : 0)
  return {
    type: 'SOA',
    name: question.zone,
    ttl: minimum,
    primary: `ns.${question.zone}`,
    mailbox: `hostmaster.${question.zone}`,
    serial: context.serial(),
    refresh: soa.refresh,
    retry: soa.retry,
    expire: soa.expire,
    minimum,
  }
}
