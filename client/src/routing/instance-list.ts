import { pick } from '../pick.js'
import type { Destination } from './destinations.js'

/** The usual interval of a check: the time in which it notices a failure, or runs for the first time. */
const checkIntervalMs = 10_000
/** A caller that gives up sooner has changed its mind, and has learned nothing about the instance. */
const minSilenceMs = 150

/** What the requests to one endpoint have shown. */
interface Evidence {
  respondedAt: number
  brokenAt: number
  avoidedUntil: number
}

/** The instances of one service, and which of them to avoid. Times are in milliseconds. */
export class InstanceList {
  #listed: readonly Destination[] = []
  /** The instances from before an outage of the agent. They stand in while the agent lists none. */
  #retained: { readonly instances: readonly Destination[]; readonly until: number } | undefined
  /** By endpoint. */
  readonly #evidence = new Map<string, Evidence>()
  /** While no instance is avoided, a pick needs no evidence. */
  #anyAvoidedUntil = 0

  /** Sets the instances that the agent lists. */
  update(instances: readonly Destination[]): void {
    this.#listed = instances
    if (instances.length === 0) return
    this.#retained = undefined
    const listed = new Set(instances.map(one => one.endpoint))
    for (const endpoint of this.#evidence.keys()) if (!listed.has(endpoint)) this.#evidence.delete(endpoint)
  }

  /** Sets the first list after an outage. It is empty if the agent has restarted, and has yet to run its checks. */
  updateAfterOutage(instances: readonly Destination[], now: number): void {
    if (this.#listed.length > 0) this.#retained = { instances: this.#listed, until: now + checkIntervalMs }
    this.update(instances)
  }

  healthy(now: number): readonly Destination[] {
    return this.#retained !== undefined && now < this.#retained.until ? this.#retained.instances : this.#listed
  }

  /** If all candidates are avoided, all are trusted again, or else the first to respond would get all traffic. */
  pick(candidates: readonly Destination[], now: number): Destination | undefined {
    if (now >= this.#anyAvoidedUntil) return pick(candidates)
    const trusted = candidates.filter(one => (this.#evidence.get(one.endpoint)?.avoidedUntil ?? 0) <= now)
    if (trusted.length > 0) return pick(trusted)
    for (const instance of candidates) this.#evidenceOf(instance).avoidedUntil = 0
    return pick(candidates)
  }

  responded(instance: Destination, now: number): void {
    const evidence = this.#evidenceOf(instance)
    evidence.respondedAt = now
    evidence.avoidedUntil = 0
  }

  /** The instance has not accepted a connection. */
  unreachable(instance: Destination, now: number): void {
    this.#anyAvoidedUntil = this.#evidenceOf(instance).avoidedUntil = now + checkIntervalMs
  }

  /** A request has ended without a response. That is the request's own fault if the instance has answered others. */
  silent(instance: Destination, sentAt: number, now: number): void {
    if (this.#evidenceOf(instance).respondedAt < sentAt && now - sentAt >= minSilenceMs) this.unreachable(instance, now)
  }

  /** A healthy instance may close an idle connection just as it is reused, so one break after a response is excused. */
  broken(instance: Destination, sentAt: number, now: number): void {
    const evidence = this.#evidenceOf(instance)
    if (evidence.respondedAt <= evidence.brokenAt && evidence.brokenAt <= sentAt) this.unreachable(instance, now)
    else this.silent(instance, sentAt, now)
    evidence.brokenAt = now
  }

  #evidenceOf({ endpoint }: Destination): Evidence {
    let evidence = this.#evidence.get(endpoint)
    if (!evidence) this.#evidence.set(endpoint, (evidence = { respondedAt: 0, brokenAt: 0, avoidedUntil: 0 }))
    return evidence
  }
}
