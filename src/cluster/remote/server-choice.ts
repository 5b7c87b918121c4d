import type { Clock } from '../../common/clock.js'
import type { ServerTimes } from './server-times.js'
import type { Candidates } from './upstreams.js'

/** What a choice is made with. */
export interface ServerChoiceParts {
  /** The servers in the agent's own order, which spreads agents evenly. */
  readonly servers: Required<Candidates>
  /** Measures one server; rejects when it does not answer as it should. */
  readonly measure: (address: string) => Promise<ServerTimes>
  readonly clock: Clock
}

/** Requests and ms between two rounds of measurements at least, so that these add a few calls in a hundred at most. */
const round = { requests: 100, ms: 1000 } as const
/**
 * Milliseconds for which a choice holds. Heartbeats vouch for the agent's own server only, and another may have lost
 * its cluster since it was measured.
 */
const choiceTtlMs = 5000
/** A server is judged by the best of its latest measurements, so many of them: noise only ever adds time. */
const samples = { min: 3, max: 8 } as const
/** Another server has to be so many times and so many ms faster: servers that are about equal keep their shares. */
const margin = { factor: 1.5, ms: 0.2 } as const
/** Servers that are measured at most, the first ones of the agent's order. */
const maxMeasured = 7

/**
 * Where a client agent hands requests on to. One that hands on many measures its servers, and leaves its own for one
 * that is clearly faster: for reads with default consistency the one that answers them soonest, which is usually the
 * holder of the read lease, and for all else the one with the shortest round trip. A quiet agent measures nothing.
 */
export class ServerChoice implements Candidates {
  readonly #parts: ServerChoiceParts
  /** The latest measurements by address. */
  readonly #times = new Map<string, readonly ServerTimes[]>()
  #chosen: { readonly [Kind in keyof ServerTimes]?: string | undefined } = {}
  /** Monotonic ms. */
  #chosenAt = -Infinity
  #countedSince: number
  #requests = 0
  #isMeasuring = false

  constructor(parts: ServerChoiceParts) {
    this.#parts = parts
    this.#countedSince = parts.clock.monotonic()
  }

  addresses(isDefaultRead = false): readonly string[] {
    const now = this.#parts.clock.monotonic()
    this.#count(now)
    const order = this.#parts.servers.addresses()
    const chosen = this.#chosen[isDefaultRead ? 'read' : 'roundTrip']
    if (chosen === undefined || now - this.#chosenAt > choiceTtlMs || !order.includes(chosen)) return order
    return [chosen, ...order.filter(address => address !== chosen)]
  }

  failed(address: string): void {
    this.#parts.servers.failed(address)
    this.#forget(address)
  }

  #forget(address: string): void {
    this.#times.delete(address)
    this.#choose()
  }

  #count(now: number): void {
    const took = now - this.#countedSince
    if (++this.#requests < round.requests || took < round.ms || this.#isMeasuring) return
    this.#requests = 0
    this.#countedSince = now
    // With requests this rare, a choice would be out of date for most of them, and what was measured is already.
    if (took > choiceTtlMs) this.#times.clear()
    else void this.#measureAll()
  }

  async #measureAll(): Promise<void> {
    const { servers, measure, clock } = this.#parts
    const begun = clock.monotonic()
    const addresses = servers.addresses().slice(0, maxMeasured)
    this.#isMeasuring = true
    for (const address of this.#times.keys()) if (!addresses.includes(address)) this.#times.delete(address)
    // One after the other, or the later answers would wait for the earlier ones to be read.
    for (const address of addresses) {
      const times = await measure(address).catch(() => undefined)
      if (times === undefined) this.#forget(address)
      else this.#times.set(address, [...(this.#times.get(address) ?? []), times].slice(-samples.max))
    }
    this.#isMeasuring = false
    this.#chosenAt = begun
    this.#choose()
  }

  #choose(): void {
    this.#chosen = { read: this.#fasterThanOwn('read'), roundTrip: this.#fasterThanOwn('roundTrip') }
  }

  /** The first server in the agent's order that no other clearly beats; undefined while its own is not beaten. */
  #fasterThanOwn(kind: keyof ServerTimes): string | undefined {
    const order = this.#parts.servers.addresses()
    const best = order.map(address => {
      const times = this.#times.get(address) ?? []
      return times.length < samples.min ? Infinity : Math.min(...times.map(one => one[kind]))
    })
    const fastest = Math.min(...best)
    const at = best.findIndex(ms => ms <= Math.max(fastest * margin.factor, fastest + margin.ms))
    return at > 0 ? order[at] : undefined
  }
}
