import { Agent } from './agent.js'
import { KeyValues } from './key-values.js'
import { acquireLock, type Lock, type LockOptions } from './lock.js'
import { ServiceWatch, type ServiceOptions } from './service-watch.js'

export interface ClientOptions {
  /** Address of the agent's HTTP API. Defaults to `http://127.0.0.1:8500`. */
  readonly address?: string | undefined
  /** ACL token, sent with every request. */
  readonly token?: string | undefined
  /** PEM certificates of the CAs to trust for an `https://` address, root or intermediate. Default: those of Node.js. */
  readonly ca?: string | undefined
}

/** Client for a muster or Consul agent. It holds no connections of its own, so there is nothing to close. */
export class Client {
  readonly kv: KeyValues
  readonly #agent: Agent

  constructor({ address = 'http://127.0.0.1:8500', token, ca }: ClientOptions = {}) {
    this.#agent = new Agent(address, token, ca)
    this.kv = new KeyValues(this.#agent)
  }

  /** Watches the instances of a service. Iterate over the result with `for await`. */
  service(name: string, options: ServiceOptions = {}): ServiceWatch {
    return new ServiceWatch(this.#agent, name, options)
  }

  /**
   * Waits until the key is unlocked, then acquires the lock.
   * @throws AgentError if the agent rejects a request; the signal's reason if it is aborted before the lock is acquired
   */
  lock(key: string, options: LockOptions = {}): Promise<Lock> {
    return acquireLock(this.#agent, key, options)
  }
}
