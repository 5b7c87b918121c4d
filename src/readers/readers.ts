import { isDeepStrictEqual } from 'node:util'
import type { CatalogReads } from '../catalog/index.js'
import type { Clock, Timer } from '../common/clock.js'
import { closingController } from '../common/closing-controller.js'
import { pause } from '../common/pause.js'
import { readerWord } from '../common/reader-word.js'
import { retryDelay } from '../common/retry-delay.js'
import type { Settings } from '../config/index.js'
import type { DnsRefused, DnsServer } from '../dns/index.js'
import type { HttpServer } from '../http/index.js'
import { revision as revisionOf, type Revision, type Store } from '../store/index.js'
import type { Logger, Metrics } from '../telemetry/index.js'
import { FollowedStore } from './followed-store.js'
import type { FromReader, Standing } from './reader-messages.js'
import { ReaderProcess } from './reader-process.js'

/** What readers are started with. */
export interface ReadersOptions {
  readonly settings: Settings
  /** The program and its arguments that make a process a reader; this process's own program unless given. */
  readonly command?: readonly string[]
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
  readonly onRefused: DnsRefused
}

/** The agent as its readers see it. */
export interface AnsweringAgent {
  readonly dns: DnsServer
  readonly http: Pick<HttpServer, 'passReadsTo' | 'countElsewhere'>
  readonly catalog: Pick<CatalogReads, 'revision' | 'topics' | 'wait'>
  /** Asked often. */
  readonly standing: () => Standing
}

const retryMs = { min: 100, max: 10_000 }
/** The agent applies a change this long after its readers at most, in milliseconds. */
const maxLag = 1000
/** A reader that has run for so long has not failed at its start. In milliseconds. */
const steadyAfter = 60_000
/** How often readers are told how the agent stands: whether anything has changed, and that it is there at all. */
const standingMs = { look: 100, tell: 1000 }

/**
 * Processes that answer beside the agent's own: each follows the agent's store and takes questions from its sockets, so
 * that answers are given on several cores. One that ends is started again, and meanwhile the others answer, or the
 * agent itself.
 */
export class Readers {
  readonly #options: ReadersOptions
  readonly #log: Logger
  readonly #running = new Set<ReaderProcess>()
  readonly #closing = closingController()
  readonly #slots: Promise<void>[] = []
  #settings: Settings
  #store: Store | undefined
  #agent: AnsweringAgent | undefined
  #told: { readonly standing: Standing; readonly at: number } | undefined
  #timer: Timer | undefined

