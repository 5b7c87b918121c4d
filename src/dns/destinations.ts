// Ranks the instances of a name as a DNS answer would, for a program that can also use the others for failover.
import type { Destination, InstanceReads, InstanceData } from '../model/catalog/destinations.js'
import { parseName } from './names.js'
import { isLocalDatacenter, type Profile } from './profile.js'
import { isHealthy, priorityOf, weightOf } from './records/health.js'
import { portNamed } from './records/instance-addresses.js'
import { matchesName, portOf, selectInstances } from './records/selection.js'
import { recordType } from './wire/protocol.js'

interface Found {
  readonly instances: readonly InstanceData[]
  readonly countsAsHealthy: (instance: InstanceData) => boolean
  readonly datacenter: string
  readonly port: string
  readonly isOrdered: boolean
}

/** @param host a DNS name of a service or a prepared query. Anything else is taken as the name of a service. */
export async function destinationsOf(
  profile: Profile,
  host: string,
  reads: InstanceReads,
): Promise<readonly Destination[]> {
  const found = await find(profile, host, reads)
  const service = found?.instances[0]?.service.name.toLowerCase()
  if (found === undefined || service === undefined) return []
  const { instances, countsAsHealthy, datacenter, port, isOrdered } = found
  const { served, nearest } = selectInstances(profile, instances, {
    service,
    serveCritical: profile.serveCritical(service),
    countsAsHealthy,
    recordOf: () => 'record',
    mayPrefer: isLocalDatacenter(profile, datacenter) && !isOrdered,
  })
  // Instances of one priority differ by their position if the nearest comes first, and otherwise by their group.
  const steps = isOrdered ? served.instances.length : 2
  const distanceOf = (one: InstanceData, at: number): number =>
    isOrdered ? at : Number(nearest?.isMember(one) === false)
  return served.instances.map((one, at) => ({
    ID: one.service.id,
    Node: one.node.node,
    Address: one.service.address || one.node.address,
    Port: portNamed(one.service, port)?.port ?? one.service.port,
    Weight: weightOf(one),
    Rank: priorityOf(one) * steps + distanceOf(one, at),
  }))
}

async function find(profile: Profile, host: string, reads: InstanceReads): Promise<Found | undefined> {
  const parsed = parseName(host.replace(/\.$/, '').split('.'), recordType.A, profile)
  if (parsed.kind === 'query')
    return isLocalDatacenter(profile, parsed.datacenter) ? ofQuery(profile, parsed.query, reads) : undefined
  const name =
    parsed.kind === 'service'
      ? parsed
      : ({ kind: 'service', zone: '', service: host, tag: '', datacenter: '' } as const)
  const { service, datacenter } = name
  return {
    instances: (await reads.ofService(service, isLocalDatacenter(profile, datacenter) ? '' : datacenter)).filter(
      matchesName(name),
    ),
    countsAsHealthy: one => isHealthy(one, profile.onlyPassing),
    datacenter,
    port: portOf(name),
    isOrdered: false,
  }
}

async function ofQuery({ criticalRequest }: Profile, query: string, reads: InstanceReads): Promise<Found | undefined> {
  const some = criticalRequest.withCritical === true ? 'last-resort' : 'none'
  const result = await reads.ofQuery(query, criticalRequest.withAllCritical === true ? 'all' : some)
  if (result === undefined) return undefined
  const unhealthy = new Set(result.critical)
  const instances = [...result.instances, ...result.critical]
  return { ...result, instances, countsAsHealthy: one => !unhealthy.has(one), port: '' }
}
