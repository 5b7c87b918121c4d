// The lists of instances that `client.fetch` picks from. The clients of a process share them.
import { AgentError, withContext } from '../agent-error.js'
import type { Agent } from '../agent.js'
import type { Instance } from '../instance.js'
import { backOff, pause } from '../pause.js'
import type { Warn } from '../retries.js'
import { lookup, ServiceWatch } from '../service-watch.js'
import { InstanceList } from './instance-list.js'

export interface WatchLimits {
  /** Each watch holds one of the 200 connections that an agent accepts from an address. */
  readonly maxWatches: number
  /** A watch ends when no request has used it for this long. */
  readonly idleMs: number
  /** How long the first request for a service waits for an agent that is restarting. */
  readonly agentWaitMs: number
}

const defaultLimits: WatchLimits = { maxWatches: 32, idleMs: 5 * 60_000, agentWaitMs: 5000 }

export interface WatchedService {
  /** Resolves once `list` has the instances. Rejects with an AgentError if the agent does not list them. */
  readonly loaded: Promise<void>
  readonly list: InstanceList
}

interface Entry {
  readonly service: WatchedService
  readonly agent: Agent
  readonly ended: AbortController
  readonly idleTimer: NodeJS.Timeout
}

export class WatchedServices {
  readonly #limits: WatchLimits
  /** The least recently used entry comes first. */
  readonly #entries = new Map<string, Entry>()

  constructor(limits = defaultLimits) {
    this.#limits = limits
  }

  /** Returns a service, and starts to watch it if necessary. The requests that hold a service outlast its watch. */
  use(agent: Agent, name: string, warn: Warn): WatchedService {
    const key = `${name} ${agent.identity}`
    const entry = this.#entries.get(key) ?? this.#start(key, agent, name, warn)
    this.#entries.delete(key)
    this.#entries.set(key, entry)
    entry.idleTimer.refresh()
    const [oldest] = this.#entries.keys()
    if (oldest !== undefined && this.#entries.size > this.#limits.maxWatches) this.#end(oldest)
    return entry.service
  }

  /** Ends the watches of an agent that will not return. */
  endAll(agentLabel: string): void {
    for (const [key, { agent }] of this.#entries) if (agent.label === agentLabel) this.#end(key)
  }

  #start(key: string, agent: Agent, name: string, warn: Warn): Entry {
    const ended = new AbortController()
    const end = (): void => {
      if (!ended.signal.aborted) this.#end(key)
    }
    const list = new InstanceList()
    const loaded = firstList(agent, name, this.#limits.agentWaitMs).then(instances => {
      list.update(instances)
    })
    const follow = async (): Promise<void> => {
      const watch = new ServiceWatch(agent, name, { signal: ended.signal }, warn, { isBackground: true })
      watch.on('fresh', () => {
        list.updateAfterOutage(watch.instances, performance.now())
      })
      for await (const instances of watch) list.update(instances)
    }
    // After a failure, the next request looks the service up again, and gets the error.
    loaded.then(follow).catch(end)
    return { service: { loaded, list }, agent, ended, idleTimer: setTimeout(end, this.#limits.idleMs).unref() }
  }

  #end(key: string): void {
    const entry = this.#entries.get(key)
    this.#entries.delete(key)
    entry?.ended.abort()
    clearTimeout(entry?.idleTimer)
  }
}

export const watchedServices = new WatchedServices()

/** A lookup waits in a queue, so a burst of requests for many services opens few connections. */
async function firstList(agent: Agent, name: string, waitMs: number): Promise<readonly Instance[]> {
  const deadline = performance.now() + waitMs
  for (let failures = 0; ; failures++) {
    try {
      return await lookup(agent, name, {})
    } catch (error) {
      if (!(error instanceof AgentError)) throw error
      if (error.refused || performance.now() >= deadline) throw withContext(`cannot look up ${name}`, error)
      await pause(backOff(Math.min(failures, 2)))
    }
  }
}
