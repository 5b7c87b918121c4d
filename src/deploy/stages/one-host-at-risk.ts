// While a change is unproven for a service, a stage holds at most one host of that service.
import { compareText } from '../../lib/text/text-order.js'
import type { HostChanges, Risks, Stages } from './batches.js'

/**
 * Splits the stages that break the invariant, and assumes that each stage passes. Hosts whose declared data changes
 * stay together, and count as one.
 */
export function withOneHostAtRisk(stages: Stages, hosts: readonly HostChanges[]): Stages {
  const byName = new Map(hosts.map(host => [host.host, host]))
  const unproven = new UnprovenServices(hosts)
  const result: (readonly string[])[] = []
  for (const stage of stages) {
    const members = stage.flatMap(name => byName.get(name) ?? [])
    const together = members.filter(({ changesData }) => changesData)
    const singles = members.filter(({ changesData }) => !changesData).map(host => [host])
    let waiting: readonly Unit[] = together.length === 0 ? singles : [...singles, together]
    while (waiting.length > 0) {
      const next = nextStage(waiting, unproven)
      const passing = [...next].flat()
      result.push(passing.map(({ host }) => host).sort(compareText))
      unproven.pass(passing)
      waiting = waiting.filter(unit => !next.has(unit))
    }
  }
  return result
}

type Unit = readonly HostChanges[]

/** If not all can go, those that have something to prove go first. */
function nextStage(waiting: readonly Unit[], unproven: UnprovenServices): ReadonlySet<Unit> {
  const all = withDistinctServices(waiting, unproven)
  if (all.size === waiting.length) return all
  const canaries = waiting.filter(unit => unit.some(host => unproven.hasAnyOf(host)))
  return canaries.length === 0 ? all : withDistinctServices(canaries, unproven)
}

function withDistinctServices(units: readonly Unit[], unproven: UnprovenServices): ReadonlySet<Unit> {
  const taken = new Set<string>()
  const chosen = new Set<Unit>()
  for (const unit of units) {
    if ([...taken].some(service => unit.some(({ risks }) => involves(risks, service)))) continue
    chosen.add(unit)
    for (const service of unproven.all) if (unit.some(({ risks }) => involves(risks, service))) taken.add(service)
  }
  return chosen
}

const involves = ({ services, specific }: Risks, service: string): boolean =>
  services.has(service) || specific.has(service)

/** Returns the services for which a host that has passed with the changes of `prover` proves those of `host`. */
export function provenBy(prover: Risks, host: Risks, services: Iterable<string>): readonly string[] {
  const general = new Set(prover.general)
  const hasGeneral = host.general.every(change => general.has(change))
  return [...services].filter(service => {
    const own = host.specific.get(service)
    if (own !== undefined && own !== prover.specific.get(service)) return false
    return !host.services.has(service) || (hasGeneral && prover.services.has(service))
  })
}

/** The services that a host's changes concern. */
export const concernedBy = ({ services, general, specific }: Risks): ReadonlySet<string> =>
  new Set([...(general.length > 0 ? services : []), ...specific.keys()])

/** For each host that has not passed yet, the services for which its changes are unproven. */
class UnprovenServices {
  readonly #byHost = new Map<HostChanges, Set<string>>()
  /** By service, how many of those hosts have it. */
  readonly #counts = new Map<string, number>()

  constructor(hosts: readonly HostChanges[]) {
    for (const host of hosts) {
      const services = [...concernedBy(host.risks)].filter(service => host.proven?.has(service) !== true)
      if (services.length > 0) this.#byHost.set(host, new Set(services))
      for (const service of services) this.#counts.set(service, (this.#counts.get(service) ?? 0) + 1)
    }
  }

  get all(): Iterable<string> {
    return this.#counts.keys()
  }

  hasAnyOf(host: HostChanges): boolean {
    return this.#byHost.has(host)
  }

  pass(hosts: readonly HostChanges[]): void {
    for (const host of hosts) this.#prove(host, [...(this.#byHost.get(host) ?? [])])
    for (const prover of hosts)
      for (const [host, services] of this.#byHost) this.#prove(host, provenBy(prover.risks, host.risks, services))
  }

  #prove(host: HostChanges, services: readonly string[]): void {
    const remaining = this.#byHost.get(host)
    for (const service of services) {
      remaining?.delete(service)
      const count = (this.#counts.get(service) ?? 0) - 1
      if (count > 0) this.#counts.set(service, count)
      else this.#counts.delete(service)
    }
    if (remaining?.size === 0) this.#byHost.delete(host)
  }
}
