import { errorCode, errorMessage, MusterError } from '../lib/errors.js'
import { isWildcard } from '../lib/net/listen.js'
import { listenErrorHint } from '../lib/net/listen-hint.js'
import { assignedAddresses, type Settings } from '../config/index.js'
import type { Problem } from '../lib/problem.js'
import type { Logger } from '../lib/telemetry/index.js'
import { DnsCounters, type DnsMetrics } from './counters.js'
import type { DnsSources } from './lookup-context.js'
import type { CriticalInstances } from './records/records.js'
import { Recursors } from './recursors.js'
import { Responder, type ResponderDeps, type Transport } from './responder.js'
import { TcpListener } from './tcp.js'
import type { Destination, InstanceReads } from '../model/catalog/destinations.js'
import { destinationsOf } from './destinations.js'
import { traceName, type NameTrace } from './trace.js'
import { WildcardUdpListener } from './udp-wildcard.js'
import { UdpListener } from './udp.js'

export interface DnsServerDeps
  extends DnsSources, Pick<ResponderDeps, 'ready' | 'freshness' | 'log' | 'clock' | 'random'> {
  readonly settings: Settings
  readonly metrics: DnsMetrics
}

/** An address served over both UDP and TCP. */
export interface DnsAddress {
  readonly address: string
  readonly port: number
}

interface DnsListener {
  readonly port: number
  readonly problems?: readonly Problem[]
  close(): Promise<void>
}

/** Maximum attempts to find a port that is free for UDP and TCP on every address. */
const maxAttempts = 20

/** Call `start` to begin listening. */
export class DnsServer {
  readonly #deps: DnsServerDeps
  /** The bound addresses; empty before `start`. */
  addresses: readonly DnsAddress[] = []
  #listeners: readonly DnsListener[] = []
  readonly #counts: DnsCounters
  readonly #responder: Responder
  readonly #log: Logger

  constructor(deps: DnsServerDeps) {
    this.#deps = deps

    const { settings, clock, random } = deps
    this.#log = deps.log.child('dns')
    this.#counts = new DnsCounters(deps.metrics, clock)
    this.#responder = new Responder(settings, {
      ...deps,
      sources: deps,
      recursors: new Recursors({ log: this.#log, clock, random }),
      counts: this.#counts,
      log: this.#log,
    })
  }

  /** The number of queries received since the start. */
  get totalQueries(): number {
    return this.#counts.totalQueries
  }

  /** The addresses that a wildcard includes, but on which UDP is not served. */
  problems(): readonly Problem[] {
    return this.#listeners.flatMap(({ problems = [] }) => problems)
  }

  /**
   * Binds every address in `addresses.dns` to `ports.dns`, for both UDP and TCP. Port 0 picks a port that is free on
   * all of them; -1 disables DNS. Rejects with DNS_LISTEN, leaving nothing bound.
   * @param skipped addresses not to bind
   */
  async start(skipped: ReadonlySet<string> = new Set()): Promise<void> {
    const { addresses, ports } = this.#deps.settings
    if (ports.dns < 0 || addresses.dns.length === 0) return
    await this.#add(addresses.dns.filter(address => !skipped.has(address)))
    this.#counts.start()
  }

  /** Binds one more address after `start`. Rejects with DNS_LISTEN. */
  listen(address: string): Promise<void> {
    return this.#add([address])
  }

  async #add(addresses: readonly string[]): Promise<void> {
    const requestedPort = this.#listeners[0]?.port ?? this.#deps.settings.ports.dns
    let bound: readonly DnsListener[] | undefined
    for (let attempt = 1; bound === undefined; attempt++) {
      try {
        bound = await this.#bindAll(addresses, requestedPort, attempt % 2 === 0)
      } catch (error) {
        if (!(error instanceof BindFailure)) throw error
        // On the other transport, a process may hold the port, or Windows may have reserved its whole range.
        const isTaken = error.code === 'EADDRINUSE' || error.code === 'EACCES'
        if (requestedPort !== 0 || !isTaken || attempt === maxAttempts) throw listenError(error)
      }
    }
    const port = bound[0]?.port ?? 0
    this.#listeners = [...this.#listeners, ...bound]
    this.addresses = [...this.addresses, ...addresses.map(address => ({ address, port }))]
  }

  /** Answers a query from within this process; undefined if it gets no response. */
  answer(packet: Buffer, transport: Transport, client: string): Buffer | undefined | Promise<Buffer> {
    return this.#responder.respond(packet, transport, client, true)
  }

  /** Looks up a name, which may be abbreviated, and returns the entries behind the answers. */
  trace(name: string): Promise<NameTrace> {
    const isTokenInvalid = (): boolean => this.#deps.access?.isTokenInvalid === true
    return traceName({ responder: this.#responder, isTokenInvalid }, name)
  }

  /** Ranks the instances that `reads` returns for a name, by the current settings. */
  destinationsOf(name: string, reads: InstanceReads): Promise<readonly Destination[]> {
    return destinationsOf(this.#responder.profile, name, reads)
  }

  /** The unhealthy instances of each recent answer that relies on `dns_config.serve_critical` and still holds. */
  criticalAnswers(): readonly CriticalInstances[] {
    return this.#responder.criticalAnswers.inUse()
  }

  /** Applies new settings immediately, except for the addresses and port. */
  update(settings: Settings): void {
    this.#responder.update(settings)
  }

  /** Forgets the cached answers, after a change that advances no index. */
  clearCache(): void {
    this.#responder.clearCache()
  }

  /** Stops answering and releases the sockets. */
  async close(): Promise<void> {
    const listeners = this.#listeners
    this.#listeners = []
    this.addresses = []
    this.#counts.stop()
    await Promise.all(listeners.map(listener => listener.close()))
  }

  async #bindAll(addresses: readonly string[], port: number, isUdpFirst: boolean): Promise<DnsListener[]> {
    const transports = [this.#openTcp, this.#openUdp]
    if (isUdpFirst) transports.reverse()
    const bound: DnsListener[] = []
    let number = port
    for (const address of addresses) {
      for (const open of transports) {
        try {
          const listener = await open(address, number)
          bound.push(listener)
          number = listener.port
        } catch (error) {
          await Promise.all(bound.map(listener => listener.close()))
          throw new BindFailure(address, number, error)
        }
      }
    }
    return bound
  }

  readonly #openTcp = (address: string, port: number): Promise<DnsListener> =>
    TcpListener.open(address, port, this.#responder, this.#log)

  readonly #openUdp = (address: string, port: number): Promise<DnsListener> => {
    const log = this.#log
    const bind = (host: string, number: number): Promise<UdpListener> =>
      UdpListener.open(host, number, this.#responder, log)
    return isWildcard(address)
      ? WildcardUdpListener.open(address, port, { bind, addresses: assignedAddresses, clock: this.#deps.clock, log })
      : bind(address, port)
  }
}

class BindFailure extends Error {
  readonly code: string | undefined

  constructor(
    readonly address: string,
    readonly port: number,
    cause: unknown,
  ) {
    super(errorMessage(cause), { cause })
    this.code = errorCode(cause)
  }
}

function listenError({ address, port, message, cause }: BindFailure): MusterError {
  const hint = listenErrorHint(cause, {
    host: address,
    addressKeys: 'addresses.dns or client_addr (-client)',
    portKey: 'ports.dns (-dns-port)',
  })
  return new MusterError('DNS_LISTEN', `DNS cannot listen on ${address} port ${port}: ${message}`, { hint, cause })
}
