import { memberLeft, type Catalog, type CatalogCommand } from '../../../catalog/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import { firstOf } from '../../../lib/async/first-of.js'
import { forEachInSlices } from '../../../lib/async/in-slices.js'
import { pause } from '../../../lib/async/pause.js'
import { sameData } from '../../../lib/data/plain-data.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import { hours } from '../../../lib/time/duration.js'
import type { AclAuthorizer } from '../../../model/acl/access.js'
import { queryConsul, type ConsulApi } from '../mirror/consul-client.js'
import { nodeListPath, pruneMember, readConsulState } from './consul-state.js'
import { MachineReader, type Machine, type Machines } from './machines.js'
import { livenessRemoval, nodeRemoval, nodeUpdate, type NodeUpdate } from './operations.js'
import { planExport, type ExportPlan } from './plan.js'
import { ExportProtection, type ProtectedCopies } from './protection.js'
import { writeUpdates, type Rejection } from './write.js'
import { isAborted } from '../../../lib/async/light-signal.js'

export interface ExporterDeps {
  readonly catalog: Catalog
  /** Called for each round, which fails if it throws. */
  readonly consul: () => ConsulApi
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
  /** Why Consul did not prune a member. */
  readonly pruneError: string | undefined
}

interface RoundInput {
  readonly consul: ConsulApi
  readonly machines: Machines
  /** Of Consul's node list. */
  readonly index: number
}

/** What a round found to do. */
interface Work {
  readonly updates: readonly NodeUpdate[]
  readonly prunes: readonly string[]
  readonly blocked: readonly unknown[]
}

