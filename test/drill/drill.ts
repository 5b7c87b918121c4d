import { setTimeout as sleep } from 'node:timers/promises'
import { seeded } from '../support/seeded.js'
import { until } from '../support/until.js'
import { Deployment, type Product } from './deployment.js'
import { clients, expectationsOf, servers } from './expectations.js'
import { canCoincide, faults, type Cast, type Fault } from './faults.js'
import { Observers } from './observers.js'
import { isRight, type Round } from './rules.js'

/** Long enough for a node to fail, and for autopilot to remove a server. */
const defaultSeconds = 22
/** The deployment counts as recovered once all samples have been healthy for this long. */
const calmMs = 2000
const maxRecoveryMs = 120_000

const everybody = [...servers, ...clients]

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
        if ((await drill.#recovery(performance.now())) === undefined) throw new Error(drill.#lastWrong())
        await drill.#checkSessions()
        return await use(drill)
      } finally {
        await drill.#observers.stop()
      }
    })
  }

  async run(coinciding: readonly Fault[], seconds?: number): Promise<Round> {
    const { deployment } = this
    const { network } = deployment
    const cast = await this.#cast()
    const damages = coinciding.map(fault => fault.damage(cast))
    for (const fault of coinciding) await fault.prepare?.(deployment, cast)
    this.#observers.samples.length = 0
    const lossy = damages.flatMap(damage => damage.lossy ?? []).map(name => deployment.host(name))
    const cuts = damages.flatMap(damage => damage.cuts ?? [])
    await Promise.all(cuts.map(([from, to]) => network.cut(deployment.host(from), deployment.host(to))))
    for (const host of lossy) await network.loss(host, 20, { sparesTest: true })
    const beganAt = performance.now()
    const [repairs] = await Promise.all([
      Promise.all(coinciding.flatMap(fault => fault.begin?.(deployment, cast) ?? [])),
      sleep(1000 * (seconds ?? Math.min(...coinciding.map(fault => fault.seconds ?? defaultSeconds)))),
    ])
    const endedAt = performance.now()
    await network.heal()
    for (const host of lossy) await network.loss(host, 0)
    await Promise.all(repairs.map(repair => repair()))
    const repairedAt = performance.now()
    const recovered = await this.#recovery(repairedAt)
    return {
      ...{
        expected: expectationsOf(damages),
        beganAt,
        endedAt,
        recoveredAt: recovered && endedAt + recovered - repairedAt,
      },
      ...(await this.#checkSessions()),
      samples: [...this.#observers.samples],
      upSince: new Map(deployment.upSince),
    }
  }

  async #cast(): Promise<Cast> {
    const leader = await this.deployment.leader()
    const turn = this.#rounds++
    const follower = servers.filter(name => name !== leader)[turn % 2] ?? ''
    return { leader, follower, client: clients[turn % clients.length] ?? '' }
  }

  /** Returns the time of the last unhealthy sample or absent member; undefined if the deployment does not recover. */
  async #recovery(from: number): Promise<number | undefined> {
    let wrongAt = from
    // A lookup that hangs is recorded only when it times out, which then shows in the number of samples.
    const sources = (since: number): number =>
      new Set(this.#observers.samples.flatMap(one => (one.start > since ? one.agent + one.source : []))).size
    const all = servers.length + clients.length * (this.deployment.product.isConsul === true ? 8 : 9)
    while (performance.now() - from < maxRecoveryMs) {
      const now = performance.now()
      if (!(await this.#areAllAlive())) wrongAt = now
      for (const sample of this.#observers.samples) if (!isRight(sample)) wrongAt = Math.max(wrongAt, sample.start)
      if (now - wrongAt > calmMs && sources(now - calmMs) === all) return wrongAt
      await sleep(250)
    }
    return undefined
  }

  async #areAllAlive(): Promise<boolean> {
    type Members = readonly { Status: number; Absence?: unknown }[]
    const members = await this.deployment.request<Members>('s1', 'GET', '/v1/agent/members').catch(() => [])
    return members.filter(({ Status, Absence }) => Status === 1 && Absence === undefined).length === everybody.length
  }

  #lastWrong(): string {
    return JSON.stringify(this.#observers.samples.filter(sample => !isRight(sample)).slice(-5))
  }

  /** Finds out which nodes have lost their locks, and acquires them again. */
  async #checkSessions(): Promise<Pick<Round, 'lostSessions' | 'returnedSessions'>> {
    const request = <Body>(name: string, method: string, target: string, body?: object) =>
      until(`${target} works`, async () => [await this.deployment.request<Body>(name, method, target, body)] as const)
    const lostSessions: string[] = []
    const [existing] = await request<readonly { ID: string }[]>('s1', 'GET', '/v1/session/list?consistent')
    const returnedSessions = existing.flatMap(({ ID }) => (this.#destroyed.has(ID) ? ID : []))
    for (const name of everybody) {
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
  const cast = { leader: 's1', follower: 's2', client: 'c1' }
  return Array.from({ length: count }, (_, at) =>
    draw(faults).flatMap(first => [
      first,
      ...(at % 4 === 0 ? [] : draw(faults.filter(other => canCoincide(first, other, cast)))),
    ]),
  )
}
