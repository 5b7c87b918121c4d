import type { MemberStatus } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import type { ChangeEntry } from '../../model/changes.js'
import type { LogFile } from '../storage.js'
import { isCopied, type Inventory } from './plan.js'

export interface InventoryResponse extends Inventory {
  /** The entries that it has only in memory. */
  readonly unwritten: readonly ChangeEntry[]
}

/** Another server of the datacenter. Its requests time out by themselves. */
export interface PeerServer {
  readonly id: string
  readonly state: MemberStatus
  /** Resolves to undefined if it has no part in copying: its change log is disabled, or not open yet. */
  inventory(): Promise<InventoryResponse | undefined>
  readBytes(file: LogFile, from: number): Promise<Buffer>
}

interface PeerRecord {
  request?: Promise<void> | undefined
  /** Its last response, and when that was requested, in Unix ms. */
  last?: { readonly inventory: InventoryResponse; readonly at: number } | undefined
  /** Since when its requests have failed, in monotonic ms. */
  failingSince?: number | undefined
  /** An earlier response whose files are not known to be copied yet. */
  awaited?: PeerRecord['last']
  copiedUntil: number
}

/** For how many ms a server that does not respond is expected back. */
const awayMs = 600_000
/** How old an entry may be that is still on its way to a server's files, in ms. */
const bufferedMs = 1000

/** What the other servers have reported about their files. */
export class PeerInventories {
  readonly #servers: () => readonly PeerServer[]
  readonly #clock: Clock
  readonly #records = new Map<string, PeerRecord>()

  constructor(servers: () => readonly PeerServer[], clock: Clock) {
    this.#servers = servers
    this.#clock = clock
  }

  /** The IDs of the servers whose last request has succeeded. */
  get reachable(): readonly string[] {
    return [...this.#records].flatMap(([id, { last, failingSince }]) => (last && failingSince === undefined ? id : []))
  }

  /** Whether a server has recently stopped responding without leaving. */
  get isServerAway(): boolean {
    const now = this.#clock.monotonic()
    return this.#servers().some(({ id, state }) => {
      const { request, failingSince = request && now } = this.#records.get(id) ?? {}
      return state !== 'left' && failingSince !== undefined && now - failingSince < awayMs
    })
  }

  /** Requests the inventories, and returns those that arrive in time. */
  async fetch(ms: number): Promise<readonly { readonly server: PeerServer; readonly inventory: Inventory }[]> {
    const servers = this.#servers()
    // A server that is no longer a member may be removed from Raft a little later.
    for (const [id, record] of this.#records)
      if (!servers.some(server => server.id === id)) {
        const now = this.#clock.monotonic()
        if (now - (record.failingSince ??= now) > awayMs) this.#records.delete(id)
      }
    const responses = servers.map(async server => {
      const record = this.#records.get(server.id) ?? { copiedUntil: 0 }
      this.#records.set(server.id, record)
      // One that has left still serves its last entries for some seconds.
      if (record.failingSince !== undefined && (server.state === 'left' || server.state === 'failed')) return []
      const request = (record.request ??= this.#request(server, record))
      const isInTime = await waitAtMost(
        this.#clock,
        ms,
        request.then(() => record.failingSince === undefined),
      )
      return isInTime === true && record.last !== undefined ? [{ server, inventory: record.last.inventory }] : []
    })
    return (await Promise.all(responses)).flat()
  }

  /** Records how far each server's entries have been copied, given the inventories of all that respond. */
  recordProgress(inventories: readonly Inventory[]): void {
    for (const [id, record] of this.#records) {
      const others = inventories.filter(({ server }) => server !== id)
      const copied = [record.last, record.awaited].find(
        one => one && isCopied(one.inventory, others, this.#clock.now()),
      )
      if (copied !== undefined) record.copiedUntil = copied.at - bufferedMs
      if (copied !== undefined || record.awaited === undefined) record.awaited = record.last
    }
  }

  /** What remains of a server that is gone. `copiedUntil` is in Unix ms, and 0 if it is unknown. */
  remainsOf(id: string): { readonly copiedUntil: number; readonly unwritten: readonly ChangeEntry[] } {
    const { copiedUntil = 0, last } = this.#records.get(id) ?? {}
    return { copiedUntil, unwritten: last?.inventory.unwritten ?? [] }
  }

  async #request(server: PeerServer, record: PeerRecord): Promise<void> {
    const at = this.#clock.now()
    try {
      const inventory = await server.inventory()
      record.last = inventory && { inventory, at }
      record.failingSince = undefined
    } catch {
      record.failingSince ??= this.#clock.monotonic()
    }
    record.request = undefined
  }
}
