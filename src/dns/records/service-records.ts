import { sameName } from '../../lib/text/same-name.js'
import type { Instance, ResolvedQuery } from '../../catalog/index.js'
import { addressRecord, addressToHex, isLoopback } from './addresses.js'
import { answerSet, noData, noSuchName, type ZoneQuestion } from '../cache/answer-sets.js'
import type { LookupContext } from '../lookup-context.js'
import { bestPriority, hasTag, isHealthy, priorityOf, weightOf } from './health.js'
import { followHost, classifyTarget } from './host-names.js'
import { nodeDnsAddress, portNamed, serviceDnsAddress, servicePort, type DnsTarget } from './instance-addresses.js'
import { isDomainName, splitPortPrefix, type ServiceName } from '../names.js'
import { metadataRecords } from './node-records.js'
import { wholeSeconds } from '../profile.js'
import { recordType } from '../wire/protocol.js'
import type { AnswerSet, DnsRecord, Unit } from './records.js'
import { sampleUnits } from './sample.js'

interface AnswerContext {
  readonly gathering: LookupContext
  readonly ask: ZoneQuestion
  readonly ttl: number
  readonly datacenter: string
  readonly wan: boolean
  /** The name of the port for SRV records; '' for the default port. */
  readonly port: string
}

/** Answers `<service>.service` and its longer forms. */
export function answerService(gathering: LookupContext, ask: ZoneQuestion, named: ServiceName): AnswerSet {
  return answerInstances(gathering, ask, instancesNamed(gathering, named), {
    ttl: gathering.profile.serviceTtl(named.service),
    datacenter: named.datacenter,
    port: named.port ?? splitPortPrefix(named.tag)?.port ?? '',
    shuffle: true,
  })
}

/** Returns the healthy instances that a name selects. */
export function instancesNamed(gathering: LookupContext, { datacenter, service, tag, port }: ServiceName): Instance[] {
  const prefixed = port === undefined ? splitPortPrefix(tag) : undefined
  const hasPort = (one: Instance, name: string): boolean => portNamed(one.service, name) !== undefined
  // `_metrics._tcp` is also a valid tag, so it selects the instances with either the tag or the port.
  const matches = (one: Instance): boolean =>
    (hasTag(one, tag) && (port === undefined || hasPort(one, port)))
    || (prefixed !== undefined && hasPort(one, prefixed.port) && hasTag(one, prefixed.tag))
  const all = gathering.instances(datacenter, service) ?? []
  return all.filter(one => matches(one) && isHealthy(one, gathering.profile.onlyPassing))
}

/** Answers a prepared query, whose result may come from another datacenter. */
export function answerQuery(
  gathering: LookupContext,
  ask: ZoneQuestion,
  outcome: ResolvedQuery | undefined,
): AnswerSet {
  const service = outcome?.instances[0]?.service.name.toLowerCase() ?? ''
  const ttl = outcome?.ttl === undefined ? gathering.profile.serviceTtl(service) : wholeSeconds(outcome.ttl)
  return answerInstances(gathering, ask, outcome?.instances ?? [], {
    ttl,
    datacenter: (outcome?.datacenter ?? '').toLowerCase(),
    port: '',
    shuffle: outcome?.ordered !== true,
  })
}

function answerInstances(
  gathering: LookupContext,
  ask: ZoneQuestion,
  healthy: readonly Instance[],
  {
    ttl,
    datacenter,
    port,
    shuffle,
  }: Pick<AnswerContext, 'ttl' | 'datacenter' | 'port'> & { readonly shuffle: boolean },
): AnswerSet {
  ask.observer?.onSelected(healthy, datacenter)
  if (healthy.length === 0) return noSuchName(gathering, ask)
  // Only SRV records can tell the client which instances are backups.
  const instances = ask.type === recordType.SRV ? healthy : bestPriority(healthy)
  const local = gathering.isLocal(datacenter)
  const shared: AnswerContext = {
    gathering,
    ask,
    ttl,
    port,
    datacenter: local ? gathering.profile.datacenter : datacenter,
    wan: !local && gathering.profile.translateWanAddresses,
  }
  const unitsOf = (unitOf: (instance: Instance) => Unit | undefined): readonly Unit[] =>
    sampleUnits(gathering, instances, shuffle, instance => {
      const unit = unitOf(instance)
      if (unit !== undefined) ask.observer?.onRecord(instance)
      return unit
    })
  const parts = { shuffled: shuffle, isCounted: true }
  if (ask.type === recordType.SRV) {
    const units = unitsOf(instance => srvUnit(shared, instance))
    return units.length === 0 ? noData(gathering, ask) : answerSet(gathering, { ...parts, units })
  }
  const addresses = answersAddress(ask.type) ? unitsOf(instance => addressUnit(shared, instance)) : []
  if (addresses.length > 0)
    return answerSet(gathering, { ...parts, units: addresses, limit: gathering.profile.aRecordLimit })
  // A CNAME cannot coexist with other records, so use a host name only if there are no addresses, and use only one.
  const aliases = answersAddress(ask.type)
    ? unitsOf(instance => hostUnit(shared, instance))
    : instances.some(instance => targetOf(shared, instance) === 'address')
      ? []
      : unitsOf(instance => aliasUnit(shared, instance))
  return aliases.length === 0 ? noData(gathering, ask) : answerSet(gathering, { ...parts, units: aliases, oneOf: true })
}

