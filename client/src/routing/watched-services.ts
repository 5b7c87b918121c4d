// The services that a client has called or connected to. The clients of a process share them.
import type { Agent } from '../agent.js'
import type { Warn } from '../retries.js'
import { WatchedService, type ServiceTimings, type WatchSlots } from './watched-service.js'

export interface WatchLimits extends ServiceTimings {
  /** Each watch holds one of the 200 connections that an agent accepts from an address. */
  readonly maxWatches: number
  /** The services whose instances are cached, with or without a watch. */
  readonly maxServices: number
}

const defaultLimits: WatchLimits = {
  maxWatches: 32,
  maxServices: 1000,
  idleMs: 60_000,
  agentWaitMs: 5000,
  maxAgeMs: 1000,
  lookupWaitMs: 1000,
}

export class WatchedServices {
  readonly #limits: WatchLimits
  readonly #slots: WatchSlots
  /** The least recently used service comes first. */
  readonly #services = new Map<string, WatchedService>()
  /** The last entry, which needs no move. */
  #latest: WatchedService | undefined

  constructor(limits = defaultLimits) {
    this.#limits = limits
    this.#slots = { free: limits.maxWatches }
  }

  use(agent: Agent, name: string, warn: Warn): WatchedService {
    if (this.#latest?.agent === agent && this.#latest.name === name) return this.#latest
    const key = `${name} ${agent.identity}`
    const service = this.#services.get(key) ?? new WatchedService(agent, name, this.#limits, this.#slots, warn)
    this.#services.delete(key)
    this.#services.set(key, service)
    const [oldest] = this.#services.keys()
    if (oldest !== undefined && this.#services.size > this.#limits.maxServices) this.#remove(oldest)
    return (this.#latest = service)
  }

  /** Removes the services of an agent that will not return. */
  removeAll(agentLabel: string): void {
    for (const [key, { agent }] of this.#services) if (agent.label === agentLabel) this.#remove(key)
  }

  #remove(key: string): void {
    this.#latest = undefined
    this.#services.get(key)?.close()
    this.#services.delete(key)
  }
}

export const watchedServices = new WatchedServices()
