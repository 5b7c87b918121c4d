import type { Socket } from 'node:net'
import { defaultAddress } from './address.js'
import { Agent } from './agent.js'
import {
  assertOptions,
  assertService,
  flagProblem,
  optionalString,
  valueProblem,
  warningOnce,
  type WarnOnce,
} from './arguments.js'
import { millisecondsProblem } from './duration.js'
import { fromEnvironment } from './environment.js'
import { Heartbeat, type HeartbeatOptions } from './heartbeat.js'
import type { Instance } from './instance.js'
import { KeyValues } from './key-values.js'
import { LocalService } from './local-service.js'
import { acquireLock, type Lock, type LockOptions } from './lock.js'
import { register, type RegisterOptions, type Registration } from './registration.js'
import type { Warn } from './retries.js'
import { connect, type ConnectOptions } from './routing/connect.js'
import { serviceDispatcher } from './routing/dispatcher.js'
import { Failover } from './routing/failover.js'
import { fetchService, type FetchOptions } from './routing/fetch.js'
import { secureContextOf, type ServiceTls } from './routing/instance-pools.js'
import type { ServiceDispatcher } from './routing/lazy-dispatcher.js'
import type { WatchedService } from './routing/watched-service.js'
import { watchedServices } from './routing/watched-services.js'
import { definitionProblem, type ServiceDefinition } from './service-definition.js'
import { lookup, ServiceWatch, type ServiceOptions } from './service-watch.js'

/** If neither `address` nor `token` is set, they come from CONSUL_HTTP_ADDR and CONSUL_HTTP_TOKEN. */
export interface ClientOptions {
  /** The agent's HTTP API: `host:port`, `http(s)://host:port` or `unix:///path`. Defaults to `127.0.0.1:8500`. */
  readonly address?: string | URL | undefined
  /** ACL token, sent with every request. */
  readonly token?: string | undefined
  /** PEM certificates of the CAs to trust for an `https://` address, root or intermediate. Default: those of Node.js. */
  readonly ca?: string | undefined
  /** The CA and the client certificate for `https://` requests to services. */
  readonly serviceTls?: ServiceTls | undefined
  /** Receives the failures that the client retries or cannot throw. Must not throw. Default: a process warning. */
  readonly onWarning?: Warn | undefined
}

const emitWarning: Warn = ({ message }) => {
  process.emitWarning(message, 'MusterWarning')
}

/** Client for a muster or Consul agent. The clients of a process share connections; there is nothing to close. */
export class Client {
  readonly kv: KeyValues
  /** An undici dispatcher that sends each request to an instance of the service that the URL's host names. */
  readonly dispatcher: ServiceDispatcher
  readonly #agent: Agent
  readonly #warn: Warn
  readonly #warnOnce: WarnOnce

  /** @throws TypeError if an option or a variable is invalid */
  constructor(options: ClientOptions = {}) {
    assertOptions('new Client', options, ['address', 'token', 'ca', 'serviceTls', 'onWarning'])
    // Both come from one source, so that a token never goes to an address that was meant for another token.
    const { address = defaultAddress, token } =
      options.address === undefined && options.token === undefined ? fromEnvironment(process.env) : options
    this.#agent = new Agent(optionalString(address) ?? '', optionalString(token), optionalString(options.ca))
    const warn = options.onWarning ?? emitWarning
    this.#warn = typeof warn === 'function' ? warn : emitWarning
    this.#warnOnce = warningOnce(this.#warn)
    if (this.#warn !== warn) this.#warnOnce('"onWarning" must be a function')
    this.kv = new KeyValues(this.#agent, this.#warn)
    this.dispatcher = serviceDispatcher(this.#serviceOf, options.serviceTls && secureContextOf(options.serviceTls))
  }

  /**
   * Waits for the agent, and registers a service until the result is disposed of or deregistered.
   * @throws AgentError if the agent rejects the service; TypeError if the definition is invalid; the signal's reason if
   * it is aborted first
   */
  async register(service: ServiceDefinition, options: RegisterOptions = {}): Promise<Registration> {
    assertOptions('register', options, ['signal', 'health'])
    const local = new LocalService(this.#agent, service, this.#warn, options.health)
    this.#warnOnce(definitionProblem(service))
    return register(local, options, this.#warn)
  }

  /**
   * Reports to an existing TTL check, such as one that a config file declares, until the result is stopped. Returns at
   * once, and waits in the background for the agent and the check.
   * @throws TypeError if an argument is invalid
   */
  heartbeat(checkId: string, options: HeartbeatOptions = {}): Heartbeat {
    assertOptions('heartbeat', options, ['interval', 'health', 'signal'])
    this.#warnOnce(millisecondsProblem({ interval: options.interval }))
    return new Heartbeat(this.#agent, checkId, options, this.#warn)
  }

  /**
   * The global `fetch` for a URL whose host names a service, as in `http://users/42`. Tries other instances while that
   * is safe. It is bound, so a library can use it as its `fetch`.
   * @throws ServiceError if there is no healthy instance or no response; AgentError if the instances are unknown;
   * TypeError if an argument is invalid; the signal's reason if it is aborted
   */
  readonly fetch: (input: string | URL | Request, options?: FetchOptions) => Promise<Response> = (input, options) =>
    fetchService(this.dispatcher, this.#serviceOf, input, options ?? {})

  /**
   * Opens a TCP connection to an instance of a service. The name may be a DNS name, as with `fetch`.
   * @throws ServiceError if no instance accepts it; AgentError if the instances are unknown; TypeError if an argument
   * is invalid; the signal's reason if it is aborted
   */
  async connect(name: string, options: ConnectOptions = {}): Promise<Socket> {
    assertOptions('connect', options, ['signal'])
    if (typeof name !== 'string' || !/^[^:/]+$/.test(name))
      throw new TypeError('connect requires the name of a service, such as "db", without a scheme or a port')
    return connect(new Failover(this.#serviceOf(name.toLowerCase()), 'the connection'), options)
  }

  /**
   * Returns the instances of a service that have no critical check, from old data if the servers are down. Does not
   * retry.
   * @throws AgentError if the agent rejects the request or does not respond; TypeError if an argument is invalid; the
   * signal's reason if it is aborted
   */
  async lookup(name: string, options: ServiceOptions = {}): Promise<Instance[]> {
    assertService('lookup', name, options)
    return lookup(this.#agent, name, options)
  }

  /** Watches the instances of a service. Iterate over the result with `for await`. */
  service(name: string, options: ServiceOptions = {}): ServiceWatch {
    assertService('service', name, options)
    return new ServiceWatch(this.#agent, name, options, this.#warn)
  }

  /**
   * Waits until the key is unlocked, then acquires the lock.
   * @throws AgentError if the agent rejects a request; the signal's reason if it is aborted before the lock is acquired
   */
  async lock(key: string, options: LockOptions = {}): Promise<Lock> {
    assertOptions('lock', options, ['ttl', 'value', 'signal', 'deadline'])
    this.#warnOnce(millisecondsProblem({ ttl: options.ttl }))
    this.#warnOnce(flagProblem('deadline', options.deadline))
    this.#warnOnce(valueProblem('the value of a lock', options.value ?? ''))
    return acquireLock(this.#agent, key, options, this.#warn)
  }

  readonly #serviceOf = (name: string): WatchedService => watchedServices.use(this.#agent, name, this.#warn)
}
