import fs from 'node:fs'
import { Application, intervalMs } from './application.js'
import { declaredKeys, declaredNames, declaredPrefix } from './declared.js'
import { tokens, type Deployment } from './deployment.js'
import { atOldAddress, clients, remote, servers } from './expectations.js'

/** A counter that is written twice a second, as a key and as an address in each datacenter. */
export type Counter = 'key' | 'address' | 'remote address'

/** What an application saw. Times are in ms of `performance.now()`. */
export interface Sample {
  readonly agent: string
  readonly source: string
  readonly start: number
  readonly end: number
  /** Whether the agent can respond without a server. */
  readonly isLocal: boolean
  readonly error?: string
  /** The nodes with a healthy instance of `web`. */
  readonly nodes?: readonly string[]
  /** Since when a newer value of this counter has been acknowledged; undefined if there is none. */
  readonly behind?: { readonly counter: Counter; readonly since: number | undefined }
  /** How the response differs from what the files declare. */
  readonly mismatch?: string
  /** The age that the response states, in ms. */
  readonly age?: number
}

type Reading = Pick<Sample, 'nodes' | 'age' | 'mismatch'> & { readonly count?: readonly [Counter, number] }

/** For what never changes. Shorter than the time for which the drill needs healthy samples of every source. */
const declaredIntervalMs = 1500

const addressOf = (count: number): string => `172.16.${count >> 8}.${count & 255}`
const countOf = (address = '0.0.0.0'): number =>
  address
    .split('.')
    .slice(2)
    .reduce((sum, part) => sum * 256 + Number(part), 0)

/** Simulates applications: writes the counters, and reads from every agent through each interface. */
export class Observers {
  readonly samples: Sample[] = []
  /** The number of pairs of agent and source. */
  sources = 0
  readonly #deployment: Deployment
  readonly #application = new Application(tokens.app)
  readonly #acknowledged = new Map<Counter, { readonly count: number; readonly at: number }[]>()

  constructor(deployment: Deployment) {
    this.#deployment = deployment
    const register = (count: number) => ({ Node: 'clock', Address: addressOf(count), Service: { Service: 'clock' } })
    this.#write('key', servers, count => ['/v1/kv/clock', count])
    this.#write('address', servers, count => ['/v1/catalog/register', register(count)])
    this.#write('remote address', [remote], count => ['/v1/catalog/register', register(count)])
    for (const name of servers) this.#observe(name, 'server DNS', false, () => this.#nodesInDns(name, 'web.service'))
    for (const name of clients) this.#observeClient(name)
    if (deployment.hasDeclarations) for (const name of clients) this.#observeDeclared(name)
  }

  stop(): Promise<void> {
    return this.#application.stop()
  }

  acknowledgedSince(counter: Counter, since: number): number {
    return this.#acknowledged.get(counter)?.filter(({ at }) => at >= since).length ?? 0
  }

