// Remembers which instances were in DNS before a deployment, so that it cannot pass one that it broke off as a standby.
import { serviceGroup, type ObservedCheck, type ObservedInstance } from '../../model/observed-check.js'
import type { TrackedChecks } from './tracked-checks.js'

/** The name of each served instance in lower case, by its group. The node has an entry too, so it is never empty. */
export type Served = ReadonlyMap<string, string>

export const onlyNode: Served = new Map([[serviceGroup(''), '']])

/**
 * Adds the instances that are up. One that is down or gone remains while a deployment may be to blame for that.
 * @param before undefined if it is unknown what was served, in which case every instance may have been
 */
export function nextServed(
  before: Served | undefined,
  instances: readonly ObservedInstance[],
  { flagged }: TrackedChecks,
  isDeploying: boolean,
): Served {
  const unexcused = [...flagged.values()].filter(({ blame }) => blame.kind !== 'critical')
  const groups = new Set(unexcused.map(({ check }) => check?.group))
  const names = new Set(unexcused.map(({ check }) => check?.service.toLowerCase()))
  const retained = [...(before ?? [])].filter(([group, name]) => isDeploying || groups.has(group) || names.has(name))
  const current = instances
    .filter(({ isUp }) => isUp || before === undefined)
    .map(({ group, service }) => [group, service.toLowerCase()] as const)
  const served = new Map([...onlyNode, ...retained, ...current])
  const isSame = before?.size === served.size && [...served].every(([group, name]) => before.get(group) === name)
  return isSame ? before : served
}

/** An instance remains the same if a commit changes either its ID or its name. */
export const wasServed = (served: Served, { group, service }: ObservedCheck): boolean =>
  served.has(group) || [...served.values()].includes(service.toLowerCase())
