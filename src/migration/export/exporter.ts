import { memberLeft, type Catalog, type CatalogCommand } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { firstOf } from '../../lib/async/first-of.js'
import { isAborted } from '../../lib/async/light-signal.js'
import { Notifier } from '../../lib/async/notifier.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { hours } from '../../lib/time/duration.js'
import type { AclAuthorizer } from '../../model/acl/access.js'
import type { ConsulCache, ConsulSnapshot } from '../cache/consul-cache.js'
import type { ConsulApi } from '../mirror/consul-client.js'
import { earliestChange, pauseAfter, retryDelays } from '../pacing.js'
import { ExportBacklog } from './backlog.js'
import { ConsulNodeReader } from './consul-nodes.js'
import { MachineReader, type Machine, type Machines } from './machines.js'
import { pruneMember, readMembers } from './members.js'
import type { NodeUpdate } from './operations.js'
import { isSettled, planExport, type ExportInput, type ExportPlan } from './plan.js'
import { ExportProtection, type ProtectedCopies } from './protection.js'
import { CopyWriter, type Rejection, type WriteContext } from './write.js'

export interface ExporterDeps {
  readonly catalog: Catalog
  /** Called for each round, which fails if it throws. */
  readonly consul: () => ConsulApi
  readonly cache: ConsulCache
  /** Resolves with the permissions that anyone has in this cluster. */
  readonly anyone: () => Promise<readonly AclAuthorizer[]>
  readonly clock: Clock
  readonly log: Pick<Logger, 'info'>
}

/** What the last round left undone. */
export interface ExportResult extends Pick<ExportPlan, 'conflicts' | 'held'>, Omit<ProtectedCopies, 'copies'> {
  /** The number of nodes that are exported. */
  readonly nodes: number
  readonly rejections: readonly Rejection[]
  /** The nodes whose writes Consul accepts, but that differ again afterwards. */
  readonly diverging: readonly string[]
  /** Why Consul did not prune a member. */
  readonly pruneError: string | undefined
}

/** Consul's members cannot be watched, so they are polled while a node waits for them, ever less often. */
const pollDelayMs = (waitedMs: number): number => Math.min(15_000, Math.max(250, waitedMs / 4))
/** The ACLs of either cluster may change without notice. */
const idleIntervalMs = 60_000
/** After a total loss, an agent has this long to return before its copy counts as obsolete, in milliseconds. */
export const unknownCopyGraceMs = 120_000
const maxPrunesPerRound = 16

/**
 * Writes the nodes that have a muster agent into Consul's catalog. Each round compares the whole state, so a new
 * leader needs nothing from the previous one.
 */
export class Exporter {
  /** Undefined until a round has finished. */
  result: ExportResult | undefined
  /** Why the last round failed. */
  error: unknown
  readonly #deps: ExporterDeps
  readonly #reader: MachineReader
  readonly #consulNodes = new ConsulNodeReader()
  readonly #protection = new ExportProtection()
  readonly #backlog = new ExportBacklog()
  readonly #writer = new CopyWriter()
  readonly #startedAt: number
  /** The names that this leader has seen as members, and that Consul may still have. */
  #seen = new Set<string>()
  #members: ExportInput['members'] | undefined
  /** The writes that have been read back since the last round started. */
  readonly #confirmed: (readonly NodeUpdate[])[] = []
  readonly #confirmation = new Notifier()
  /** Since when each node or service has been held back. Like all times here, in monotonic milliseconds. */
  #blockedSince: ReadonlyMap<string, number> = new Map()
  /** The earliest time of a change that no round has planned yet. */
  #changedAt: number | undefined

  constructor(deps: ExporterDeps) {
    this.#deps = deps
    this.#reader = new MachineReader(deps.catalog)
    this.#startedAt = this.#changedAt = deps.clock.monotonic()
  }

