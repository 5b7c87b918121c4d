import { Agent } from './agent.js'
import { KeyValues } from './key-values.js'
import { acquireLock, type Lock, type LockOptions } from './lock.js'
import { ServiceWatch, type ServiceOptions } from './service-watch.js'

export interface ClientOptions {
  /** The agent's HTTP API: `http://127.0.0.1:8500` unless given. */
  readonly address?: string | undefined
  /** Sent with every request. */
  readonly token?: string | undefined
  /** PEM certificates of the CAs to trust for an `https://` address, root or intermediate. Default: those of Node.js. */
  readonly ca?: string | undefined
}

/** What programs need of a muster or Consul agent. It keeps no connection of its own, so there is nothing to close. */
export class Client {
  readonly kv: KeyValues
  readonly #agent: Agent

  constructor({ address = 'http://127.0.0.1:8500', token, ca }: ClientOptions = {}) {
    this.#agent = new Agent(address, token, ca)
    this.kv = new KeyValues(this.#agent)
  }

  /** Follows the instances of a service: loop over it with `for await`. */
  service(name: string, options: ServiceOptions = {}): ServiceWatch {
    return new ServiceWatch(this.#agent, name, options)
  }

  /**
   * Waits until a key is free, and holds a lock on it.
   * @throws AgentError when the agent refuses; the signal's reason when that is aborted before the lock is held
   */
  lock(key: string, options: LockOptions = {}): Promise<Lock> {
    return acquireLock(this.#agent, key, options)
  }
}
