import { shuffled } from '../../lib/data/shuffled.js'
import { addressRecord, formatAddress } from './addresses.js'
import { answerSet, fixedAnswers, soaRecord, type ZoneQuestion } from '../cache/answer-sets.js'
import type { DnsLookupContext } from '../lookup-context.js'
import { isHealthy } from './health.js'
import { nodeDnsAddress } from './instance-addresses.js'
import { isDomainName } from '../../lib/net/domain-name.js'
import { recordType } from '../wire/protocol.js'
import { unitsOf, type AnswerSet, type DnsRecord } from './records.js'

/** The service whose instances are the servers. */
const serversService = 'consul'
const maxNameServers = 3

/** Answers SOA and NS questions for the name of the zone. */
export function answerApex(context: DnsLookupContext, question: ZoneQuestion): AnswerSet {
  const { servers, glue } = nameServers(context, question)
  // The choice of three servers is random, so the answer must not be cached for long.
  context.limitMaxAge(1000)
  if (question.type === recordType.SOA) {
    const soa = soaRecord(context, question)
    return fixedAnswers(context, [soa], { authority: servers, additional: glue })
  }
  // Do not assert that there are no servers if ACLs may be hiding them.
  const authority = servers.length === 0 && !context.isFiltered ? [soaRecord(context, question)] : []
  return answerSet(context, { units: unitsOf(servers), additional: glue, authority })
}

function nameServers(context: DnsLookupContext, question: ZoneQuestion): { servers: DnsRecord[]; glue: DnsRecord[] } {
  const { answerDomain, datacenter, nodeTtl, onlyPassing } = context.profile
  const servers: DnsRecord[] = []
  const glue: DnsRecord[] = []
  const healthy = (context.instances('', serversService) ?? []).filter(instance => isHealthy(instance, onlyPassing))
  for (const { node } of shuffled(healthy, context.random)) {
    const name = `${node.node}.node.${datacenter}.${answerDomain(question.zone)}`
    if (!isDomainName(name)) continue
    servers.push({ type: 'NS', name: question.zone, ttl: nodeTtl, target: name })
    const address = nodeDnsAddress(node, recordType.ANY, false)
    if (address !== undefined && 'ip' in address) glue.push(addressRecord(name, nodeTtl, address.ip))
    if (servers.length === maxNameServers) break
  }
  return { servers, glue }
}

/**
 * Answers a reverse lookup with the node or service that has the address, regardless of the question type. Returns
 * undefined if there is none.
 */
export function answerReverse(
  context: DnsLookupContext,
  question: ZoneQuestion,
  address: Uint8Array | undefined,
): AnswerSet | undefined {
  if (address === undefined) return undefined
  const { datacenter, domain } = context.profile
  const found = context.nameOf(formatAddress(address))
  if (found === undefined) return undefined
  const target =
    'node' in found ? `${found.node}.node.${datacenter}.${domain}` : `${found.service}.service.${datacenter}.${domain}`
  return isDomainName(target)
    ? fixedAnswers(context, [{ type: 'PTR', name: question.name, ttl: 0, target }])
    : undefined
}
