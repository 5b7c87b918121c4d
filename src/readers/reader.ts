import type { Socket as UdpSocket } from 'node:dgram'
import type { Socket } from 'node:net'
import { Catalog, TokenRights } from '../catalog/index.js'
import { systemClock } from '../common/clock.js'
import type { Settings } from '../config/index.js'
import { createDnsServer, DnsRights, type DnsServer } from '../dns/index.js'
import { HttpReader } from './http-reader.js'
import type { FromReader, Standing, ToReader } from './reader-messages.js'
import { ReaderStore } from './reader-store.js'
import { toldCounters, ToldLog } from './told-telemetry.js'

/** An agent that says nothing for so long is behind, or not well: what it last said counts as old. In milliseconds. */
const silence = 3000
/** Answers that are under way when the agent ends its readers may take so long. In milliseconds. */
const drainTime = 5000

/**
 * Runs a reader: a process that follows the catalog of the agent which started it, and answers on the sockets which
 * that one shares. It ends with the agent.
 */
export function runReader(): void {
  process.title = 'muster reader'
  // The agent decides when its readers end: a signal to all its processes must not end them before it.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGPIPE', 'SIGUSR1'] as const)
    process.on(signal, () => undefined)
  const reader = new Reader((message, socket) => {
    if (process.connected) process.send?.(message, socket)
  })
  process.on('message', (message, socket) => {
    reader.take(message as ToReader, socket as Socket | UdpSocket | undefined)
  })
  process.on('disconnect', () => {
    const end = (): void => process.exit(0)
    systemClock.after(drainTime, end)
    void reader.close().then(end)
  })
}

class Reader {
  readonly #tell: (message: FromReader, socket?: Socket) => void
  readonly #store: ReaderStore
  readonly #questions = new Map<number, (answer: Buffer) => void>()
  #lastId = 0
  #standing: Standing = { isReady: false, age: 0, dnsToken: '', httpToken: '', isHttpOpen: false }
  #heard = systemClock.monotonic()
  #settings: Settings | undefined
  #dns: DnsServer | undefined
  #http: HttpReader | undefined
  /** Connections come only where the HTTP API is asked much. */
  #openHttp: (() => HttpReader) | undefined

  constructor(tell: (message: FromReader, socket?: Socket) => void) {
    this.#tell = tell
    this.#store = new ReaderStore(tell)
    tell({ kind: 'hello' })
  }

  /** Resolves when what was being answered is. */
  async close(): Promise<void> {
    await this.#http?.close()
  }

  take(message: ToReader, socket: Socket | UdpSocket | undefined): void {
    switch (message.kind) {
      case 'settings':
        this.#settings = message.settings
        if (this.#dns === undefined) this.#begin(message.settings)
        else this.#dns.update(message.settings)
        this.#http?.update(message.settings)
        this.#tell({ kind: 'applied' })
        return
      case 'standing':
        this.#standing = message.standing
        this.#heard = systemClock.monotonic()
        return
      case 'ping':
        this.#tell({ kind: 'applied' })
        return
      case 'socket':
        if (socket !== undefined) this.#dns?.adopt(socket as UdpSocket)
        this.#tell({ kind: 'serving' })
        return
      case 'answer':
        this.#questions.get(message.id)?.(Buffer.from(message.packet))
        this.#questions.delete(message.id)
        return
      case 'connection':
      case 'shown':
      case 'current':
        this.#http ??= this.#openHttp?.()
        this.#http?.take(message, socket as Socket | undefined)
        return
      default:
        this.#store.take(message)
    }
  }

  #begin(settings: Settings): void {
    const clock = systemClock
    const catalog = Catalog.follow({ store: Promise.resolve(this.#store), clock })
    const { acl, datacenter } = settings
    const rights = new TokenRights({
      state: catalog,
      datacenter,
      defaultPolicy: acl.defaultPolicy,
      now: () => clock.now(),
    })
    const log = new ToldLog(this.#tell)
    this.#openHttp = () =>
      new HttpReader({
        settings: this.#settings ?? settings,
        catalog,
        clock,
        log,
        rights: acl.enabled ? rights : undefined,
        standing: () => this.#standing,
        tell: this.#tell,
      })
    this.#dns = createDnsServer({
      settings,
      catalog,
      ready: () => this.#standing.isReady && catalog.loaded,
      log,
      metrics: toldCounters(this.#tell),
      clock,
      random: Math.random,
      ...(acl.enabled && {
        access: new DnsRights({
          rights,
          token: () => this.#standing.dnsToken,
          onRefused: (...about) => {
            this.#tell({ kind: 'refused', about })
          },
        }),
      }),
      freshness: { barrier: () => catalog.barrier(), age: () => this.#age() },
      handOn: (packet, transport, client) =>
        new Promise(resolve => {
          const id = ++this.#lastId
          this.#questions.set(id, resolve)
          this.#tell({ kind: 'question', id, packet, transport, client })
        }),
    })
    void catalog.whenLoaded.then(() => {
      this.#tell({ kind: 'loaded' })
    })
  }

  #age(): number {
    const unheard = systemClock.monotonic() - this.#heard
    return unheard > silence ? this.#standing.age + unheard : this.#standing.age
  }
}
