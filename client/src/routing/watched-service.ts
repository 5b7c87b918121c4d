import { AsyncResource } from 'node:async_hooks'
import { EventEmitter } from 'node:events'
import { AgentError, withContext } from '../agent-error.js'
import type { Agent, AgentReply } from '../agent.js'
import { BlockingQuery } from '../blocking-query.js'
import { backOff, pause } from '../pause.js'
import { Retries, type Warn } from '../retries.js'
import { wait, WatchLoop, type WatchEvents } from '../watch-loop.js'
import { DestinationSource, type Destination } from './destinations.js'
import { InstanceList } from './instance-list.js'

export interface ServiceTimings {
  /** A watch ends when no request has used it for this long. */
  readonly idleMs: number
  /** How long the first request for a service waits for an agent that is restarting. */
  readonly agentWaitMs: number
  /** Without a watch, a list of this age is looked up again. */
  readonly maxAgeMs: number
  /** How long a request waits for a lookup that it can do without. */
  readonly lookupWaitMs: number
}

/** The requests for a service that is down must not keep the agent busy. */
const recheckPauseMs = 50

/** A watch outlives the request that starts it, so it must not be part of that request's trace. */
const loadContext = new AsyncResource('MusterWatch')

/** How many more watches may start. All services share it. */
export interface WatchSlots {
  free: number
}

/**
 * Keeps the instances of one service up to date. The first request looks them up, and starts a watch if a slot is free.
 * Without a watch, requests look the service up again when its list is old, and use the old list if that fails.
 */
export class WatchedService {
  readonly list = new InstanceList()
  readonly agent: Agent
  readonly name: string
  readonly #source: DestinationSource
  readonly #timings: ServiceTimings
  readonly #slots: WatchSlots
  readonly #warn: Warn
  readonly #failures: Retries
  /** Undefined until the first lookup has succeeded. */
  #lastLookup: { readonly endedAt: number; readonly hasFailed: boolean } | undefined
  /** What requests wait for while a lookup updates the list. */
  #updating: Promise<void> | undefined
  #rechecking: Promise<readonly Destination[] | undefined> | undefined
  #nextRecheckAt = 0
  #watch: { readonly ended: AbortController; readonly idleTimer: NodeJS.Timeout } | undefined
  #isClosed = false

  constructor(agent: Agent, name: string, timings: ServiceTimings, slots: WatchSlots, warn: Warn) {
    this.agent = agent
    this.name = name
    this.#source = new DestinationSource(agent)
    this.#timings = timings
    this.#slots = slots
    this.#warn = warn
    this.#failures = new Retries(error => {
      warn(withContext(`using the last known instances of ${name}`, error))
    })
  }

  /**
   * Resolves when `list` is as current as the agent allows.
   * @throws AgentError if the instances have never been known
   */
  async ready(): Promise<void> {
    if (this.#watch !== undefined) this.#watch.idleTimer.refresh()
    else if (this.#lastLookup === undefined) await (this.#updating ??= this.#load())
    else if (performance.now() - this.#lastLookup.endedAt >= this.#timings.maxAgeMs)
      await (this.#updating ??= this.#briefly(this.#refresh()))
  }

  /**
   * Looks the service up for a request that has run out of instances, because `list` can be a moment late. The result
   * does not replace `list`, since a watch would not notice that.
   */
  async recheck(): Promise<readonly Destination[]> {
    this.#rechecking ??= this.#briefly(this.#pacedLookup())
    return (await this.#rechecking) ?? []
  }

  /** Ends the watch for good. The requests in progress can still use the service. */
  close(): void {
    this.#isClosed = true
    this.#watch?.ended.abort()
  }

  /** A lookup waits in a queue, so a burst of requests for many services opens few connections. */
  async #load(): Promise<void> {
    const deadline = performance.now() + this.#timings.agentWaitMs
    for (let failures = 0; ; failures++) {
      const error = await this.#tryLookup()
      if (error !== undefined && !error.refused && performance.now() < deadline) {
        await pause(backOff(Math.min(failures, 2)))
        continue
      }
      this.#updating = undefined
      if (error !== undefined) throw withContext(`cannot look up ${this.name}`, error)
      return
    }
  }

  async #refresh(): Promise<void> {
    const error = await this.#tryLookup()
    this.#updating = undefined
    if (error === undefined) return
    this.#lastLookup = { endedAt: performance.now(), hasFailed: true }
    this.#failures.failed(error)
  }

  /** Updates the list and tries to start a watch, or returns the error. */
  async #tryLookup(): Promise<AgentError | undefined> {
    try {
      const { body = [], index } = await this.#lookup()
      if (this.#lastLookup?.hasFailed === true) this.list.updateAfterOutage(body, performance.now())
      else this.list.update(body)
      this.#lastLookup = { endedAt: performance.now(), hasFailed: false }
      this.#failures.succeeded()
      // A prepared query has no index to wait for.
      if (index > 0 && this.#slots.free > 0 && !this.#isClosed) void loadContext.runInAsyncScope(() => this.#runWatch())
      return undefined
    } catch (error) {
      if (error instanceof AgentError) return error
      throw error
    }
  }

  /** Another datacenter or a prepared query can stall by itself, so the end of a DNS name selects the queue. */
  #lookup(): Promise<AgentReply<Destination[]>> {
    return this.#source.request(this.name, { queue: `lookups ${/\.(?:service|query)\..*/.exec(this.name)?.[0] ?? ''}` })
  }

  async #pacedLookup(): Promise<readonly Destination[] | undefined> {
    await pause(this.#nextRecheckAt - performance.now())
    const reply = await this.#lookup().catch(() => undefined)
    this.#nextRecheckAt = performance.now() + recheckPauseMs
    this.#rechecking = undefined
    return reply?.body
  }

  async #runWatch(): Promise<void> {
    const ended = new AbortController()
    const idleTimer = setTimeout(() => {
      ended.abort()
    }, this.#timings.idleMs).unref()
    this.#watch = { ended, idleTimer }
    this.#slots.free--
    const events = new EventEmitter<WatchEvents>()
    const loop = new WatchLoop<Destination>(events, this.#warn, { isBackground: true })
    const query = new BlockingQuery(this.#source, this.name, { wait, isBackground: true })
    events.on('fresh', () => {
      this.list.updateAfterOutage(loop.items, performance.now())
    })
    try {
      for await (const instances of loop.run(query, all => all, ended.signal)) this.list.update(instances)
    } catch {
      // The agent has rejected the watch. The next lookup reports why.
    }
    clearTimeout(idleTimer)
    this.#watch = undefined
    this.#slots.free++
  }

  /** Resolves with undefined if the agent hangs. */
  #briefly<Result>(work: Promise<Result>): Promise<Result | undefined> {
    const timeout = pause(this.#timings.lookupWaitMs, undefined, { isBackground: true }).then(() => undefined)
    return Promise.race([work, timeout])
  }
}
