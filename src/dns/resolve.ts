import { answerSet, failure, noSuchName, noData, type AnswerObserver, type ZoneQuestion } from './cache/answer-sets.js'
import type { LookupContext } from './lookup-context.js'
import { isEmptyNonTerminal } from './empty-names.js'
import { readName, type NamedQuestion } from './names.js'
import { answerAddress, answerNode } from './records/node-records.js'
import { rcode, recordType } from './wire/protocol.js'
import type { Query } from './wire/query.js'
import type { AnswerSet } from './records/records.js'
import { answerQuery, answerService } from './records/service-records.js'
import { answerApex, answerReverse } from './records/zone-records.js'
import type { ResolvedQuery } from '../catalog/index.js'

/**
 * Turns NXDOMAIN into NODATA where names exist below the name. A resolver takes NXDOMAIN to cover the whole subtree
 * (RFC 8020), and with QNAME minimisation it queries every ancestor first.
 */
function withEmptyNames(gathering: LookupContext, ask: ZoneQuestion, named: NamedQuestion, set: AnswerSet): AnswerSet {
  if (set.rcode !== rcode.NXDOMAIN) return set
  // Built again in either case, since the lookup may add to what a cached answer depends on.
  return isEmptyNonTerminal(gathering, ask, named) ? noData(gathering, ask) : noSuchName(gathering, ask)
}

/** Maximum length of a chain of names followed inside the zone. */
const maxDepth = 3

/** An answer, or the reason to use the recursors: the name is outside the zone, or a reverse lookup found no name. */
export type Resolution = AnswerSet | 'outside' | 'nameless'

/** Answers a question from the catalog. */
export function resolve(gathering: LookupContext, query: Query, observer?: AnswerObserver): Resolution {
  const named = readName(query.labels, query.type, gathering.profile)
  const zone = 'zone' in named ? named.zone : gathering.profile.domain
  const ask: ZoneQuestion = {
    name: query.labels.join('.'),
    zone,
    type: query.type,
    edns: query.edns !== undefined,
    depth: maxDepth,
    observer,
  }
  const found = answer(gathering, ask, named)
  const resolution = typeof found === 'string' ? found : withEmptyNames(gathering, ask, named, found)
  if (typeof resolution === 'string') return resolution
  const isUnknown = gathering.unavailable || (resolution.rcode === rcode.NXDOMAIN && gathering.isIncomplete)
  return isUnknown ? failure(gathering, rcode.SERVFAIL) : resolution
}

/** Resolves a name in the zone that is used as an address; returns undefined for any other name. */
export function resolveInside(
  gathering: LookupContext,
  name: string,
  type: number,
  depth: number,
): AnswerSet | undefined {
  const named = readName(name.split('.'), type, gathering.profile)
  if (!('zone' in named)) return undefined
  // The caller truncates the records of a followed name, since it knows whether the client supports EDNS.
  const resolution = answer(gathering, { name, zone: named.zone, type, edns: true, depth }, named)
  return typeof resolution === 'string' ? undefined : resolution
}

function answer(gathering: LookupContext, ask: ZoneQuestion, named: NamedQuestion): Resolution {
  switch (named.kind) {
    case 'service':
      return answerService(gathering, ask, named)
    case 'node':
      return answerNode(gathering, ask, named)
    case 'address':
      return answerAddress(gathering, ask, named)
    case 'query': {
      if (isForeign(gathering, named.datacenter)) return noSuchName(gathering, ask)
      const outcome = resolveQuery(gathering, named.query)
      return outcome?.isParent === true ? noData(gathering, ask) : answerQuery(gathering, ask, outcome)
    }
    case 'apex':
      return answerApex(gathering, ask)
    case 'transfer':
      return answerSet(gathering, { rcode: rcode.NOTIMP })
    case 'reverse':
      return answerReverse(gathering, ask, named.address) ?? unknownAddress(gathering, ask)
    case 'unknown':
      return noSuchName(gathering, ask)
    case 'outside':
      return 'outside'
  }
}

const unknownAddress = (gathering: LookupContext, ask: ZoneQuestion): Resolution =>
  !gathering.profile.recursionAvailable && gathering.profile.unknownAddress === 'NXDOMAIN'
    ? noSuchName(gathering, ask)
    : 'nameless'

/** Resolves `NAME` or `_NAME._PROTOCOL`. A template may match the second form as it is, and then takes precedence. */
function resolveQuery(gathering: LookupContext, name: string): ResolvedQuery | undefined {
  const literal = gathering.query(name)
  const [, bare] = /^_(.+)\._[^.]+$/.exec(name) ?? []
  return bare === undefined || (literal?.instances.length ?? 0) > 0 ? literal : (gathering.query(bare) ?? literal)
}

/** Only local prepared queries are served; they fail over to other datacenters themselves. */
const isForeign = (gathering: LookupContext, datacenter: string): boolean => !gathering.isLocal(datacenter)

/** Whether the question class is IN or ANY. */
export const isAnsweredClass = (question: number): boolean => question === 1 || question === recordType.ANY
