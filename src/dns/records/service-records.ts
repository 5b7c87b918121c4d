import { sameName } from '../../lib/text/same-name.js'
import type { Instance, ResolvedQuery } from '../../catalog/index.js'
import { portRangeError } from '../../model/catalog/ports.js'
import { isOutOfService } from '../../model/catalog/serve-critical.js'
import { addressRecord, addressToHex, isLoopback } from './addresses.js'
import { answerSet, noData, noSuchName, type InstanceEndpoint, type ZoneQuestion } from '../cache/answer-sets.js'
import type { DnsLookupContext } from '../lookup-context.js'
import { isHealthy, priorityOf, weightOf } from './health.js'
import { resolveHost, classifyTarget } from './host-names.js'
import { nodeDnsAddress, serviceDnsAddress, servicePort, type DnsTarget } from './instance-addresses.js'
import { isDomainName } from '../../lib/net/domain-name.js'
import type { ServiceName } from '../names.js'
import { metadataRecords } from './node-records.js'
import { wholeSeconds } from '../profile.js'
import { recordType } from '../wire/protocol.js'
import type { AnswerSet, DnsRecord, RecordUnit } from './records.js'
import { sampleUnits } from './sample.js'
import { matchesName, portOf, selectInstances } from './selection.js'
import { weightedUnits } from './weighted.js'

interface AnswerContext {
  readonly context: DnsLookupContext
  readonly question: ZoneQuestion
  readonly ttl: number
  readonly datacenter: string
  readonly wan: boolean
  /** The name of the port for SRV records; '' for the default port. */
  readonly port: string
}

/** Answers `<service>.service` and its longer forms. */
export function answerService(context: DnsLookupContext, question: ZoneQuestion, parsed: ServiceName): AnswerSet {
  return answerInstances(context, question, instancesNamed(context, parsed), {
    service: parsed.service,
    countsAsHealthy: one => isHealthy(one, context.profile.onlyPassing),
    ttl: context.profile.serviceTtl(parsed.service),
    datacenter: parsed.datacenter,
    port: portOf(parsed),
    shuffle: true,
  })
}

/** Returns the instances that a name selects: the healthy ones, and those that may serve as a last resort. */
export function instancesNamed(context: DnsLookupContext, name: ServiceName): Instance[] {
  const matches = matchesName(name)
  const all = context.instances(name.datacenter, name.service) ?? []
  const servesCritical = context.serveCritical(name.service) !== false
  return all.filter(
    one =>
      matches(one) && (isHealthy(one, context.profile.onlyPassing) || (servesCritical && !isOutOfService(one.checks))),
  )
}

/** Answers a prepared query, whose result may come from another datacenter. */
export function answerQuery(
  context: DnsLookupContext,
  question: ZoneQuestion,
  outcome: ResolvedQuery | undefined,
): AnswerSet {
  const { instances = [], critical = [] } = outcome ?? {}
  const service = (instances[0] ?? critical[0])?.service.name.toLowerCase() ?? ''
  const unhealthy = new Set(critical)
  const ttl = outcome?.ttl === undefined ? context.profile.serviceTtl(service) : wholeSeconds(outcome.ttl)
  return answerInstances(context, question, [...instances, ...critical], {
    service,
    countsAsHealthy: one => !unhealthy.has(one),
    ttl,
    datacenter: (outcome?.datacenter ?? '').toLowerCase(),
    port: '',
    shuffle: outcome?.ordered !== true,
  })
}

interface Selection extends Pick<AnswerContext, 'ttl' | 'datacenter' | 'port'> {
  /** In lowercase. */
  readonly service: string
  readonly shuffle: boolean
  readonly countsAsHealthy: (instance: Instance) => boolean
}

function answerInstances(
  context: DnsLookupContext,
  question: ZoneQuestion,
  named: readonly Instance[],
  { ttl, datacenter, port, service, shuffle, countsAsHealthy }: Selection,
): AnswerSet {
  const local = context.isLocal(datacenter)
  const shared: AnswerContext = {
    context,
    question,
    ttl,
    port,
    datacenter: local ? context.profile.datacenter : datacenter,
    wan: !local && context.profile.translateWanAddresses,
  }
  const isSrv = question.type === recordType.SRV
  const { served, best, nearest } = selectInstances(context.profile, named, {
    service,
    serveCritical: context.serveCritical(service),
    countsAsHealthy,
    recordOf: one => recordKind(shared, one),
    // A query with `Near` has its own idea of distance.
    mayPrefer: !isSrv && local && shuffle,
  })
  question.observer?.onSelected(served, datacenter)
  if (served.instances.length === 0) return noSuchName(context, question)
  // Only SRV records can tell the client which instances are backups.
  const instances = isSrv ? served.instances : (nearest?.instances ?? best)
  if (served.unhealthy.size > 0 && instances.some(one => served.unhealthy.has(one)))
    context.critical = { instances: [...served.unhealthy], datacenter: local ? '' : datacenter }
  if (nearest !== undefined)
    question.observer?.onFarther(
      best.filter(one => !nearest.isMember(one)),
      nearest.proximity,
    )
  const isAddressQuery = question.type === recordType.A || question.type === recordType.AAAA
  return isAddressQuery && shuffle && context.profile.isWeighted(service)
    ? weightedRecordsOf(shared, instances)
    : recordsOf(shared, instances, shuffle)
}

