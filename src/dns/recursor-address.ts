import { isIP } from 'node:net'
import type { Clock } from '../lib/async/clock.js'
import { lookUpOne } from '../lib/net/host-resolver.js'
import type { Upstream } from './upstream.js'

/** Milliseconds until the host name of a recursor is resolved again. */
const refreshMs = { resolved: 60_000, failed: 1000 }

/** Resolves the host name of one recursor. The last good address stays in use while a lookup runs or fails. */
export class RecursorAddress {
  readonly text: string
  readonly #host: string
  readonly #port: number
  readonly #clock: Clock
  #known: Upstream | undefined
  #lookup: Promise<Upstream | string> | undefined
  #due = 0

  /** @param text `host:port` */
  constructor(text: string, clock: Clock) {
    const at = text.lastIndexOf(':')
    this.text = text
    this.#host = text.slice(0, at).replace(/^\[|\]$/g, '')
    this.#port = Number(text.slice(at + 1))
    this.#clock = clock
    if (isIP(this.#host) === 0) return
    this.#known = this.#at(this.#host)
    this.#due = Infinity
  }

  /** The address, or why there is none. Callers share one lookup, which may itself arrive at this agent. */
  get(): Upstream | Promise<Upstream | string> {
    if (this.#lookup === undefined || this.#clock.monotonic() >= this.#due) {
      if (this.#known !== undefined && this.#due === Infinity) return this.#known
      this.#lookup = this.#resolve()
    }
    return this.#known ?? this.#lookup
  }

  #resolve(): Promise<Upstream | string> {
    this.#due = Infinity
    return new Promise(resolve => {
      lookUpOne(this.#host, {}, (error, address) => {
        this.#due = this.#clock.monotonic() + (error === null ? refreshMs.resolved : refreshMs.failed)
        if (error === null) this.#known = this.#at(address)
        resolve(error === null ? this.#at(address) : `cannot resolve ${this.#host}: ${error.message}`)
      })
    })
  }

  #at(host: string): Upstream {
    return { text: this.text, host, port: this.#port, family: host.includes(':') ? 6 : 4 }
  }
}
