import { addTo } from '../../lib/data/grouped.js'
import { compareText } from '../../lib/text/text-order.js'
import { declaredData, hostName } from './definitions.js'

export type Stages = readonly (readonly string[])[]

/** What a commit does to one host. A change has the same name on all hosts, such as `service web`. */
export interface HostChanges {
  readonly host: string
  /** What the commit adds or edits, other than declared data. */
  readonly edits: readonly string[]
  /** What the host no longer has at all. */
  readonly removals: readonly string[]
  /** The services of which the host gets its first instance. */
  readonly gains: readonly string[]
  /** The services of which the host loses its last instance. */
  readonly losses: readonly string[]
  /** The declared data and the hosts that its edited definitions read. */
  readonly needs?: readonly string[]
  /** Its templates that mention a key which it starts to declare. */
  readonly readersOfNewKeys?: readonly string[]
  readonly changesData: boolean
  readonly risks: Risks
  /** The changes and services that a host with the same files has already proven. They need no canary. */
  readonly proven?: ReadonlySet<string>
}

/** Which services of a host its changes may harm. Services are named as changes are: `service web`. */
export interface Risks {
  /** The services that the host runs with the commit. */
  readonly services: ReadonlySet<string>
  /** The changes that concern all of those. */
  readonly general: readonly string[]
  /** By service, also for a removed one: its own change. Equal strings are equal changes. */
  readonly specific: ReadonlyMap<string, string>
}

/**
 * Hosts that must share a stage: either all whose declared data changes, or any other single host. A batch waits for
 * what it needs in the same way as for the new instances of a service, so its `gains` and `losses` include that too.
 */
export interface Batch extends Pick<HostChanges, 'edits' | 'removals' | 'gains' | 'losses' | 'changesData'> {
  readonly hosts: readonly string[]
}

/** A batch that loses a service, and a batch that has yet to gain it. */
interface Wait {
  readonly loser: Batch
  readonly service: string
  readonly gainer: Batch
}

/**
 * Orders the hosts so that one that gains a service precedes one that loses it, wherever that is possible. Hosts
 * whose declared data changes share a stage, so they come as late as they can if they have other changes. Otherwise
 * they come first, since the data may be the fix for a template on another host. Other ties are alphabetical, so that
 * the fix for a failed deployment reaches the same host first.
 */
export function orderedBatches(hosts: readonly HostChanges[]): readonly Batch[] {
  const pending = new PendingBatches(batchesOf(hosts))
  const order: Batch[] = []
  for (let next = pending.shift(); next !== undefined; next = pending.shift()) order.push(next)
  return order
}

function batchesOf(hosts: readonly HostChanges[]): readonly Batch[] {
  const sorted = hosts.toSorted((a, b) => compareText(a.host, b.host))
  const singles = sorted.filter(one => !one.changesData).map(one => [one])
  const data = sorted.filter(one => one.changesData)
  const isOnlyData = data.every(({ edits, removals }) => edits.length + removals.length === 0)
  return (isOnlyData ? [data, ...singles] : [...singles, data])
    .filter(members => members.length > 0)
    .map(members => ({
      hosts: members.map(one => one.host),
      edits: members.flatMap(one => unproven(one, one.edits)),
      removals: members.flatMap(one => unproven(one, one.removals)),
      gains: members.flatMap(one => [...one.gains, ...providedBy(one)]),
      losses: members.flatMap(one => [...one.losses, ...(one.needs ?? [])]),
      changesData: members.some(one => one.changesData),
    }))
}

export const unproven = ({ proven }: HostChanges, names: readonly string[]): readonly string[] =>
  names.filter(name => proven?.has(name) !== true)

const providedBy = ({ host, edits, changesData }: HostChanges): readonly string[] => [
  ...(edits.length > 0 ? [hostName(host)] : []),
  ...(changesData ? [declaredData] : []),
]

class PendingBatches {
  readonly #batches: Batch[]
  /** By service, the pending batches that gain it. */
  readonly #gainers = new Map<string, Batch[]>()
  /** The services that a batch loses, and for whose gainers it may still have to wait. */
  readonly #awaited: ReadonlyMap<Batch, Set<string>>
  /** The services that an earlier batch has gained. */
  readonly #gained = new Set<string>()

  constructor(batches: readonly Batch[]) {
    this.#batches = [...batches]
    this.#awaited = new Map(batches.map(batch => [batch, new Set(batch.losses)]))
    for (const batch of batches) for (const service of new Set(batch.gains)) addTo(this.#gainers, service, batch)
  }

  /** Removes and returns the batch that goes next. */
  shift(): Batch | undefined {
    for (let first = this.#batches[0]; first !== undefined; first = this.#batches[0]) {
      const next =
        this.#batches.find(one => (one === first || !one.changesData) && !this.#waitOf(one)) ?? this.#unblock(first)
      if (next === undefined) continue
      this.#batches.splice(this.#batches.indexOf(next), 1)
      for (const service of new Set(next.gains)) {
        const gainers = this.#gainers.get(service) ?? []
        gainers.splice(gainers.indexOf(next), 1)
        this.#gained.add(service)
      }
      return next
    }
    return undefined
  }

  #waitOf(loser: Batch): Wait | undefined {
    const awaited = this.#awaited.get(loser) ?? new Set()
    for (const service of awaited) {
      const gainer = this.#gainers.get(service)?.find(one => one !== loser)
      if (gainer !== undefined) return { loser, service, gainer }
      awaited.delete(service)
    }
    return undefined
  }

  /** Returns the batch that `start` waits for in the end. If the waits form a cycle, cancels one of them instead. */
  #unblock(start: Batch): Batch | undefined {
    const waits = new Map<Batch, Wait>()
    let batch = start
    while (!waits.has(batch)) {
      const wait = this.#waitOf(batch)
      if (wait === undefined) return batch
      waits.set(batch, wait)
      batch = wait.gainer
    }
    const onCycle = new Set([...waits.keys()].slice([...waits.keys()].indexOf(batch)))
    const cycle = this.#batches.filter(one => onCycle.has(one)).flatMap(one => waits.get(one) ?? [])
    // A service that already has a new instance stays in DNS.
    const cancelled = cycle.find(({ service }) => this.#gained.has(service)) ?? cycle[0]
    if (cancelled !== undefined) this.#awaited.get(cancelled.loser)?.delete(cancelled.service)
    return undefined
  }
}
