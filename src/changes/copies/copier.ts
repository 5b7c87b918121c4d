import { randomUUID } from 'node:crypto'
import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { pause } from '../../lib/async/pause.js'
import type { Problem } from '../../lib/problem.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { printableLines } from '../../lib/text/printable.js'
import type { ChangeLog } from '../change-log.js'
import type { ChangeFiles } from '../files.js'
import { diskRemedy, failureText, type LogFile } from '../storage.js'
import { PeerInventories, type InventoryResponse, type PeerServer } from './peers.js'
import { plannedTransfers, servedCopies, surplusCopies, type Inventory, type Transfer } from './plan.js'

export interface CopierDeps {
  /** This server's node ID. */
  readonly self: string
  readonly files: Pick<ChangeFiles, 'list' | 'appendCopy' | 'deleteCopy'>
  readonly changeLog: Pick<ChangeLog, 'settings' | 'unwritten'>
  readonly servers: () => readonly PeerServer[]
  readonly clock: Clock
  readonly log: Logger
}

const roundMs = 2000
/** How long a search waits to learn which copies it must include. */
const searchWaitMs = 300
/** One request fetches this much, and is followed by a pause, so that a backlog leaves the CPU to other work. */
export const maxChunkBytes = 256 * 1024
const chunkPauseMs = 10
/** After a failed write, the other servers make the copies for this long. */
const retryMs = 30_000
export const maxUnwrittenEntries = 200

/** Fetches this server's share of the other servers' files, so that each file is on two servers. */
export class ChangeCopier {
  readonly #deps: CopierDeps
  readonly #peers: PeerInventories
  readonly #closed = closingController()
  #failure: { readonly cause: string; readonly since: number; readonly retryAt: number } | undefined

  constructor(deps: CopierDeps) {
    this.#deps = deps
    this.#peers = new PeerInventories(deps.servers, deps.clock)
  }

  /** Copies until it is closed. Never rejects. */
  async run(): Promise<void> {
    const { clock } = this.#deps
    while (!this.#closed.signal.aborted) {
      const nextAt = clock.monotonic() + roundMs
      await this.round()
      await pause(clock, Math.max(chunkPauseMs, nextAt - clock.monotonic()), this.#closed.signal)
    }
  }

  /** Never rejects. A backlog takes several rounds, so that it does not delay the copies of new entries. */
  async round(): Promise<void> {
    const { self, files, clock } = this.#deps
    try {
      const peers = await this.#peers.fetch(roundMs)
      const own = this.#inventoryOf(await files.list())
      const staying = [own, ...peers.flatMap(({ server, inventory }) => (server.state === 'left' ? [] : inventory))]
      const leaving = peers.flatMap(({ inventory }) =>
        staying.includes(inventory) ? [] : { ...inventory, sources: [] },
      )
      this.#peers.recordProgress(staying)
      for (const copy of surplusCopies(self, staying)) await files.deleteCopy(copy)
      const deadline = clock.monotonic() + roundMs
      const conditions = { now: clock.now(), isServerAway: this.#peers.isServerAway }
      const transfers = plannedTransfers([...staying, ...leaving], conditions).filter(({ to }) => to === self)
      // A source that hangs must not delay the others.
      const fetchFrom = async (server: PeerServer): Promise<void> => {
        for (const transfer of transfers)
          if (transfer.source.server === server.id) await this.#fetch(server, transfer, deadline)
      }
      await Promise.all(peers.map(({ server }) => fetchFrom(server)))
      if (own.retention !== undefined) this.#failure = undefined
    } catch (error) {
      this.#fail(error)
    }
  }

  async inventory(): Promise<InventoryResponse> {
    const { files, changeLog } = this.#deps
    return { ...this.#inventoryOf(await files.list()), unwritten: changeLog.unwritten().slice(-maxUnwrittenEntries) }
  }

  /** Returns the copies among this server's files that no other server searches. */
  async served(files: readonly LogFile[]): Promise<readonly LogFile[]> {
    const peers = await this.#peers.fetch(searchWaitMs)
    const searching = peers.filter(({ server }) => server.state === 'alive').map(({ inventory }) => inventory)
    return servedCopies(this.#deps.self, [this.#inventoryOf(files), ...searching])
  }

  /** Stores what a removed server had only in memory. Returns until when its entries were copied; 0 if unknown. */
  serverRemoved(id: string): number {
    const { files, changeLog, clock } = this.#deps
    const { copiedUntil, unwritten } = this.#peers.remainsOf(id)
    const bytes = Buffer.from(printableLines(unwritten.map(entry => `${JSON.stringify(entry)}\n`).join('')))
    // Under that server's ID, the file would move cursors past what the server records if it returns.
    const copy = { copyOf: randomUUID(), id: Math.floor(clock.now()), size: 0, modifiedAt: clock.now() }
    if (bytes.length > 0) files.appendCopy(copy, bytes, changeLog.settings).catch(this.#fail)
    return unwritten.length < maxUnwrittenEntries ? copiedUntil : 0
  }

  readonly problems = (): readonly Problem[] => {
    if (this.#failure === undefined) return []
    const cause = `this server cannot store copies of the other servers' changes: ${this.#failure.cause}`
    return [
      { code: 'change-log-copy-failed', subject: 'change log', cause, remedy: diskRemedy, since: this.#failure.since },
    ]
  }

  close(): void {
    this.#closed.abort()
  }

  #inventoryOf(files: readonly LogFile[]): Inventory {
    const { self, changeLog, clock } = this.#deps
    const { maxAge, maxBytes } = changeLog.settings
    const retention = clock.monotonic() < (this.#failure?.retryAt ?? -Infinity) ? undefined : { maxAge, maxBytes }
    return { server: self, files, retention, sources: this.#peers.reachable }
  }

  /** If the source fails, the next round tries again. */
  async #fetch(server: PeerServer, { source: { file }, offset }: Transfer, deadline: number): Promise<void> {
    const { files, changeLog, clock } = this.#deps
    for (let size = offset; size < file.size && clock.monotonic() < deadline;) {
      const part = { ...file, size: Math.min(file.size, size + maxChunkBytes) }
      const bytes = await server.readBytes(part, size).catch(() => Buffer.alloc(0))
      if (bytes.length === 0 || this.#closed.signal.aborted) return
      await files.appendCopy({ ...file, copyOf: file.copyOf ?? server.id, size }, bytes, changeLog.settings)
      size += bytes.length
      if (size < file.size) await pause(clock, chunkPauseMs)
    }
  }

  readonly #fail = (error: unknown): void => {
    const { clock, log } = this.#deps
    const cause = failureText(error)
    if (this.#failure === undefined) log.warn("failed to copy another server's changes", { error: cause })
    this.#failure = { cause, since: this.#failure?.since ?? clock.now(), retryAt: clock.monotonic() + retryMs }
  }
}
