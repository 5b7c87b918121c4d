// Applies `dns_config.serve_critical` to the instances of a name.
import type { Instance } from '../../catalog/index.js'
import { servedForQuery, type InstanceHealth, type ServeCritical } from '../../model/catalog/serve-critical.js'
import { priorityOf } from './health.js'

export interface ServedInstances {
  /** A backup that replaces unhealthy instances has their priority. */
  readonly instances: readonly Instance[]
  /** Those of them that are not healthy. */
  readonly unhealthy: ReadonlySet<Instance>
  /** The setting, if it has changed the selection. */
  readonly appliedSetting?: Exclude<ServeCritical, false>
}

interface NamedInstances {
  readonly instances: readonly Instance[]
  readonly healthOf: (instance: Instance) => InstanceHealth
  /** What an instance contributes to the answer; undefined if it has no address of the queried family. */
  readonly recordOf: (instance: Instance) => 'record' | 'alias' | undefined
}

const none: ReadonlySet<Instance> = new Set()

export function servedInstances(
  { instances, healthOf, recordOf }: NamedInstances,
  setting: ServeCritical,
): ServedInstances {
  if (setting === false) return { instances: instances.filter(one => healthOf(one) === 'healthy'), unhealthy: none }
  const all = instances.map(instance => ({ instance, health: healthOf(instance), priority: priorityOf(instance) }))
  const inService = all.filter(({ health }) => health !== 'out-of-service')
  const chosen = servedForQuery(inService, setting, ({ instance }) => recordOf(instance))
  const priorities = new Map(chosen.map(({ instance, priority }) => [instance, priority]))
  const selected: Instance[] = []
  const unhealthy = new Set<Instance>()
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