  constructor(options: ReadersOptions) {
    this.#options = options
    this.#settings = options.settings
    this.#log = options.log.child('readers')
    if (options.settings.readers > 0)
      options.metrics.gauge('readers.serving', 'Processes that answer beside the agent', () => this.#serving().length)
  }

  /** The agent's store, as its catalog is to follow it. */
  follow(store: Store): Store {
    if (this.#settings.readers === 0) return store
    this.#store = store
    this.#begin()
    return new FollowedStore(store, {
      tell: batch => this.#whenApplied(reader => reader.follow(batch)),
      shown: revision => {
        for (const reader of this.#running) reader.shown(revision)
      },
    })
  }

  /** Starts the processes, as soon as there is a store. */
  start(agent: AnsweringAgent): void {
    this.#agent = agent
    if (this.#settings.readers > 0)
      agent.http.passReadsTo({
        isReady: () => this.#leastBusy() !== undefined,
        take: connection => {
          this.#leastBusy()?.lend(connection, agent.catalog.revision)
        },
      })
    this.#begin()
  }

  /** Resolves once those that answer do so by the new settings. */
  async update(settings: Settings): Promise<void> {
    this.#settings = settings
    await this.standingChanged()
  }

  /** Tells the readers at once how the agent stands. Resolves once they answer by that: it has another token. */
  async standingChanged(): Promise<void> {
    if (this.#slots.length === 0 || this.#closing.signal.aborted) return
    this.#timer?.cancel()
    this.#tellStanding()
    await this.#whenApplied(reader => reader.apply({ kind: 'settings', settings: this.#settings }))
  }

  /** Ends the processes. Resolves when all of them are gone; the agent answers from then on. */
  async close(): Promise<void> {
    this.#closing.abort()
    this.#timer?.cancel()
    await Promise.all([...this.#running].map(reader => reader.close()))
    await Promise.all(this.#slots)
  }

  #begin(): void {
    const isComplete = this.#store !== undefined && this.#agent !== undefined
    if (!isComplete || this.#slots.length > 0 || this.#closing.signal.aborted) return
    for (let slot = 0; slot < this.#settings.readers; slot++) this.#slots.push(this.#keepUp())
    if (this.#slots.length > 0) this.#tellStanding()
  }

  /** Has one reader run until all are closed. */
  async #keepUp(): Promise<void> {
    const { clock, command = ownCommand() } = this.#options
    const { signal } = this.#closing
    let failures = 0
    while (!signal.aborted && this.#store !== undefined) {
      const begun = clock.monotonic()
      const whenShown = this.#whenShown
      const reader = new ReaderProcess({ command, store: this.#store, clock, whenShown, heard: this.#take })
      this.#running.add(reader)
      const how = await reader.ended
      this.#running.delete(reader)
      this.#rest()
      if (signal.aborted) return
      failures = clock.monotonic() - begun > steadyAfter ? 1 : failures + 1
      this.#log.warn('a reader has ended and is started again', { how })
      await pause(clock, retryDelay(retryMs, failures), signal)
    }
  }

  readonly #take = (message: FromReader, reader: ReaderProcess): void => {
    switch (message.kind) {
      case 'hello':
        reader.apply({ kind: 'settings', settings: this.#settings })
        if (this.#told !== undefined) reader.tell({ kind: 'standing', standing: this.#told.standing })
        return
      case 'loaded':
        for (const { socket } of this.#shared) reader.tell({ kind: 'socket' }, socket)
        if (this.#shared.length === 0) reader.isServing = true
        return
      case 'serving':
        this.#rest()
        return
      case 'question':
        this.#answer(message, reader)
        return
      case 'answered':
        this.#agent?.http.countElsewhere(message)
        return
      case 'refused':
        this.#options.onRefused(...message.about)
        return
      case 'counted':
        this.#options.metrics.counter(message.name, message.help).add(message.by)
        return
      case 'log': {
        let log = this.#options.log
        for (const part of message.parts) log = log.child(part)
        log[message.level](message.message, message.fields)
        return
      }
      default:
        return
    }
  }

  #answer({ id, packet, transport, client }: Extract<FromReader, { kind: 'question' }>, reader: ReaderProcess): void {
    const answer = this.#agent?.dns.answer(Buffer.from(packet), transport, client)
    void Promise.resolve(answer).then(ready => {
      if (ready !== undefined) reader.tell({ kind: 'answer', id, packet: ready })
    })
  }

  #serving(): readonly ReaderProcess[] {
    return [...this.#running].filter(({ isServing }) => isServing)
  }

  /** The sockets that questions over DNS come to. */
  get #shared(): DnsServer['shared'] {
    return this.#agent?.dns.shared ?? []
  }

  /** The reader that a connection goes to. */
  #leastBusy(): ReaderProcess | undefined {
    if (this.#closing.signal.aborted || this.#told?.standing.isHttpOpen !== true) return undefined
    return this.#serving().reduce<ReaderProcess | undefined>(
      (least, one) => (least === undefined || one.connections < least.connections ? one : least),
      undefined,
    )
  }

  readonly #whenShown = async (revision: Revision): Promise<void> => {
    const { catalog } = this.#agent ?? {}
    if (catalog === undefined || catalog.revision >= revision) return
    await catalog.wait(catalog.topics.all(), revisionOf(revision - 1), maxLag)
  }

  /** The agent answers itself while no reader does. */
  #rest(): void {
    for (const socket of this.#shared) socket.rest(this.#serving().length > 0)
  }

  /** Tells every reader, and resolves when those that have to be waited for have applied it; undefined: none has to. */
  #whenApplied(tell: (reader: ReaderProcess) => boolean): Promise<void> | undefined {
    const awaited = [...this.#running].filter(tell)
    if (awaited.length === 0) return undefined
    return Promise.all(
      awaited.map(
        reader =>
          new Promise<void>(resolve => {
            reader.whenApplied(resolve)
          }),
      ),
    ).then(() => undefined)
  }

  #tellStanding(): void {
    const { clock } = this.#options
    const standing = this.#agent?.standing()
    const now = clock.monotonic()
    const { standing: before, at = -Infinity } = this.#told ?? {}
    if (standing !== undefined && (now - at >= standingMs.tell || !isDeepStrictEqual(standing, before))) {
      this.#told = { standing, at: now }
      for (const reader of this.#running) reader.tell({ kind: 'standing', standing })
      for (const reader of this.#serving()) reader.apply({ kind: 'ping' })
    }
    for (const reader of this.#running) reader.keepCurrent()
    this.#timer = clock.after(standingMs.look, () => {
      this.#tellStanding()
    })
  }
}

const ownCommand = (): readonly string[] => [process.execPath, ...process.execArgv, process.argv[1] ?? '', readerWord]
