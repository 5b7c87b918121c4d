// Applies `dns_config.serve_critical` to the instances of a name.
import type { Instance } from '../../catalog/index.js'
import type { InstanceData } from '../../model/catalog/destinations.js'
import { servedForQuery, type InstanceHealth, type ServeCritical } from '../../model/catalog/serve-critical.js'
import { priorityOf } from './health.js'

export interface ServedInstances<One = Instance> {
  /** A backup that replaces unhealthy instances has their priority. */
  readonly instances: readonly One[]
  /** Those of them that are not healthy. */
  readonly unhealthy: ReadonlySet<One>
  /** The setting, if it has changed the selection. */
  readonly appliedSetting?: Exclude<ServeCritical, false>
}

interface NamedInstances<One> {
  readonly instances: readonly One[]
  readonly healthOf: (instance: One) => InstanceHealth
  /** What an instance contributes to the answer; undefined if it has no address of the queried family. */
  readonly recordOf: (instance: One) => 'record' | 'alias' | undefined
}

const none: ReadonlySet<never> = new Set()

export function servedInstances<One extends InstanceData>(
  { instances, healthOf, recordOf }: NamedInstances<One>,
  setting: ServeCritical,
): ServedInstances<One> {
  if (setting === false) return { instances: instances.filter(one => healthOf(one) === 'healthy'), unhealthy: none }
  const all = instances.map(instance => ({ instance, health: healthOf(instance), priority: priorityOf(instance) }))
  const inService = all.filter(({ health }) => health !== 'out-of-service')
  const chosen = servedForQuery(inService, setting, ({ instance }) => recordOf(instance))
  const priorities = new Map(chosen.map(({ instance, priority }) => [instance, priority]))
  const selected: One[] = []
  const unhealthy = new Set<One>()
  let hasPromoted = false
  for (const { instance, health, priority: own } of inService) {
    const priority = priorities.get(instance) ?? own
    if (health !== 'healthy' && !priorities.has(instance)) continue
    if (health !== 'healthy') unhealthy.add(instance)
    hasPromoted ||= priority !== own
    selected.push(priority === own ? instance : { ...instance, service: { ...instance.service, priority } })
  }
  return { instances: selected, unhealthy, ...((hasPromoted || unhealthy.size > 0) && { appliedSetting: setting }) }
}
