import type { Instance } from '../catalog/index.js'
import { noData, noSuchName, type ZoneQuestion } from './cache/answer-sets.js'
import type { LookupContext } from './lookup-context.js'
import { hasTag, isHealthy } from './records/health.js'
import { readName, type NamedQuestion } from './names.js'
import { rcode, recordType } from './wire/protocol.js'
import type { AnswerSet } from './records/records.js'

/**
 * Turns NXDOMAIN into NODATA where names exist below the name. A resolver takes NXDOMAIN to cover the whole subtree
 * (RFC 8020), and with QNAME minimisation it queries every ancestor first.
 */
export function withEmptyNames(
  gathering: LookupContext,
  ask: ZoneQuestion,
  named: NamedQuestion,
  set: AnswerSet,
): AnswerSet {
  if (set.rcode !== rcode.NXDOMAIN) return set
  // Built again in either case, since the lookup may add to what a cached answer depends on.
  return exists(gathering, ask, named) ? noData(gathering, ask) : noSuchName(gathering, ask)
}

function exists(gathering: LookupContext, ask: ZoneQuestion, named: NamedQuestion): boolean {
  if (named.kind === 'node') return gathering.hasNodeBelow(named.datacenter, named.node)
  if (named.kind === 'service') {
    // `_tcp.service` and `_tag.service` are the parents of RFC 2782 names.
    if (named.tag === '' && named.service.startsWith('_')) return gathering.hasDatacenter(named.datacenter)
    return named.tag !== '' && tagsOf(gathering, named).some(tag => tag.toLowerCase().endsWith(`.${named.tag}`))
  }
  if (named.kind !== 'unknown') return false
  const labels = ask.name.toLowerCase().split('.')
  // `_web._tcp.consul` has only SRV records.
  const asSrv = readName(labels, recordType.SRV, gathering.profile)
  if (asSrv.kind === 'service')
    return healthy(gathering, asSrv).some(one => hasTag(one, asSrv.tag)) || exists(gathering, ask, asSrv)
  const [first = '', second, ...more] = labels.slice(0, -named.zone.split('.').length)
  if (more.length > 0) return false
  if (branches.has(first)) return gathering.hasDatacenter(second ?? '')
  return second === undefined && gathering.hasDatacenter(first)
}

const branches = new Set(['service', 'node', 'query', 'addr'])

type ServiceName = NamedQuestion & { readonly kind: 'service' }

const healthy = (gathering: LookupContext, { datacenter, service }: ServiceName): readonly Instance[] =>
  (gathering.instances(datacenter, service) ?? []).filter(one => isHealthy(one, gathering.profile.onlyPassing))

const tagsOf = (gathering: LookupContext, named: ServiceName): readonly string[] =>
  healthy(gathering, named).flatMap(({ service }) => service.tags)
