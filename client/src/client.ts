import { defaultAddress } from './address.js'
import { Agent } from './agent.js'
import {
  flagProblem,
  optionalString,
  optionsProblem,
  serviceProblem,
  signalProblem,
  valueProblem,
  warningOnce,
  type WarnOnce,
} from './arguments.js'
import { millisecondsProblem } from './duration.js'
import { fromEnvironment } from './environment.js'
import { fetchService } from './fetch/fetch-service.js'
import { serviceRequest, type FetchOptions } from './fetch/service-request.js'
import { watchedServices } from './fetch/watched-services.js'
import { Heartbeat, type HeartbeatOptions } from './heartbeat.js'
import type { Instance } from './instance.js'
import { KeyValues } from './key-values.js'
import { LocalService } from './local-service.js'
import { acquireLock, type Lock, type LockOptions } from './lock.js'
import { register, type RegisterOptions, type Registration } from './registration.js'
import type { Warn } from './retries.js'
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
  /** Receives the failures that the client retries or cannot throw. Must not throw. Default: a process warning. */
  readonly onWarning?: Warn | undefined
}

const emitWarning: Warn = ({ message }) => {
  process.emitWarning(message, 'MusterWarning')
}

/** Client for a muster or Consul agent. The clients of a process share connections; there is nothing to close. */
export class Client {
  readonly kv: KeyValues
  readonly #agent: Agent
  readonly #warn: Warn
  readonly #warnOnce: WarnOnce

  /** @throws TypeError if an option or a variable is invalid */
  constructor(options: ClientOptions = {}) {
    // Both come from one source, so that a token never goes to an address that was meant for another token.
    const { address = defaultAddress, token } =
      options.address === undefined && options.token === undefined ? fromEnvironment(process.env) : options
    this.#agent = new Agent(optionalString(address) ?? '', optionalString(token), optionalString(options.ca))
    const warn = options.onWarning ?? emitWarning
    this.#warn = typeof warn === 'function' ? warn : emitWarning
    this.#warnOnce = warningOnce(this.#warn)
    this.#warnOnce(optionsProblem('new Client', options, ['address', 'token', 'ca', 'onWarning']))
    if (this.#warn !== warn) this.#warnOnce('"onWarning" must be a function')
    this.kv = new KeyValues(this.#agent, this.#warn)
  }

  /**
   * Waits for the agent, and registers a service until the result is disposed of or deregistered.
   * @throws AgentError if the agent rejects the service; TypeError if the definition is invalid; the signal's reason if
   * it is aborted first
   */
  async register(service: ServiceDefinition, options: RegisterOptions = {}): Promise<Registration> {
    const local = new LocalService(this.#agent, service, this.#warn, options.health)
    this.#warnOnce(optionsProblem('register', options, ['signal', 'health']))
    this.#warnOnce(definitionProblem(service))
    return register(local, options, this.#warn)
  }

  /**
   * Reports to an existing TTL check, such as one that a config file declares, until the result is stopped. Returns at
   * once, and waits in the background for the agent and the check.
   * @throws TypeError if an argument is invalid
   */
  heartbeat(checkId: string, options: HeartbeatOptions = {}): Heartbeat {
    // A misspelled `health` would report a failing application as healthy.
    const problem =
      optionsProblem('heartbeat', options, ['interval', 'health', 'signal']) ?? signalProblem(options.signal)
    if (problem !== undefined) throw new TypeError(problem)
    this.#warnOnce(millisecondsProblem({ interval: options.interval }))
    return new Heartbeat(this.#agent, checkId, options, this.#warn)
  }

  /**
   * Sends a request to a healthy instance of the service that the URL's host names, as in `http://users/42`. Tries
   * other instances while that is safe. Returns a response with any status, and does not follow redirects.
   * @throws ServiceError if there is no healthy instance or no response; AgentError if the instances are unknown;
   * TypeError if an argument is invalid; the signal's reason if it is aborted
   */
  async fetch(url: string | URL, options: FetchOptions = {}): Promise<Response> {
    const request = await serviceRequest(url, options)
    return fetchService(request, watchedServices.use(this.#agent, request.url.hostname, this.#warn))
  }

  /**
   * Returns the instances of a service that have no critical check, from old data if the servers are down. Does not
   * retry.
   * @throws AgentError if the agent rejects the request or does not respond; TypeError if an argument is invalid; the
   * signal's reason if it is aborted
   */
  async lookup(name: string, options: ServiceOptions = {}): Promise<Instance[]> {
    const problem = serviceProblem('lookup', name, options)
    if (problem !== undefined) throw new TypeError(problem)
    return lookup(this.#agent, name, options)
  }

  /** Watches the instances of a service. Iterate over the result with `for await`. */
  service(name: string, options: ServiceOptions = {}): ServiceWatch {
    this.#warnOnce(serviceProblem('service', name, options))
    return new ServiceWatch(this.#agent, name, options, this.#warn)
  }

  /**
   * Waits until the key is unlocked, then acquires the lock.
   * @throws AgentError if the agent rejects a request; the signal's reason if it is aborted before the lock is acquired
   */
  async lock(key: string, options: LockOptions = {}): Promise<Lock> {
    this.#warnOnce(optionsProblem('lock', options, ['ttl', 'value', 'signal', 'deadline']))
    this.#warnOnce(millisecondsProblem({ ttl: options.ttl }))
    this.#warnOnce(flagProblem('deadline', options.deadline))
    this.#warnOnce(valueProblem('the value of a lock', options.value ?? ''))
    return acquireLock(this.#agent, key, options, this.#warn)
  }
}
