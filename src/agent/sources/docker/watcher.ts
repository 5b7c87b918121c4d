import { setMaxListeners } from 'node:events'
import { constants } from 'node:os'
import type { Clock } from '../../../lib/async/clock.js'
import { deferred } from '../../../lib/async/deferred.js'
import { pause } from '../../../lib/async/pause.js'
import { retryDelay } from '../../../lib/async/retry-delay.js'
import { dockerEndpoint } from '../../../lib/docker/endpoint.js'
import { errorMessage, errorCode } from '../../../lib/errors.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import type { SourceStatus } from '../source.js'
import type { Container } from './container.js'
import { DockerEngine, type ContainerEvent } from './engine.js'
import { restoreHealth } from './health.js'

const reconnectDelays = { min: 100, max: 2000 }
/** The list repairs what lost events left wrong, and reveals an engine that hangs. */
const listIntervalMs = 15_000
const retryInspectMs = 1000
/** Some engines send the headers of the event stream only with the first event. */
const subscribeWaitMs = 1000
const concurrentInspections = 8
/** A container that is seen running this long after its stop timeout has ignored the signal, and is meant to run. */
const stopGraceMs = 300_000

interface WatcherDeps {
  readonly host: string
  /** The containers by ID. The watcher corrects the map, and leaves it alone while the engine is unreachable. */
  readonly containers: Map<string, Container>
  readonly onChange: (id: string) => void
  /** Containers that need not run, but whose removal is of interest. */
  readonly stopped?: { containers(): readonly string[]; containerRemoved(id: string): void }
  readonly connectEngine?: typeof DockerEngine.connect | undefined
  readonly clock: Clock
  readonly log: Logger
}

/** The signals sent to a container since it started, with the times of the engine and of the monotonic clock. */
type Signals = Map<number, { readonly at: number; readonly received: number }>

/** Keeps a map of containers equal to an engine's. An event only means "inspect this container again". */
export class ContainerWatcher {
  readonly host: string
  failure: SourceStatus['failure']
  /** Why a listed container could not be inspected, by ID. */
  readonly errors = new Map<string, string>()
  readonly #deps: WatcherDeps
  readonly #closing = new AbortController()
  readonly #loaded = deferred()
  readonly #running: Promise<void>
  readonly #signals: Map<string, Signals>
  /** Containers whose exit the engine has reported, until an inspection confirms or refutes it. */
  readonly #exited: Set<string>
  readonly #queued = new Set<string>()
  readonly #inspecting = new Set<string>()
  #listed: ReadonlyMap<string, string> = new Map()
  #engine: DockerEngine | undefined
  #inspectsAll = true
  /** Interrupts the wait for the next list. */
  #wake = new AbortController()

  /** @param previous the watcher that this one replaces, which knows the containers that are stopping */
  constructor(deps: WatcherDeps, previous?: ContainerWatcher) {
    this.#deps = deps
    this.#signals = new Map(previous && previous.#signals)
    this.#exited = new Set(previous && previous.#exited)
    this.host = deps.host
    this.#running = this.#run()
  }

  /** Resolves when every container has been inspected once, or the engine has turned out to be unreachable. */
  get loaded(): Promise<void> {
    return this.#loaded.promise
  }

