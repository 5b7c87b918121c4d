import { setTimeout as sleep } from 'node:timers/promises'
import { seeded } from '../../support/seeded.js'
import { until } from '../../support/until.js'
import { Deployment, type Product } from './deployment.js'
import { clients, expectationsOf, servers } from './expectations.js'
import type { Fault, Targets } from './fault.js'
import { canCoincide, faults } from './faults.js'
import { Observers } from './observers.js'
import { isHealthy, type Round } from './rules.js'

/** Long enough for a node to fail, and for autopilot to remove a server. */
const defaultSeconds = 22
/** The deployment counts as recovered once all samples have been healthy for this long. */
const stableMs = 2000
const maxRecoveryMs = 120_000

const localAgents = [...servers, ...clients]

/** Runs faults on a deployment, one round after another, while its applications observe it. */
export class Drill {
  readonly deployment: Deployment
  readonly #observers: Observers
  /** The session that holds each node's lock. */
  readonly #sessions = new Map<string, string>()
  readonly #destroyed = new Set<string>()
  #rounds = 0

  private constructor(deployment: Deployment) {
    this.deployment = deployment
    this.#observers = new Observers(deployment)
  }

  static with<Result>(product: Product, use: (drill: Drill) => Promise<Result>): Promise<Result> {
    return Deployment.with(product, async deployment => {
      const drill = new Drill(deployment)
      try {
        if ((await drill.#waitForRecovery(performance.now())) === undefined)
          throw new Error(drill.#lastUnhealthySamples())
        await drill.#checkSessions()
        return await use(drill)
      } finally {
        await drill.#observers.stop()
      }
    })
  }

  async run(simultaneous: readonly Fault[], seconds?: number): Promise<Round> {
    const { deployment } = this
    const { network } = deployment
    const targets = await this.#pickTargets()
    const impacts = simultaneous.map(fault => fault.impact(targets))
    for (const fault of simultaneous) await fault.prepare?.(deployment, targets)
    this.#observers.samples.length = 0
    const lossy = impacts.flatMap(impact => impact.lossy ?? []).map(name => deployment.host(name))
    const cuts = impacts.flatMap(impact => impact.cuts ?? [])
    await Promise.all(cuts.map(([from, to]) => network.cut(deployment.host(from), deployment.host(to))))
    for (const host of lossy) await network.loss(host, 20, { sparesTest: true })
    const startedAt = performance.now()
    const [repairs] = await Promise.all([
      Promise.all(simultaneous.flatMap(fault => fault.inject?.(deployment, targets) ?? [])),
      sleep(1000 * (seconds ?? Math.min(...simultaneous.map(fault => fault.seconds ?? defaultSeconds)))),
    ])
    const endedAt = performance.now()
    await network.heal()
    for (const host of lossy) await network.loss(host, 0)
    await Promise.all(repairs.map(repair => repair()))
    const repairedAt = performance.now()
    const recovered = await this.#waitForRecovery(repairedAt)
    return {
      expected: expectationsOf(impacts),
      startedAt,
      endedAt,
      recoveredAt: recovered && endedAt + recovered - repairedAt,
      ...(await this.#checkSessions()),
      samples: [...this.#observers.samples],
      addressChanges: this.#observers.acknowledgedSince('address', startedAt),
      upSince: new Map(deployment.upSince),
    }
  }

  async #pickTargets(): Promise<Targets> {
    const leader = await this.deployment.leader()
    const index = this.#rounds++
    const follower = servers.filter(name => name !== leader)[index % 2] ?? ''
    return { leader, follower, client: clients[index % clients.length] ?? '' }
  }

  /** Returns the time of the last unhealthy sample or absent member; undefined if the deployment does not recover. */
  async #waitForRecovery(from: number): Promise<number | undefined> {
    let lastUnhealthyAt = from
    // A lookup that hangs is recorded only when it times out, which then shows in the number of samples.
    const sources = (since: number): number =>
      new Set(this.#observers.samples.flatMap(one => (one.start > since ? one.agent + one.source : []))).size
    const all = this.#observers.sources
    while (performance.now() - from < maxRecoveryMs) {
      const now = performance.now()
      if (!(await this.#areAllAlive())) lastUnhealthyAt = now
      for (const sample of this.#observers.samples)
        if (!isHealthy(sample)) lastUnhealthyAt = Math.max(lastUnhealthyAt, sample.start)
      if (now - lastUnhealthyAt > stableMs && sources(now - stableMs) === all) return lastUnhealthyAt
      await sleep(250)
    }
    return undefined
  }

  async #areAllAlive(): Promise<boolean> {
    type Members = readonly { Status: number; Absence?: unknown }[]
    const members = await this.deployment.request<Members>('s1', 'GET', '/v1/agent/members').catch(() => [])
    return members.filter(({ Status, Absence }) => Status === 1 && Absence === undefined).length === localAgents.length
  }

  #lastUnhealthySamples(): string {
    return JSON.stringify(this.#observers.samples.filter(sample => !isHealthy(sample)).slice(-5))
  }

  /** Finds out which nodes have lost their locks, and acquires them again. */
  async #checkSessions(): Promise<Pick<Round, 'lostSessions' | 'returnedSessions'>> {
    const request = <Body>(name: string, method: string, target: string, body?: object) =>
      until(`${target} works`, async () => [await this.deployment.request<Body>(name, method, target, body)] as const)
    const lostSessions: string[] = []
    const [existing] = await request<readonly { ID: string }[]>('s1', 'GET', '/v1/session/list?consistent')
    const returnedSessions = existing.flatMap(({ ID }) => (this.#destroyed.has(ID) ? ID : []))
    for (const name of localAgents) {
      const session = this.#sessions.get(name)
      if (session !== undefined) {
        const [[lock]] = await request<readonly { Session?: string }[]>(name, 'GET', `/v1/kv/lock/${name}`)
        if (lock?.Session === session) continue
        lostSessions.push(name)
        this.#destroyed.add(session)
      }
      const [{ ID }] = await request<{ ID: string }>(name, 'PUT', '/v1/session/create', { LockDelay: '1ms' })
      await until('the lock is held', async () => (await request(name, 'PUT', `/v1/kv/lock/${name}?acquire=${ID}`))[0])
      this.#sessions.set(name, ID)
    }
    return { lostSessions, returnedSessions }
  }
}

/** Draws rounds of single faults and pairs. The same seed gives the same rounds. */
export function drawRounds(seed: number, count: number): readonly (readonly Fault[])[] {
  const random = seeded(seed)
  const draw = (among: readonly Fault[]): Fault[] => among.slice(Math.floor(random() * among.length)).slice(0, 1)
  const targets = { leader: 's1', follower: 's2', client: 'c1' }
  return Array.from({ length: count }, (_, at) =>
    draw(faults).flatMap(first => [
      first,
      ...(at % 4 === 0 ? [] : draw(faults.filter(other => canCoincide(first, other, targets)))),
    ]),
  )
}
