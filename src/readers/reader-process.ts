import { Socket } from 'node:net'
import type { Clock, Timer } from '../common/clock.js'
import { errorMessage } from '../common/errors.js'
import { nextTurn } from '../common/next-turn.js'
import { spawn, type ChildProcess, type SendHandle } from '../common/spawn.js'
import type { PassedConnection } from '../http/index.js'
import type { Batch, Revision, Store } from '../store/index.js'
import { machineTime } from './machine-time.js'
import type { FromReader, ToReader } from './reader-messages.js'

/** What a reader is started with. */
export interface ReaderProcessOptions {
  /** The program and its arguments that make a process a reader. */
  readonly command: readonly string[]
  readonly store: Store
  readonly clock: Clock
  /** Resolves when the agent answers by a revision itself. */
  readonly whenShown: (revision: Revision) => Promise<unknown>
  /** Told what the reader says beyond following the store. */
  readonly heard: (message: FromReader, reader: ReaderProcess) => void
}

/**
 * How long a change waits for a reader at most, in milliseconds, how much longer where that answers over HTTP, and how
 * long one may be behind before it is taken for stuck and ended.
 */
const timeoutMs = { change: 100, http: 400, reader: 10_000 }
/** Answers that were under way when a reader is ended may take a little less, in milliseconds. */
const endMs = 6000
/** Entries that are sent in one piece when a reader loads the catalog. */
const entriesPerPart = 2000

/** A change that somebody waits for this reader to have applied. */
interface Awaited {
  readonly count: number
  readonly done: () => void
}

/** One reader, from the start of its process to its end. */
export class ReaderProcess {
  readonly #options: ReaderProcessOptions
  readonly #child: ChildProcess
  /** Resolves with how the process ended. */
  readonly ended: Promise<string>
  /** Batches since its load began; undefined while they need not be told. */
  #early: Batch[] | undefined
  #isLoading = false
  #isLoaded = false
  #sent = 0
  #applied = 0
  #awaited: Awaited[] = []
  #isBehind = false
  /** A change is overdue. */
  #isStuck = false
  #late: Timer | undefined
  /** The reader's connections to the HTTP API by number. */
  readonly #connections = new Map<number, PassedConnection>()
  #lastConnection = 0
  /** Until then, in machine time, the reader takes what it has for the newest; 0: it does not. */
  #currentUntil = 0