  /** Whether the container has received its stop signal, or has exited. Other signals, such as SIGHUP, do not count. */
  isStopping({ id, stopSignal, startedAt }: Container): boolean {
    if (this.#exited.has(id)) return true
    const signals = this.#signals.get(id)
    return [stopSignal, constants.signals.SIGKILL].some(signal => (signals?.get(signal)?.at ?? -1) >= startedAt)
  }

  /** Lists and inspects all containers now. */
  refresh(): void {
    this.#inspectsAll = true
    this.#wake.abort()
  }

  close(): Promise<void> {
    this.#closing.abort()
    this.#loaded.resolve()
    return this.#running
  }

  async #run(): Promise<void> {
    const { clock, log, host } = this.#deps
    for (let failures = 1; ; failures++) {
      const startedAt = clock.monotonic()
      const error = await this.#watch().catch((thrown: unknown) => thrown)
      const reason = errorMessage(error)
      if (this.#closing.signal.aborted) return
      if (this.failure?.reason !== reason)
        log.warn('the container engine is unreachable; its services stay', { host, error: reason })
      const isDenied = error instanceof Error && errorCode(error.cause) === 'EACCES'
      this.failure = { reason, isDenied, since: this.failure?.since ?? clock.now() }
      this.#loaded.resolve()
      if (clock.monotonic() - startedAt > reconnectDelays.max) failures = 1
      await pause(clock, retryDelay(reconnectDelays, failures), this.#closing.signal)
    }
  }

  /** Watches the engine until the connection fails. Subscribes before it lists, so that no change is missed. */
  async #watch(): Promise<never> {
    const session = new AbortController()
    const abort = (): void => {
      session.abort()
      this.#wake.abort()
    }
    setMaxListeners(2 * concurrentInspections, session.signal)
    this.#closing.signal.throwIfAborted()
    this.#closing.signal.addEventListener('abort', abort)
    try {
      const engine = await (this.#deps.connectEngine ?? DockerEngine.connect)(dockerEndpoint(this.host), session.signal)
      const events = engine.events()
      await Promise.race([events, pause(this.#deps.clock, subscribeWaitMs, session.signal)])
      this.#engine = engine
      this.#inspectsAll = true
      return await Promise.race([this.#consumeEvents(events), this.#listRepeatedly(engine)])
    } finally {
      this.#closing.signal.removeEventListener('abort', abort)
      abort()
    }
  }

  async #consumeEvents(events: Promise<AsyncIterable<ContainerEvent>>): Promise<never> {
    const subscribed = await events
    try {
      for await (const event of subscribed) this.#handle(event)
    } catch (error) {
      throw new Error(`the event stream broke: ${errorMessage(error)}`, { cause: error })
    }
    throw new Error('the engine closed the event stream')
  }

  #handle({ id, action, signal, at }: ContainerEvent): void {
    if (action === 'start') this.#signals.delete(id)
    if (signal !== undefined) {
      const signals: Signals = new Map(this.#signals.get(id))
      this.#signals.set(id, signals.set(signal, { at, received: this.#deps.clock.monotonic() }))
    }
    // Older versions of Podman send `died`.
    const hasExited = action === 'die' || action === 'died'
    if (hasExited) this.#exited.add(id)
    // The engine may not respond to an inspection until it has stopped the container and cleaned up.
    if (signal !== undefined || hasExited) this.#deps.onChange(id)
    this.#queued.add(id)
    this.#inspectQueued()
  }

  async #listRepeatedly(engine: DockerEngine): Promise<never> {
    const { containers, stopped, clock, log, host } = this.#deps
    for (let isFirst = true; ; isFirst = false) {
      const wake = (this.#wake = new AbortController())
      const listed = await engine.list()
      if (isFirst) log.info('connected to the container engine', { host, api: engine.prefix.slice(2) })
      this.failure = undefined
      const before = this.#inspectsAll ? undefined : this.#listed
      this.#inspectsAll = false
      this.#listed = listed
      for (const [id, summary] of listed) if (before?.get(id) !== summary || !containers.has(id)) this.#queued.add(id)
      for (const id of containers.keys()) if (!listed.has(id)) this.#queued.add(id)
      for (const id of [...this.errors.keys(), ...this.#signals.keys(), ...this.#exited]) this.#queued.add(id)
      for (const id of stopped?.containers() ?? []) this.#queued.add(id)
      this.#inspectQueued()
      await pause(clock, listIntervalMs, wake.signal)
      engine.signal.throwIfAborted()
    }
  }

  /** Inspects each container once at a time, so that an older response never overwrites a newer one. */
  #inspectQueued(): void {
    const engine = this.#engine
    if (engine === undefined || engine.signal.aborted) return
    for (const id of this.#queued) {
      if (this.#inspecting.size >= concurrentInspections) return
      if (this.#inspecting.has(id)) continue
      this.#queued.delete(id)
      this.#inspecting.add(id)
      void this.#inspect(engine, id).then(() => {
        this.#inspecting.delete(id)
        this.#inspectQueued()
      })
    }
    if (this.#inspecting.size === 0 && !this.#inspectsAll) this.#loaded.resolve()
  }

  async #inspect(engine: DockerEngine, id: string): Promise<void> {
    const found = await engine.inspect(id).catch(errorMessage)
    if (engine.signal.aborted) return
    const { containers, stopped, clock, onChange } = this.#deps
    if (found === null) stopped?.containerRemoved(id)
    const failedBefore = this.errors.delete(id)
    if (typeof found === 'object' && found !== null) {
      containers.set(id, restoreHealth(found, containers.get(id)))
      this.#forgetIgnoredSignals(found)
    } else if (typeof found !== 'string' || (failedBefore && !this.#listed.has(id))) {
      containers.delete(id)
      if (!this.#queued.has(id)) this.#signals.delete(id)
    } else {
      this.errors.set(id, found)
      if (!failedBefore)
        void pause(clock, retryInspectMs).then(() => {
          this.#wake.abort()
        })
    }
    if (!this.errors.has(id) && !this.#queued.has(id)) this.#exited.delete(id)
    onChange(id)
  }

  /** Requires an inspection, because time alone does not show that the container still runs. */
  #forgetIgnoredSignals({ id, stopTimeout }: Container): void {
    const signals = this.#signals.get(id)
    const oldest = this.#deps.clock.monotonic() - stopTimeout - stopGraceMs
    for (const [signal, { received }] of signals ?? []) if (received <= oldest) signals?.delete(signal)
    if (signals?.size === 0) this.#signals.delete(id)
  }
}
