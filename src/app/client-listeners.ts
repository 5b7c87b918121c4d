import { once } from 'node:events'
import { createServer, isIP } from 'node:net'
import { expandListener, machineInterfaces, type ListenerKind, type Settings } from '../config/index.js'
import type { DnsServer } from '../dns/index.js'
import type { HttpServer } from '../http/index.js'
import type { Clock } from '../lib/async/clock.js'
import { closingController } from '../lib/async/closing-controller.js'
import { pause } from '../lib/async/pause.js'
import { errorCode, errorMessage, MusterError } from '../lib/errors.js'
import type { Problem } from '../lib/problem.js'
import type { Logger } from '../lib/telemetry/index.js'

const pollMs = 1000

interface ClientListenersDeps {
  readonly settings: Settings
  readonly dns: DnsServer
  readonly http: HttpServer
  readonly clock: Clock
  readonly log: Logger
  /** Called when an address template that matched no interface at startup has resolved. */
  readonly onResolved: () => void
}

/**
 * Starts the DNS and HTTP listeners, and adds addresses that appear later. At boot, Docker creates its bridge after
 * the agent has started.
 */
export class ClientListeners {
  readonly #deps: ClientListenersDeps
  readonly #closing = closingController()
  /** Listen failures by listener kind and address. */
  readonly #failures = new Map<string, Problem>()
  #polling: Promise<unknown> = Promise.resolve()

  constructor(deps: ClientListenersDeps) {
    this.#deps = deps
  }

  readonly problems = (): readonly Problem[] => [...this.#failures.values(), ...this.#deps.dns.problems()]

  /**
   * @param allowAbsent whether to start without addresses that the machine lacks, if it has one of the others
   * @throws MusterError DNS_LISTEN, HTTP_LISTEN
   */
  async start(allowAbsent: boolean): Promise<void> {
    const { settings, dns, http } = this.#deps
    const kinds = (['dns', 'http', 'https'] as const).filter(kind => settings.ports[kind] >= 0)
    const all = new Set(kinds.flatMap(kind => settings.addresses[kind]))
    const absent = new Set<string>()
    if (allowAbsent) for (const address of all) if (await isAbsent(address)) absent.add(address)
    if (absent.size === all.size) absent.clear()
    await dns.start(absent)
    await http.start(absent)
    this.#polling = Promise.all(kinds.map(kind => this.#listenWhenAvailable(kind, absent)))
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#polling
    await this.#deps.http.close()
    await this.#deps.dns.close()
  }

  async #listenWhenAvailable(kind: ListenerKind, absent: ReadonlySet<string>): Promise<void> {
    const { settings, clock, onResolved } = this.#deps
    const known = new Set(settings.addresses[kind])
    const missing = new Set(settings.addresses[kind].filter(address => absent.has(address)))
    let { isPending } = settings.writtenAddresses[kind]
    while ((isPending || missing.size > 0) && !this.#closing.signal.aborted) {
      if (isPending) {
        const expanded = expandListener(settings.writtenAddresses[kind].text, machineInterfaces)
        for (const address of expanded.addresses) if (!known.has(address)) missing.add(address)
        for (const address of missing) known.add(address)
        isPending = expanded.isPending
        if (!isPending) onResolved()
      }
      for (const address of missing) if (await this.#tryListen(kind, address)) missing.delete(address)
      await pause(clock, pollMs, this.#closing.signal)
    }
  }

  async #tryListen(kind: ListenerKind, address: string): Promise<boolean> {
    const { dns, http, clock, log } = this.#deps
    const subject = `${kind.toUpperCase()} on ${address}`
    try {
      await (kind === 'dns' ? dns.listen(address) : http.listen(kind, address))
    } catch (error) {
      const cause = errorMessage(error)
      const remedy = `the agent retries every second; ${error instanceof MusterError ? (error.hint ?? '') : ''}`
      const previous = this.#failures.get(subject)
      if (cause !== previous?.cause) log.child(kind).warn('failed to listen', { error: cause, remedy })
      const since = previous?.since ?? clock.now()
      this.#failures.set(subject, { code: 'not-listening', subject, cause, remedy, since })
      return false
    }
    this.#failures.delete(subject)
    log.child(kind).info('listening on an address that has appeared', { address })
    return true
  }
}

async function isAbsent(host: string): Promise<boolean> {
  if (isIP(host) === 0) return false
  const server = createServer().listen({ host, port: 0 })
  try {
    await once(server, 'listening')
    return false
  } catch (error) {
    return errorCode(error) === 'EADDRNOTAVAIL'
  } finally {
    server.close()
  }
}
