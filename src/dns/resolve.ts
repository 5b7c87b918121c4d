import { answerSet, failure, noSuchName, noData, type AnswerObserver, type ZoneQuestion } from './cache/answer-sets.js'
import type { DnsLookupContext } from './lookup-context.js'
import { isEmptyNonTerminal } from './empty-names.js'
import { parseName, type ParsedName } from './names.js'
import { answerAddress, answerNode } from './records/node-records.js'
import { rcode, recordType } from './wire/protocol.js'
import type { DnsQuery } from './wire/query.js'
import type { AnswerSet } from './records/records.js'
import { answerQuery, answerService } from './records/service-records.js'
import { answerApex, answerReverse } from './records/zone-records.js'
import type { ResolvedQuery } from '../catalog/index.js'

/**
 * Turns NXDOMAIN into NODATA where names exist below the name. A resolver takes NXDOMAIN to cover the whole subtree
 * (RFC 8020), and with QNAME minimisation it queries every ancestor first.
 */
function withEmptyNames(
  context: DnsLookupContext,
  question: ZoneQuestion,
  parsed: ParsedName,
  set: AnswerSet,
): AnswerSet {
  if (set.rcode !== rcode.NXDOMAIN) return set
  // Built again in either case, since the lookup may add to what a cached answer depends on.
  return isEmptyNonTerminal(context, question, parsed) ? noData(context, question) : noSuchName(context, question)
}

/** Maximum length of a chain of names followed inside the zone. */
const maxDepth = 3

/** An answer, or the reason to use the recursors: the name is outside the zone, or a reverse lookup found no name. */
export type Resolution = AnswerSet | 'outside' | 'nameless'

/** Answers a question from the catalog. */
export function resolve(context: DnsLookupContext, query: DnsQuery, observer?: AnswerObserver): Resolution {
  const parsed = parseName(query.labels, query.type, context.profile)
  const zone = 'zone' in parsed ? parsed.zone : context.profile.domain
  const question: ZoneQuestion = {
    name: query.labels.join('.'),
    zone,
    type: query.type,
    edns: query.edns !== undefined,
    depth: maxDepth,
    observer,
  }
  const found = answer(context, question, parsed)
  const resolution = typeof found === 'string' ? found : withEmptyNames(context, question, parsed, found)
  if (typeof resolution === 'string') return resolution
  const isUnknown = context.unavailable || (resolution.rcode === rcode.NXDOMAIN && context.isIncomplete)
  return isUnknown ? failure(context, rcode.SERVFAIL) : resolution
}

/** Resolves a name in the zone that is used as an address; returns undefined for any other name. */
export function resolveInZone(
  context: DnsLookupContext,
  name: string,
  type: number,
  depth: number,
): AnswerSet | undefined {
  const parsed = parseName(name.split('.'), type, context.profile)
  if (!('zone' in parsed)) return undefined
  // The caller truncates the records of a followed name, since it knows whether the client supports EDNS.
  const resolution = answer(context, { name, zone: parsed.zone, type, edns: true, depth }, parsed)
  return typeof resolution === 'string' ? undefined : resolution
}

function answer(context: DnsLookupContext, question: ZoneQuestion, parsed: ParsedName): Resolution {
  switch (parsed.kind) {
    case 'service':
      return answerService(context, question, parsed)
    case 'node':
      return answerNode(context, question, parsed)
    case 'address':
      return answerAddress(context, question, parsed)
    case 'query': {
      if (isForeign(context, parsed.datacenter)) return noSuchName(context, question)
      const outcome = resolveQuery(context, parsed.query)
      const set = answerQuery(context, question, outcome)
      if (outcome?.isIncomplete === true && set.rcode === rcode.NXDOMAIN) context.unavailable = true
      return outcome?.isParent === true && set.rcode === rcode.NXDOMAIN ? noData(context, question) : set
    }
    case 'apex':
      return answerApex(context, question)
    case 'transfer':
      return answerSet(context, { rcode: rcode.NOTIMP })
    case 'reverse':
      return answerReverse(context, question, parsed.address) ?? unknownAddress(context, question)
    case 'unknown':
      return noSuchName(context, question)
    case 'outside':
      return 'outside'
  }
}

const unknownAddress = (context: DnsLookupContext, question: ZoneQuestion): Resolution =>
  !context.profile.recursionAvailable && context.profile.unknownAddress === 'NXDOMAIN'
    ? noSuchName(context, question)
    : 'nameless'

/** Resolves `NAME` or `_NAME._PROTOCOL`. A template may match the second form as it is, and then takes precedence. */
function resolveQuery(context: DnsLookupContext, name: string): ResolvedQuery | undefined {
  const literal = context.query(name)
  const [, bare] = /^_(.+)\._[^.]+$/.exec(name) ?? []
  if (bare === undefined || (literal?.instances.length ?? 0) > 0) return literal
  const found = context.query(bare) ?? literal
  if (found?.instances.length !== 0) return found
  const isIncomplete = found.isIncomplete === true || literal?.isIncomplete === true
  return { ...(literal?.critical === undefined ? found : literal), isIncomplete }
}

/** Only local prepared queries are served; they fail over to other datacenters themselves. */
const isForeign = (context: DnsLookupContext, datacenter: string): boolean => !context.isLocal(datacenter)

/** Whether the question class is IN or ANY. */
export const isAnsweredClass = (questionClass: number): boolean =>
  questionClass === 1 || questionClass === recordType.ANY
