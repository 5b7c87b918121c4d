import { shuffled } from '../../lib/data/shuffled.js'
import { addressRecord, formatAddress } from './addresses.js'
import { answerSet, fixedAnswers, soaRecord, type ZoneQuestion } from '../cache/answer-sets.js'
import type { LookupContext } from '../lookup-context.js'
import { isHealthy } from './health.js'
import { nodeDnsAddress } from './instance-addresses.js'
import { isDomainName } from '../names.js'
import { recordType } from '../wire/protocol.js'
import { unitsOf, type AnswerSet, type DnsRecord } from './records.js'

/** The service whose instances are the servers. */
const serversService = 'consul'
const maxNameServers = 3

/** Answers SOA and NS questions, which get the same answer for any name in the zone. */
export function answerApex(gathering: LookupContext, ask: ZoneQuestion): AnswerSet {
  const { servers, glue } = nameServers(gathering, ask)
  // The choice of three servers is random, so the answer must not be cached for long.
  gathering.keepFor(1000)
  if (ask.type === recordType.SOA) {
    const soa = soaRecord(gathering, ask)
    return fixedAnswers(gathering, [soa], { authority: servers, additional: glue })
  }
  // Do not assert that there are no servers if ACLs may be hiding them.
  const authority = servers.length === 0 && !gathering.isFiltered ? [soaRecord(gathering, ask)] : []
  return answerSet(gathering, { units: unitsOf(servers), additional: glue, authority })
}

function nameServers(gathering: LookupContext, ask: ZoneQuestion): { servers: DnsRecord[]; glue: DnsRecord[] } {
  const { domain, datacenter, nodeTtl, onlyPassing } = gathering.profile
  const servers: DnsRecord[] = []
  const glue: DnsRecord[] = []
  const healthy = (gathering.instances('', serversService) ?? []).filter(instance => isHealthy(instance, onlyPassing))
  for (const { node } of shuffled(healthy, gathering.random)) {
    const name = `${node.node}.node.${datacenter}.${domain}`
    if (!isDomainName(name)) continue
    servers.push({ type: 'NS', name: ask.zone, ttl: nodeTtl, target: name })
    const place = nodeDnsAddress(node, recordType.ANY, false)
    if (place !== undefined && 'ip' in place) glue.push(addressRecord(name, nodeTtl, place.ip))
    if (servers.length === maxNameServers) break
  }
  return { servers, glue }
}

/**
 * Answers a reverse lookup with the node or service that has the address, regardless of the question type. Returns
 * undefined if there is none.
 */
export function answerReverse(
  gathering: LookupContext,
  ask: ZoneQuestion,
  address: Uint8Array | undefined,
): AnswerSet | undefined {
  if (address === undefined) return undefined
  const { datacenter, domain } = gathering.profile
  const found = gathering.nameOf(formatAddress(address))
  if (found === undefined) return undefined
  const target =
    'node' in found ? `${found.node}.node.${datacenter}.${domain}` : `${found.service}.service.${datacenter}.${domain}`
  return isDomainName(target) ? fixedAnswers(gathering, [{ type: 'PTR', name: ask.name, ttl: 0, target }]) : undefined
}
