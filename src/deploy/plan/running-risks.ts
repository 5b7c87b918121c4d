import { memoizeWeakly } from '../../lib/data/memoize.js'
import type { Risks } from '../stages/batches.js'
import { serviceName } from '../stages/definitions.js'
import { lower, namesOf, type DeclaredNames } from './declared-names.js'
import type { RunningService } from './types.js'

const writtenTags = memoizeWeakly(
  ({ instances }: DeclaredNames): ReadonlySet<string> =>
    new Set([...instances.values()].flatMap(({ service, tags }) => namesOf(service, tags).slice(1))),
)

/**
 * Adds what runs on a host to the risks that its files show. A tag that may come from a check counts as a service of
 * its own, because only a host that has the tag can show that its check still passes.
 */
export function withRunning(risks: Risks, running: readonly RunningService[], before: DeclaredNames): Risks {
  const services = new Set(risks.services)
  const specific = new Map(risks.specific)
  for (const { name, tags } of running) {
    const service = serviceName({ name })
    const change = risks.specific.get(service)
    const isRemoved = change !== undefined && !risks.services.has(service)
    if (isRemoved) continue
    for (const one of namesOf(name, tags).filter(one => one === lower(name) || !writtenTags(before).has(one))) {
      services.add(serviceName({ name: one }))
      if (change !== undefined) specific.set(serviceName({ name: one }), change)
    }
  }
  return { ...risks, services, specific }
}