/** Applies `dns_config.weighted`. As in any answer, host names are used only if there are no addresses. */
function weightedRecordsOf(shared: AnswerContext, instances: readonly Instance[]): AnswerSet {
  const { context, question } = shared
  const addresses = weightedUnits(instances, one => addressUnit(shared, one))
  const units = addresses.length > 0 ? addresses : weightedUnits(instances, one => hostUnit(shared, one))
  if (units.length === 0) return noData(context, question)
  question.observer?.onWeighted(instances.filter(one => weightOf(one) === 0))
  for (const { instance } of units) question.observer?.onRecord(instance, endpointOf(shared, instance))
  const weights = units.map(({ weight }) => weight)
  return answerSet(context, { units, weights, shuffled: true, isCounted: true, oneOf: true })
}

function recordsOf(shared: AnswerContext, instances: readonly Instance[], shuffle: boolean): AnswerSet {
  const { context, question } = shared
  const unitsOf = (unitOf: (instance: Instance) => RecordUnit | undefined): readonly RecordUnit[] =>
    sampleUnits(context, instances, shuffle, instance => {
      const unit = unitOf(instance)
      if (unit !== undefined) question.observer?.onRecord(instance, endpointOf(shared, instance))
      return unit
    })
  const fields = { shuffled: shuffle, isCounted: true }
  if (question.type === recordType.SRV) {
    const units = unitsOf(instance => srvUnit(shared, instance))
    return units.length === 0 ? noData(context, question) : answerSet(context, { ...fields, units })
  }
  const addresses = answersAddress(question.type) ? unitsOf(instance => addressUnit(shared, instance)) : []
  if (addresses.length > 0)
    return answerSet(context, { ...fields, units: addresses, limit: context.profile.aRecordLimit })
  // A CNAME cannot coexist with other records, so use a host name only if there are no addresses, and use only one.
  const aliases = answersAddress(question.type)
    ? unitsOf(instance => hostUnit(shared, instance))
    : instances.some(instance => targetOf(shared, instance) === 'address')
      ? []
      : unitsOf(instance => aliasUnit(shared, instance))
  return aliases.length === 0
    ? noData(context, question)
    : answerSet(context, { ...fields, units: aliases, oneOf: true })
}

function endpointOf(shared: AnswerContext, instance: Instance): InstanceEndpoint | undefined {
  const { question, wan, port } = shared
  const target = answersAddress(question.type) ? instanceAddress(shared, instance, question.type) : undefined
  if (target === undefined) return undefined
  const address = 'host' in target ? target.host : target.text
  return { address, port: servicePort(instance, wan, port), weight: weightOf(instance) }
}

/** Returns what an instance contributes to the answer: a record of its own, a CNAME, or nothing. */
function recordKind(shared: AnswerContext, instance: Instance): 'record' | 'alias' | undefined {
  const { question } = shared
  if (question.type === recordType.SRV) return 'record'
  const address = instanceAddress(shared, instance, question.type)
  if (address === undefined) return undefined
  if ('ip' in address) return 'record'
  return isDomainName(address.host) && !isQueriedName(address, question) ? 'alias' : undefined
}

/** Excludes TXT: Consul 1.10 answers that question with addresses, and BIND rejects such an answer. */
const answersAddress = (type: number): boolean =>
  type === recordType.A || type === recordType.AAAA || type === recordType.ANY

/**
 * Returns the CNAME for a non-address question about a service whose instances all have host names (RFC 1034, 3.6.2).
 */
function aliasUnit(shared: AnswerContext, instance: Instance): RecordUnit | undefined {
  const target = targetOf(shared, instance)
  if (typeof target === 'string') return undefined
  const cname: DnsRecord = { type: 'CNAME', name: shared.question.name, ttl: shared.ttl, target: target.host }
  return { key: target.host.toLowerCase(), answers: [cname], additional: [] }
}

const targetOf = (shared: AnswerContext, instance: Instance): ReturnType<typeof classifyTarget> =>
  classifyTarget(shared.question, type => instanceAddress(shared, instance, type))

