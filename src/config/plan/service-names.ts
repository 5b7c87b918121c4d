// Which services a host has before and after a change. As in DNS, the case of a name does not matter.
import { addTo } from '../../lib/data/grouped.js'
import { compareText } from '../../lib/text/text-order.js'
import type { Declared, ObjectDefinition, ServiceDefinition } from '../types.js'
import type { Comparison } from './compare.js'

/** The names are in lower case, and include the services of the external nodes that the host declares. */
export interface ServiceNames {
  readonly before: ReadonlySet<string>
  readonly after: ReadonlySet<string>
}

type Named = Pick<ServiceDefinition, 'name'>

export function serviceNames({ before, after, retained }: Comparison): ServiceNames {
  const namesOf = (services: readonly Named[]) =>
    new Set(services.map(({ name }) => after.load.secrets.mask(name).toLowerCase()))
  const stillRunning = retained.flatMap((change): readonly Named[] => {
    if (change.op !== 'remove') return []
    if (change.kind === 'service') return [change.before.definition]
    return change.kind === 'node' ? externalServices(change.before.definition) : []
  })
  return {
    before: namesOf(servicesIn(before.load.declared)),
    after: namesOf([...servicesIn(after.load.declared), ...stillRunning]),
  }
}

const servicesIn = ({ services, objects }: Declared) => [
  ...[...services.values()].map(({ definition }) => definition),
  ...[...objects.values()].flatMap(({ definition }) => externalServices(definition)),
]

const externalServices = (object: ObjectDefinition) => (object.kind === 'node' ? object.services : [])

/** Returns the services that no host has any longer, each with the hosts that had it. */
export function lostServices(hosts: ReadonlyMap<string, ServiceNames>): readonly (readonly [string, string[]])[] {
  const remaining = new Set([...hosts.values()].flatMap(({ after }) => [...after]))
  const lost = new Map<string, string[]>()
  for (const [host, { before }] of hosts) for (const name of before) if (!remaining.has(name)) addTo(lost, name, host)
  return [...lost].sort(([a], [b]) => compareText(a, b))
}
