import type { Instance } from '../../catalog/index.js'
import { sameName } from '../../lib/text/same-name.js'
import type { Profile } from '../profile.js'

/** What the instances of an address answer share with the agent. */
export type Proximity = 'node' | 'zone' | 'region'

const searchOrders = { off: [], zone: ['zone', 'region'], node: ['node', 'zone', 'region'] } as const

interface Group {
  readonly proximity: Proximity
  readonly instances: readonly Instance[]
  isMember(instance: Instance): boolean
}

/**
 * Returns the nearest group with enough instances that `dns_config.prefer` allows; undefined means all instances.
 * @param hasAddress only these count, so that a preference never empties the answer for an address family
 */
export function nearestGroup(
  profile: Profile,
  service: string,
  instances: readonly Instance[],
  hasAddress: (instance: Instance) => boolean,
): Group | undefined {
  for (const proximity of searchOrders[profile.prefer(service)]) {
    const isMember = (one: Instance): boolean => isNear(profile, proximity, one)
    const near = instances.filter(one => isMember(one) && hasAddress(one))
    if (near.length >= profile.preferMinInstances(service)) return { proximity, instances: near, isMember }
  }
  return undefined
}

function isNear({ nodeName, locality: own }: Profile, proximity: Proximity, { node, service }: Instance): boolean {
  if (proximity === 'node') return sameName(node.node, nodeName)
  const locality = service.locality ?? node.locality
  if (own.region === '' || locality?.region !== own.region) return false
  return proximity === 'region' || (own.zone !== '' && locality.zone === own.zone)
}