/** Includes TXT, because Consul 1.10 answers a TXT question for a service with its addresses. */
const answersAddress = (type: number): boolean =>
  type === recordType.A || type === recordType.AAAA || type === recordType.ANY || type === recordType.TXT

/**
 * Returns the CNAME for a non-address question about a service whose instances all have host names (RFC 1034, 3.6.2).
 */
function aliasUnit(shared: AnswerContext, instance: Instance): Unit | undefined {
  const target = targetOf(shared, instance)
  if (typeof target === 'string') return undefined
  const cname: DnsRecord = { type: 'CNAME', name: shared.ask.name, ttl: shared.ttl, target: target.host }
  return { key: target.host.toLowerCase(), answers: [cname], additional: [] }
}

const targetOf = (shared: AnswerContext, instance: Instance): ReturnType<typeof classifyTarget> =>
  classifyTarget(shared.ask, type => instanceAddress(shared, instance, type))

/** Returns an instance's address for a question type. */
function instanceAddress({ ask, wan }: AnswerContext, instance: Instance, type: number): DnsTarget | undefined {
  const own = serviceDnsAddress(instance, type, wan)
  const node = nodeDnsAddress(instance.node, type, wan)
  // A service whose address is its own DNS name would cause a loop, so use the node's address.
  return own === undefined ? (instance.service.address === '' ? node : undefined) : isItself(own, ask) ? node : own
}

function addressUnit(shared: AnswerContext, instance: Instance): Unit | undefined {
  const { ask, ttl } = shared
  const place = instanceAddress(shared, instance, ask.type)
  if (place === undefined || 'host' in place) return undefined
  return { key: place.hex, answers: [addressRecord(ask.name, ttl, place.ip)], additional: [] }
}

function hostUnit(shared: AnswerContext, instance: Instance): Unit | undefined {
  const { gathering, ask, ttl } = shared
  const place = instanceAddress(shared, instance, ask.type)
  if (place === undefined || 'ip' in place || !isDomainName(place.host) || isItself(place, ask)) return undefined
  const cname: DnsRecord = { type: 'CNAME', name: ask.name, ttl, target: place.host }
  return {
    key: place.host.toLowerCase(),
    answers: [cname, ...followHost(gathering, ask, place.host, ttl)],
    additional: [],
  }
}

const isItself = (place: { ip: Uint8Array } | { host: string }, ask: ZoneQuestion): boolean =>
  'host' in place && sameName(place.host, ask.name)

function srvUnit(shared: AnswerContext, instance: Instance): Unit | undefined {
  const { gathering, ask, ttl, wan } = shared
  const target = srvTarget(shared, instance)
  if (target === undefined) return undefined
  const port = servicePort(instance, wan, shared.port)
  const [priority, weight] = [priorityOf(instance), weightOf(instance)]
  const answer: DnsRecord = { type: 'SRV', name: ask.name, ttl, priority, weight, port, target: target.name }
  const owner = nodeName(shared, instance)
  const texts =
    gathering.profile.additionalNodeMeta && isDomainName(owner)
      ? metadataRecords(gathering, instance.node, owner, ttl)
      : []
  return {
    key: `${instance.node.node} ${instance.service.address} ${port}`,
    priority,
    answers: [answer],
    additional: [...target.records, ...texts],
  }
}

interface Target {
  readonly name: string
  readonly records: readonly DnsRecord[]
}

function srvTarget(shared: AnswerContext, instance: Instance): Target | undefined {
  const { gathering, ask, ttl, wan } = shared
  const own = serviceDnsAddress(instance, recordType.ANY, wan)
  const node = nodeDnsAddress(instance.node, recordType.ANY, wan)
  if (own === undefined || isItself(own, ask))
    return node === undefined ? undefined : nodeTarget(shared, instance, node)
  // A loopback address is useless to clients on other machines, so return the node's address.
  if ('ip' in own && isLoopback(own.ip) && node !== undefined && 'ip' in node && !isLoopback(node.ip))
    return nodeTarget(shared, instance, node)
  if ('ip' in own) return addressTarget(shared, own.ip)
  return isDomainName(own.host) ? { name: own.host, records: followHost(gathering, ask, own.host, ttl) } : undefined
}

function nodeTarget(
  shared: AnswerContext,
  instance: Instance,
  node: { ip: Uint8Array; text: string } | { host: string },
): Target | undefined {
  const { gathering, ask, ttl } = shared
  if ('host' in node) {
    return isDomainName(node.host)
      ? { name: node.host, records: followHost(gathering, ask, node.host, ttl) }
      : undefined
  }
  const name = nodeName(shared, instance)
  // The node's name can stand for the node's own address only, and only if it is a valid DNS name.
  if (!isDomainName(name) || node.text !== instance.node.address) return addressTarget(shared, node.ip)
  return {
    name,
    records: [gathering.once(`${name} ${addressToHex(node.ip)}`, () => addressRecord(name, ttl, node.ip))],
  }
}

function addressTarget({ gathering, ttl, datacenter }: AnswerContext, ip: Uint8Array): Target {
  const name = `${addressToHex(ip)}.addr.${datacenter}.${gathering.profile.domain}`
  return { name, records: [gathering.once(name, () => addressRecord(name, ttl, ip))] }
}

const nodeName = ({ gathering, datacenter }: AnswerContext, { node }: Instance): string =>
  `${node.node}.node.${datacenter}.${gathering.profile.domain}`
