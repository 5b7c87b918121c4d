import { reasonOf } from '../agent-error.js'
import type { Destination } from './destinations.js'
import { ServiceError } from './service-error.js'
import type { WatchedService } from './watched-service.js'

/** While there are other instances, an unreachable machine gets time for one lost packet. */
const quickConnectMs = 2000
/** The limit of the global `fetch`. */
const lastConnectMs = 10_000
/** A request that crashes its instance must not take down the whole service. */
const maxDeliveries = 2

export interface Attempt {
  readonly instance: Destination
  readonly connectMs: number
  /** Whether it needs a new connection. The last delivery must not be lost to one that was closed while idle. */
  readonly isFresh: boolean
}

interface Failure {
  readonly instance: Destination
  readonly cause: unknown
}

/** Chooses the instances for one request or connection, one after the other. */
export class Failover {
  readonly service: WatchedService
  readonly #subject: string
  readonly #tried = new Set<string>()
  /** Undefined until the request has run out of instances. */
  #rechecked: readonly Destination[] | undefined
  #lastFailure: Failure | undefined
  readonly #deliveries: Failure[] = []
  /** An instance may have closed an idle connection, so it gets a second try if it is the only one left. */
  #secondTry: Destination | undefined

  /** @param subject for messages, such as "the GET request" */
  constructor(service: WatchedService, subject: string) {
    this.service = service
    this.#subject = subject
  }

  /** Whether the request may be sent once more, if it is safe to repeat. */
  get mayRepeat(): boolean {
    return this.#deliveries.length < maxDeliveries
  }

  /** @throws ServiceError if no instance is left; AgentError if the instances are unknown */
  async next(): Promise<Attempt> {
    const { service } = this
    if (this.#tried.size === 0) await service.ready()
    const now = performance.now()
    const healthy = this.#rechecked ?? service.list.healthy(now)
    const untried = healthy.filter(one => one.port !== 0 && !this.#tried.has(one.endpoint))
    const instance = service.list.pick(untried, now) ?? this.#secondTry
    if (instance !== undefined) {
      if (untried.length === 0) this.#secondTry = undefined
      this.#tried.add(instance.endpoint)
      const connectMs = untried.length > 1 ? quickConnectMs : lastConnectMs
      return { instance, connectMs, isFresh: this.#deliveries.length > 0 }
    }
    if (this.#rechecked !== undefined) throw this.error()
    this.#rechecked = await service.recheck()
    return this.next()
  }

  /** The instance has received nothing. */
  notSent(instance: Destination, cause: unknown): void {
    this.service.list.unreachable(instance, performance.now())
    this.#lastFailure = { instance, cause }
  }

  /** The instance may have received the request. */
  maybeSent(instance: Destination, cause: unknown): void {
    this.#deliveries.push({ instance, cause })
    this.#secondTry = instance
  }

  /** Describes why the request has failed. */
  error(): ServiceError {
    const { name } = this.service
    const failure = this.#deliveries.at(-1) ?? this.#lastFailure
    if (failure === undefined)
      return new ServiceError(
        (this.#rechecked?.length ?? 0) === 0
          ? `the service ${name} has no healthy instance; run "muster explain ${name}" to see why`
          : `no healthy instance of the service ${name} has a port; add "port" to its definition`,
      )
    const { cause, instance } = failure
    const { id, node, address, port } = instance
    const [code, what] =
      this.#deliveries.length > 0
        ? (['MAYBE_SENT', 'got no response, and may have had an effect'] as const)
        : (['NOT_SENT', `failed on every instance (${this.#tried.size} tried)`] as const)
    const message = `${this.#subject} to ${name} ${what}: ${id} at ${instance.endpoint}: ${reasonOf(cause)}`
    return new ServiceError(message, { cause, code, instance: { id, node, address, port } })
  }
}