  /** The age of the oldest change that Consul lacks. */
  get lagMs(): number {
    const times = [this.#changedAt ?? Infinity, this.#backlog.behindSince, ...this.#blockedSince.values()]
    return Math.max(0, this.#deps.clock.monotonic() - times.reduce((a, b) => Math.min(a, b)))
  }

  /** Never rejects. */
  async run(closed: AbortSignal, onRound: () => void): Promise<void> {
    const { clock } = this.#deps
    let failures = 0
    while (!closed.aborted) {
      const startedAt = clock.monotonic()
      try {
        const input = await this.#round(closed)
        this.error = undefined
        failures = 0
        onRound()
        await pause(clock, pauseAfter(clock.monotonic() - startedAt), closed)
        const waitingSince = clock.monotonic()
        await this.#waitForChange(input, closed)
        this.#changedAt = earliestChange(startedAt, waitingSince, clock.monotonic())
      } catch (error) {
        if (isAborted(closed)) return
        this.error = error
        this.#changedAt ??= clock.monotonic()
        onRound()
        await pause(clock, retryDelay(retryDelays, ++failures), closed)
      }
    }
  }

  async #round(closed: AbortSignal): Promise<ExportInput> {
    const { anyone, clock } = this.#deps
    const consul = this.#deps.consul()
    for (const updates of this.#confirmed.splice(0)) this.#backlog.confirmed(updates)
    const input = await this.#readInput(consul, closed)
    const plan = planExport(input)
    const now = clock.monotonic()
    const { conflicts, held, prunes } = plan
    const { copies, withheld, exposed } = await this.#protection.filter(
      plan.copies,
      { consul, anyone: await anyone(), now },
      closed,
    )
    const changedAt = this.#changedAt ?? now
    const blocked = [...[...conflicts, ...withheld].map(({ name }) => name), ...held, ...prunes]
    this.#blockedSince = new Map(blocked.map(name => [name, this.#blockedSince.get(name) ?? changedAt]))
    // Pruning a member deletes its node, so that is written in the next round, unless Consul rejects the pruning.
    const pruned = new Set(this.result?.pruneError === undefined ? prunes.map(name => name.toLowerCase()) : [])
    const writable = copies.filter(({ wanted }) => !pruned.has(wanted.node.Node.toLowerCase()))
    const updates = await this.#backlog.select({ ...plan, copies: writable }, changedAt, now)
    const [pruneError] = await Promise.all([
      this.#prune(consul, prunes, closed),
      this.#write(updates, { consul, clusterId: input.clusterId, closed }),
    ])
    for (const machine of plan.returned) await this.#removeMember(machine)
    const { rejections, diverging } = this.#backlog
    this.result = { nodes: copies.length, conflicts, held, withheld, exposed, rejections, diverging, pruneError }
    this.#changedAt = undefined
    return input
  }

  async #readInput(consul: ConsulApi, closed: AbortSignal): Promise<ExportInput> {
    const { catalog, cache, clock } = this.#deps
    const snapshot = await cache.read(closed)
    // A server that has lost its quorum may not know it yet.
    await catalog.barrier()
    const machines = await this.#machines()
    const clusterId = catalog.clusterId.get() ?? noClusterId
    const nodes = await this.#consulNodes.read(snapshot, machines, clusterId)
    if (this.#members === undefined || !isSettled({ clusterId, machines, nodes, members: this.#members }))
      this.#members = await readMembers(consul, closed)
    this.#seen = new Set([
      ...[...this.#seen].filter(key => nodes.has(key) || this.#backlog.has(key)),
      ...machines.keys(),
    ])
    const isPastGrace = clock.monotonic() - this.#startedAt >= unknownCopyGraceMs
    return { clusterId, machines, nodes, members: this.#members, isObsolete: key => isPastGrace || this.#seen.has(key) }
  }

  /** A server without a role has no cluster ID while it is alone, and so exports nothing. */
  async #machines(): Promise<Machines> {
    const clusterId = this.#deps.catalog.clusterId.get()
    return clusterId === undefined ? noMachines : this.#reader.read(clusterId)
  }

  /** Reading the nodes back may take a full read, so the changes of other nodes do not wait for it. */
  async #write(updates: readonly NodeUpdate[], context: WriteContext): Promise<void> {
    if (updates.length === 0) return
    const confirm = (): void => {
      this.#confirmed.push(updates)
      this.#confirmation.notify()
    }
    try {
      this.#backlog.written(updates, await this.#writer.write(updates, context))
    } catch (error) {
      this.#backlog.failed(updates)
      throw error
    } finally {
      const keys = updates.map(({ node }) => node.toLowerCase())
      // If this fails, so do the rounds until the cache has read everything again.
      void this.#deps.cache.refresh(keys, context.closed).then(confirm, confirm)
    }
  }

  /** Resolves with the reason of a rejection. */
  async #prune(consul: ConsulApi, names: readonly string[], closed: AbortSignal): Promise<string | undefined> {
    const prune = async (name: string): Promise<string | undefined> => {
      const error = await pruneMember(consul, name, closed)
      if (error === undefined)
        this.#deps.log.info("pruned a machine that has moved from Consul's members", { node: name })
      return error
    }
    return (await Promise.all(names.slice(0, maxPrunesPerRound).map(prune))).find(error => error !== undefined)
  }

  /** The mirror then copies the node from Consul. */
  async #removeMember({ id, name }: Machine): Promise<void> {
    const { catalog, log } = this.#deps
    const ifFailed: CatalogCommand<boolean> = state =>
      state.members.get(id)?.state === 'failed'
        ? memberLeft(id, hours(24))(state)
        : { when: [], then: [], result: false }
    if ((await catalog.execute(ifFailed, { reason: 'the machine runs a Consul agent again' })).result)
      log.info('a failed member runs a Consul agent again', { node: name })
  }

  async #waitForChange(input: ExportInput, closed: AbortSignal): Promise<void> {
    const { catalog, cache, clock } = this.#deps
    const { clusterId, machines, nodes } = input
    if (this.#confirmed.length > 0) return
    const localChange = async (signal: AbortSignal): Promise<void> => {
      while (!signal.aborted) {
        const { revision } = catalog
        const startedAt = clock.monotonic()
        if ((await this.#machines()) !== machines) return
        await pause(clock, pauseAfter(clock.monotonic() - startedAt), signal)
        await catalog.wait(catalog.topics.all(), revision, hours(1), signal)
      }
    }
    const changeInConsul = async (signal: AbortSignal): Promise<void> => {
      let snapshot: ConsulSnapshot | undefined
      do snapshot = await cache.read(signal, snapshot)
      while ((await this.#consulNodes.read(snapshot, machines, clusterId)) === nodes)
    }
    const now = clock.monotonic()
    const lastBlockedAt = [...this.#blockedSince.values()].reduce((a, b) => Math.max(a, b), -Infinity)
    const isIdle = isSettled(input) && this.#blockedSince.size === 0
    const delayMs = Math.min(this.#backlog.dueAt - now, isIdle ? idleIntervalMs : pollDelayMs(now - lastBlockedAt))
    await firstOf(
      closed,
      localChange,
      changeInConsul,
      signal => this.#confirmation.next(signal),
      signal => pause(clock, delayMs, signal),
    )
  }
}

const noMachines: Machines = new Map()
/** Equals no mark. */
const noClusterId = 'none'