  constructor(options: ReaderProcessOptions) {
    this.#options = options
    const [program = '', ...args] = options.command
    this.#child = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit'], ipc: true })
    this.ended = new Promise(resolve => {
      this.#child.once('error', error => {
        resolve(errorMessage(error))
      })
      this.#child.once('exit', (code, signal) => {
        resolve(signal ?? `exit code ${code ?? ''}`)
      })
    })
    void this.ended.then(() => {
      this.#release()
      for (const { ended } of this.#connections.values()) ended()
      this.#connections.clear()
    })
    this.#child.on('message', (message, handle) => {
      this.#take(message as FromReader, handle)
    })
  }

  /** Whether it answers on the sockets that it was given. */
  isServing = false

  tell(message: ToReader, handle?: SendHandle): void {
    // A reader that has ended is started anew, with everything.
    if (this.#child.connected) this.#child.send(message, handle, () => undefined)
  }

  /**
   * Tells of a change. False when nobody has to wait for it to be applied: the reader does not answer yet, or is
   * behind.
   */
  follow(batch: Batch): boolean {
    if (this.#early !== undefined) this.#early.push(batch)
    return this.#isLoaded && this.apply({ kind: 'batch', batch })
  }

  /** Tells what the reader says to have applied; the result is that of {@link follow}. */
  apply(message: Extract<ToReader, { kind: 'batch' | 'settings' | 'ping' }>): boolean {
    this.#sent++
    this.tell(message)
    if (this.#late === undefined) this.#checkLater(this.#sent, timeoutMs.change)
    return this.isServing && !this.#isBehind
  }

  /** Calls `done` when all changes that were told are applied, or the reader is found to be behind. */
  whenApplied(done: () => void): void {
    this.#awaited.push({ count: this.#sent, done })
  }

  /** Connections to the HTTP API that it answers on. */
  get connections(): number {
    return this.#connections.size
  }

  /** Has it answer on a connection. `shown`: the revision that the agent itself answers by. */
  lend(connection: PassedConnection, shown: Revision): void {
    const id = ++this.#lastConnection
    this.#connections.set(id, connection)
    if (this.#connections.size === 1) {
      this.tell({ kind: 'shown', revision: shown })
      this.keepCurrent()
    }
    this.tell({ kind: 'connection', id, unread: connection.unread }, connection.socket)
  }

  /** Lets it answer reads by what it has for a little longer, where it has connections and keeps up with changes. */
  keepCurrent(): void {
    if (this.#connections.size === 0 || this.#isBehind || this.#isStuck) return
    this.#currentUntil = machineTime() + timeoutMs.http
    this.tell({ kind: 'current', until: this.#currentUntil })
  }

  /** Tells that the agent has applied a change. */
  shown(revision: Revision): void {
    if (this.#connections.size > 0) this.tell({ kind: 'shown', revision })
  }

  /** Ends the process. Resolves when it is gone. */
  async close(): Promise<void> {
    if (this.#child.connected) this.#child.disconnect()
    const killed = this.#options.clock.after(endMs, () => {
      this.kill()
    })
    await this.ended
    killed.cancel()
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }

  #take(message: FromReader, handle: SendHandle | undefined): void {
    switch (message.kind) {
      case 'hello':
        void this.#load()
        break
      case 'applied':
        this.#applied++
        this.#settle()
        return
      case 'barrier': {
        const { id, ofMajority } = message
        this.#options.store.barrier({ ofMajority }).then(
          outcome => {
            this.tell({ kind: 'barrier', id, outcome })
          },
          (error: unknown) => {
            this.tell({ kind: 'barrier', id, outcome: { failed: errorMessage(error) } })
          },
        )
        return
      }
      case 'serving':
        this.isServing = true
        break
      case 'ended':
        this.#forget(message.id)?.ended()
        return
      case 'returned':
        void this.#takeBack(message, handle)
        return
      default:
    }
    this.#options.heard(message, this)
  }

  /** The agent goes on with a connection once it shows what its client may have seen. */
  async #takeBack(
    { id, unread, revision }: Extract<FromReader, { kind: 'returned' }>,
    socket: SendHandle | undefined,
  ): Promise<void> {
    const connection = this.#forget(id)
    await this.#options.whenShown(revision)
    if (socket instanceof Socket) connection?.returned(socket, Buffer.from(unread))
    else connection?.ended()
  }

  /** Sends everything, then what has changed meanwhile; from there on each change is told as it comes. */
  async #load(): Promise<void> {
    if (this.#isLoading) return
    this.#isLoading = true
    try {
      this.#early = []
      const { revision, entries } = await this.#options.store.load()
      for (let from = 0; from < entries.length; from += entriesPerPart) {
        this.tell({ kind: 'entries', entries: entries.slice(from, from + entriesPerPart) })
        await nextTurn()
      }
      this.tell({ kind: 'entries', entries: [], revision })
      const early = this.#early
      this.#early = undefined
      this.#isLoaded = true
      for (const batch of early) if (batch.revision > revision) this.follow(batch)
    } catch {
      // The store is not there yet, or no more. The reader is started again in a while.
      this.kill()
    }
  }

  #settle(): void {
    this.#awaited = this.#awaited.filter(({ count, done }) => {
      if (count > this.#applied) return true
      done()
      return false
    })
    if (this.#applied < this.#sent) return
    this.#late?.cancel()
    this.#late = undefined
    this.#isBehind = false
    this.#isStuck = false
  }

  /** The connection of a number, which is not the reader's any more. */
  #forget(id: number): PassedConnection | undefined {
    const connection = this.#connections.get(id)
    this.#connections.delete(id)
    return connection
  }

  #checkLater(change: number, ms: number): void {
    this.#late = this.#options.clock.after(ms, () => {
      this.#check(change)
    })
  }

  /** A change ought to be applied by now. If not, it counts as done once the reader knows that it is behind. */
  #check(change: number): void {
    this.#isStuck = this.#applied < change
    const left = this.#currentUntil - machineTime()
    if (!this.#isStuck) this.#checkLater(this.#sent, timeoutMs.change)
    else if (left > 0) this.#checkLater(change, left)
    else this.#fallBehind()
  }

  /** Changes wait no longer for a reader that does not keep up. One that stays so is started anew. */
  #fallBehind(): void {
    const before = this.#applied
    this.#isBehind = true
    this.#release()
    this.#late = this.#options.clock.after(timeoutMs.reader, () => {
      this.#late = undefined
      if (this.#applied === before) this.kill()
      else if (this.#applied < this.#sent) this.#fallBehind()
    })
  }

  #release(): void {
    const awaited = this.#awaited
    this.#awaited = []
    for (const { done } of awaited) done()
  }
}