/** The pause after a round, in milliseconds and as a multiple of its duration. Changes meanwhile form one batch. */
const pacing = { minMs: 100, factor: 2, maxMs: 10_000 }
const failureDelayMs = 2000
/** Consul's members cannot be watched, so a round that leaves the same work undone is repeated, ever less often. */
const retryDelayMs = (undoneMs: number): number => Math.min(15_000, Math.max(250, undoneMs / 4))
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
  /** Since when Consul may lack a change, in monotonic milliseconds. */
  behindSince: number | undefined
  readonly #deps: ExporterDeps
  readonly #reader: MachineReader
  readonly #protection = new ExportProtection()
  readonly #startedAt: number
  /** The names that this leader has seen as members, and that Consul still has. */
  #seen = new Set<string>()

  constructor(deps: ExporterDeps) {
    this.#deps = deps
    this.#reader = new MachineReader(deps.catalog)
    this.#startedAt = deps.clock.monotonic()
  }

  /** Never rejects. */
  async run(closed: AbortSignal, onRound: () => void): Promise<void> {
    const { clock } = this.#deps
    let previous: { readonly work: Work; readonly since: number } | undefined
    while (!closed.aborted) {
      const startedAt = clock.monotonic()
      this.behindSince ??= startedAt
      try {
        const { input, work } = await this.#round(closed)
        const isRepeat = sameData(previous?.work, work)
        if (previous === undefined || !isRepeat) previous = { work, since: startedAt }
        const writes = work.updates.length + work.prunes.length > 0
        const isComplete = work.blocked.length + work.prunes.length === 0 && !(writes && isRepeat)
        this.error = undefined
        if (isComplete) this.behindSince = undefined
        onRound()
        await this.#pace(startedAt, closed)
        // The next round confirms the writes, and adds what did not fit.
        if (writes && !isRepeat) continue
        await this.#waitForChange(input, isComplete ? hours(1) : retryDelayMs(startedAt - previous.since), closed)
      } catch (error) {
        if (isAborted(closed)) return
        this.error = error
        this.behindSince ??= clock.monotonic()
        onRound()
        await pause(clock, failureDelayMs, closed)
      }
    }
  }

  async #round(closed: AbortSignal): Promise<{ readonly input: RoundInput; readonly work: Work }> {
    const { catalog, anyone, clock } = this.#deps
    const consul = this.#deps.consul()
    const { index, nodes, members } = await readConsulState(consul, closed)
    // A server that has lost its quorum may not know it yet.
    await catalog.barrier()
    const [machines, now] = [await this.#machines(), clock.monotonic()]
    this.#seen = new Set([...[...this.#seen].filter(key => nodes.has(key)), ...machines.keys()])
    const isObsolete = (key: string): boolean => this.#seen.has(key) || now - this.#startedAt >= unknownCopyGraceMs
    const plan = planExport({ clusterId: catalog.clusterId.get() ?? noClusterId, machines, nodes, members, isObsolete })
    const { conflicts, held, prunes } = plan
    const { copies, withheld, exposed } = await this.#protection.filter(
      plan.copies,
      { consul, anyone: await anyone(), now },
      closed,
    )
    const updates = [...plan.removals.map(nodeRemoval), ...plan.reclaimed.map(livenessRemoval)]
    await forEachInSlices(copies, ({ wanted, existing }) => {
      const update = nodeUpdate(wanted, existing)
      if (update !== undefined) updates.push(update)
    })
    const { rejections, pruneError } = await this.#write(consul, updates, prunes, closed)
    for (const machine of plan.returned) await this.#removeMember(machine)
    this.result = { nodes: copies.length, conflicts, held, withheld, exposed, rejections, pruneError }
    const blocked = [...conflicts, ...held, ...withheld, ...rejections]
    return { input: { consul, machines, index }, work: { updates, prunes, blocked } }
  }

  /** A server without a role has no cluster ID while it is alone, and so exports nothing. */
  async #machines(): Promise<Machines> {
    const clusterId = this.#deps.catalog.clusterId.get()
    return clusterId === undefined ? noMachines : this.#reader.read(clusterId)
  }

  /** Pruning a member deletes its node, so that is written in the next round, unless Consul rejects the pruning. */
  async #write(consul: ConsulApi, updates: readonly NodeUpdate[], prunes: readonly string[], closed: AbortSignal) {
    const { log } = this.#deps
    const waiting = new Set(prunes.map(name => name.toLowerCase()))
    const waits = ({ node }: NodeUpdate): boolean => waiting.has(node.toLowerCase())
    const prune = async (name: string): Promise<string | undefined> => {
      const error = await pruneMember(consul, name, closed)
      if (error === undefined) log.info("pruned a machine that has moved from Consul's members", { node: name })
      return error
    }
    const [rejections, ...errors] = await Promise.all([
      writeUpdates(
        consul,
        updates.filter(update => !waits(update)),
        closed,
      ),
      ...prunes.slice(0, maxPrunesPerRound).map(prune),
    ])
    const pruneError = errors.find(error => error !== undefined)
    const late = pruneError === undefined ? [] : await writeUpdates(consul, updates.filter(waits), closed)
    return { rejections: [...rejections, ...late], pruneError }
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

  #pace(startedAt: number, closed: AbortSignal): Promise<void> {
    const { clock } = this.#deps
    const ms = pacing.factor * (clock.monotonic() - startedAt)
    return pause(clock, Math.min(pacing.maxMs, Math.max(pacing.minMs, ms)), closed)
  }

  /** The blocking query also ends every minute, and the round then repairs what others have changed in a copy. */
  async #waitForChange({ consul, machines, index }: RoundInput, ms: number, closed: AbortSignal): Promise<void> {
    const { catalog, clock } = this.#deps
    const localChange = async (signal: AbortSignal): Promise<void> => {
      while (!signal.aborted) {
        const [{ revision }, startedAt] = [catalog, clock.monotonic()]
        if ((await this.#machines()) !== machines) return
        await this.#pace(startedAt, signal)
        await catalog.wait(catalog.topics.all(), revision, hours(1), signal)
      }
    }
    await firstOf<unknown>(
      closed,
      localChange,
      signal => queryConsul(consul, nodeListPath, index, signal),
      signal => pause(clock, ms, signal),
    )
  }
}

const noMachines: Machines = new Map()
/** Equals no mark. */
const noClusterId = 'none'