/** Returns an instance's address for a question type. */
function instanceAddress({ question, wan }: AnswerContext, instance: Instance, type: number): DnsTarget | undefined {
  const serviceAddress = serviceDnsAddress(instance, type, wan)
  const node = nodeDnsAddress(instance.node, type, wan)
  // A service whose address is its own DNS name would cause a loop, so use the node's address.
  return serviceAddress === undefined
    ? instance.service.address === ''
      ? node
      : undefined
    : isQueriedName(serviceAddress, question)
      ? node
      : serviceAddress
}

function addressUnit(shared: AnswerContext, instance: Instance): RecordUnit | undefined {
  const { question, ttl } = shared
  const address = instanceAddress(shared, instance, question.type)
  if (address === undefined || 'host' in address) return undefined
  return { key: address.hex, answers: [addressRecord(question.name, ttl, address.ip)], additional: [] }
}

function hostUnit(shared: AnswerContext, instance: Instance): RecordUnit | undefined {
  const { context, question, ttl } = shared
  const address = instanceAddress(shared, instance, question.type)
  if (address === undefined || 'ip' in address || !isDomainName(address.host) || isQueriedName(address, question))
    return undefined
  const cname: DnsRecord = { type: 'CNAME', name: question.name, ttl, target: address.host }
  return {
    key: address.host.toLowerCase(),
    answers: [cname, ...resolveHost(context, question, address.host, ttl)],
    additional: [],
  }
}

const isQueriedName = (address: { ip: Uint8Array } | { host: string }, question: ZoneQuestion): boolean =>
  'host' in address && sameName(address.host, question.name)

function srvUnit(shared: AnswerContext, instance: Instance): RecordUnit | undefined {
  const { context, question, ttl, wan } = shared
  const target = srvTarget(shared, instance)
  const port = servicePort(instance, wan, shared.port)
  // Data that comes from Consul, or that an earlier release has stored, can have any number as a port.
  if (target === undefined || portRangeError(port) !== undefined) return undefined
  const priority = priorityOf(instance)
  const weight = weightOf(instance)
  const answer: DnsRecord = { type: 'SRV', name: question.name, ttl, priority, weight, port, target: target.name }
  const owner = nodeName(shared, instance)
  const texts =
    context.profile.additionalNodeMeta && isDomainName(owner) ? metadataRecords(context, instance.node, owner, ttl) : []
  return {
    key: `${instance.node.node} ${instance.service.address} ${port}`,
    priority,
    answers: [answer],
    additional: [...target.records, ...texts],
  }
}

interface SrvTarget {
  readonly name: string
  readonly records: readonly DnsRecord[]
}

function srvTarget(shared: AnswerContext, instance: Instance): SrvTarget | undefined {
  const { context, question, ttl, wan } = shared
  const serviceAddress = serviceDnsAddress(instance, recordType.ANY, wan)
  const node = nodeDnsAddress(instance.node, recordType.ANY, wan)
  if (serviceAddress === undefined || isQueriedName(serviceAddress, question))
    return node === undefined ? undefined : nodeTarget(shared, instance, node)
  // A loopback address is useless to clients on other machines, so return the node's address.
  if (
    'ip' in serviceAddress
    && isLoopback(serviceAddress.ip)
    && node !== undefined
    && 'ip' in node
    && !isLoopback(node.ip)
  )
    return nodeTarget(shared, instance, node)
  if ('ip' in serviceAddress) return addressTarget(shared, serviceAddress.ip)
  return isDomainName(serviceAddress.host)
    ? { name: serviceAddress.host, records: resolveHost(context, question, serviceAddress.host, ttl) }
    : undefined
}

function nodeTarget(
  shared: AnswerContext,
  instance: Instance,
  node: { ip: Uint8Array; text: string } | { host: string },
): SrvTarget | undefined {
  const { context, question, ttl } = shared
  if ('host' in node) {
    return isDomainName(node.host)
      ? { name: node.host, records: resolveHost(context, question, node.host, ttl) }
      : undefined
  }
  const name = nodeName(shared, instance)
  // The node's name can stand for the node's own address only, and only if it is a valid DNS name.
  if (!isDomainName(name) || node.text !== instance.node.address) return addressTarget(shared, node.ip)
  return {
    name,
    records: [context.once(`${name} ${addressToHex(node.ip)}`, () => addressRecord(name, ttl, node.ip))],
  }
}

function addressTarget({ context, question, ttl, datacenter }: AnswerContext, ip: Uint8Array): SrvTarget {
  const name = `${addressToHex(ip)}.addr.${datacenter}.${context.profile.answerDomain(question.zone)}`
  return { name, records: [context.once(name, () => addressRecord(name, ttl, ip))] }
}

const nodeName = ({ context, question, datacenter }: AnswerContext, { node }: Instance): string =>
  `${node.node}.node.${datacenter}.${context.profile.answerDomain(question.zone)}`