  #observeClient(name: string): void {
    const count = async (counter: Counter, dnsName: string): Promise<Reading> => ({
      count: [counter, countOf((await this.#dns(name, dnsName))[0])],
    })
    type Health = readonly { Node: { Node: string; Address: string } }[]
    const nodes = (body: unknown): Reading => ({ nodes: (body as Health).map(({ Node }) => Node.Node) })
    this.#observe(name, 'DNS', true, () => this.#nodesInDns(name, 'web.service'))
    this.#observe(name, 'prepared query', true, () => this.#nodesInDns(name, 'web.query'))
    this.#observe(name, 'DNS clock', true, () => count('address', 'clock.service'))
    this.#observe(name, 'remote DNS', true, () => count('remote address', 'clock.service.dc2'))
    this.#observe(name, 'cached read', true, async () => {
      const { body, headers } = await this.#http(name, '/v1/health/service/clock?cached')
      const age = Number(headers.get('x-consul-lastcontact'))
      return { count: ['address', countOf((body as Health)[0]?.Node.Address)], age }
    })
    this.#observe(name, 'TTL update', true, async () => {
      await this.#http(name, `/v1/agent/check/pass/ttl?note=${Date.now()}`, 'PUT')
      return {}
    })
    this.#watch(name, 'blocking health query', '/v1/health/service/web?passing', nodes)
    this.#watch(name, 'blocking address query', '/v1/health/service/clock?passing', body => ({
      count: ['address', countOf((body as Health)[0]?.Node.Address)],
    }))
    this.#watch(name, 'blocking key query', '/v1/kv/clock?raw', body => ({ count: ['key', Number(body)] }))
    if (this.#deployment.product.isConsul === true) return
    this.#observe(name, 'rendered file', false, async () => {
      const [key, ...listed] = (await fs.promises.readFile(this.#deployment.renderedFile(name), 'utf8')).split(' ')
      return { nodes: listed, count: ['key', Number(key)] }
    })
  }

  #observeDeclared(agent: string): void {
    for (const [name, isExpected] of Object.entries(declaredNames)) {
      const read = async (): Promise<Reading> => {
        const addresses = await this.#dns(agent, name)
        return isExpected(addresses, agent) ? {} : { mismatch: `answers with [${addresses.join()}]` }
      }
      this.#observe(agent, name.endsWith('.query') ? 'declared query' : name, true, read, declaredIntervalMs)
    }
    // Any write changes the ModifyIndex, so a flip shows even if it is undone before the query returns.
    let previous: string | undefined
    this.#watch(agent, 'declared keys', `/v1/kv/${declaredPrefix}?recurse`, body => {
      const entries = (body ?? []) as readonly { Key: string; Value: string; ModifyIndex: number }[]
      const values = JSON.stringify(Object.fromEntries(entries.map(({ Key, Value }) => [Key, atob(Value)])))
      if (values !== JSON.stringify(declaredKeys)) return { mismatch: `has ${values}` }
      const indexes = entries.map(({ ModifyIndex }) => ModifyIndex).join()
      const isRewritten = indexes !== (previous ?? indexes)
      previous = indexes
      return isRewritten ? { mismatch: 'has been written again' } : {}
    })
  }

  /** Writes through one server until it fails, and then through the next. */
  #write(counter: Counter, through: readonly string[], request: (count: number) => readonly [string, unknown]): void {
    const acknowledged: { count: number; at: number }[] = []
    this.#acknowledged.set(counter, acknowledged)
    let count = 0
    let failures = 0
    this.#application.loop(async () => {
      const name = through[failures % through.length] ?? ''
      await this.#deployment.request(name, 'PUT', ...request(++count), 1000).then(
        () => acknowledged.push({ count, at: performance.now() }),
        () => failures++,
      )
    })
  }

  /** Returns a function that records a reading, unless the agent was stopped or frozen at some point during it. */
  #recorder(agent: string, source: string, isLocal: boolean): (start: number, outcome: Reading | Error) => void {
    let highest = 0
    this.sources++
    return (start, outcome) => {
      if (start < (this.#deployment.upSince.get(agent) ?? 0)) return
      const sample = { agent, source, isLocal, start, end: performance.now() }
      if (outcome instanceof Error) {
        this.samples.push({ ...sample, error: outcome.message })
        return
      }
      const { count: [counter, count = 0] = [], ...rest } = outcome
      // A write that timed out may be applied after a later one.
      highest = Math.max(highest, count)
      const since = counter && this.#acknowledged.get(counter)?.find(write => write.count > highest)?.at
      this.samples.push({ ...sample, ...rest, ...(counter && { behind: { counter, since } }) })
    }
  }

  #observe(agent: string, source: string, isLocal: boolean, read: () => Promise<Reading>, ms = intervalMs): void {
    const record = this.#recorder(agent, source, isLocal)
    // Not awaited, so that every lookup counts, however long an earlier one takes.
    this.#application.loop(() => {
      const start = performance.now()
      void read()
        .catch((error: unknown) => error as Error)
        .then(outcome => {
          record(start, outcome)
        })
      return Promise.resolve()
    }, ms)
  }

  /** Records each result of a blocking query, and periodically the latest one, which its application is still using. */
  #watch(agent: string, source: string, target: string, read: (body: unknown) => Reading): void {
    const record = this.#recorder(agent, source, false)
    let last: Reading | Error = new Error('no result yet')
    this.#application.watch(this.#deployment.agent(agent), target, body => {
      last = read(body)
      record(performance.now(), last)
      // Read again at once, so that one rewrite does not fail all later rounds.
      return last.mismatch === undefined
    })
    this.#application.loop(() => {
      record(performance.now(), last)
      return Promise.resolve()
    })
  }

  #http(agent: string, target: string, method?: string) {
    return this.#application.http(this.#deployment.agent(agent), target, method)
  }

  async #dns(agent: string, name: string): Promise<readonly string[]> {
    const { answers } = await this.#application.dns(this.#deployment.agent(agent), name)
    return answers.map(answer => answer.split(' ').at(-1) ?? '')
  }

  async #nodesInDns(agent: string, name: string): Promise<Reading> {
    const addresses = await this.#dns(agent, name)
    const { cluster, oldAddresses } = this.#deployment
    const old = [...oldAddresses].flatMap(([address, node]) => (addresses.includes(address) ? atOldAddress(node) : []))
    return { nodes: [...cluster.agents.flatMap(one => (addresses.includes(one.address) ? one.name : [])), ...old] }
  }
}
