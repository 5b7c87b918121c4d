import { Application } from '../drill/application.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { isRemote, serviceNames } from './model.js'

export const keyPrefix = 'app/'

/** Renders the same words as the readers below. */
export const template = [
  ...serviceNames.map(name => `{{ range service "${name}" }}${name}@{{ .Address }}:{{ .Port }} {{ end }}`),
  `{{ range ls "${keyPrefix}" }}{{ .Key }}={{ .Value }} {{ end }}`,
].join('')

export interface Lookup {
  readonly name: string
  /** When the query was sent, in Unix milliseconds. */
  readonly time: number
  /** Each instance as `NAME@ADDRESS:PORT`. */
  readonly result: readonly string[] | Error
}

/** Turns each `NAME@ADDRESS:PORT` into the model's `NAME@HOST:PORT`. An unknown address stays. */
export const withHosts = (words: readonly string[], hostsByAddress: ReadonlyMap<string, string>): string[] =>
  words.map(word => word.replace(/(?<=@).*(?=:)/, address => hostsByAddress.get(address) ?? address))

type Health = readonly { Node: { Address: string }; Service: { Port: number } }[]
type Keys = readonly { Key: string; Value: string | null }[] | null

const readers = [
  ...serviceNames.map(name => ({
    target: `/v1/health/service/${name}?passing`,
    read: (body: unknown) => (body as Health).map(({ Node, Service }) => `${name}@${Node.Address}:${Service.Port}`),
  })),
  {
    target: `/v1/kv/${keyPrefix}?recurse`,
    read: (body: unknown) =>
      ((body as Keys) ?? []).map(({ Key, Value }) => `${Key.slice(keyPrefix.length)}=${atob(Value ?? '')}`),
  },
]

/**
 * The application on one machine. It looks up and watches every service, and watches the keys. In the secondary
 * datacenter, it looks up prepared queries, and watches the primary.
 */
export class Observer {
  readonly #lookups: Lookup[]
  readonly #agent: ClusterAgent
  readonly #application: Application
  readonly #watched = new Map<string, readonly string[]>()

  /** @param lookups receives the result of each lookup */
  constructor(agent: ClusterAgent, token: string, lookups: Lookup[]) {
    this.#lookups = lookups
    this.#agent = agent
    this.#application = new Application(token)
    for (const { target, read } of readers) {
      this.#application.watch(agent, isRemote(agent.name) ? `${target}&dc=dc1` : target, body => {
        this.#watched.set(target, read(body))
        return true
      })
    }
    this.#application.loop(() => {
      // Not awaited, so that every lookup counts, however long an earlier one takes.
      for (const name of serviceNames) void this.#record(name)
      return Promise.resolve()
    })
  }

  stop(): Promise<void> {
    return this.#application.stop()
  }

  /** The instances and keys that its blocking queries returned last. */
  get watched(): readonly string[] {
    return [...this.#watched.values()].flat()
  }

  async get<Body>(target: string): Promise<Body> {
    return (await this.#application.http(this.#agent, target)).body as Body
  }

  async readHttp(): Promise<readonly string[]> {
    return (await Promise.all(readers.map(async ({ target, read }) => read(await this.get(target))))).flat()
  }

  async readDns(suffix?: string): Promise<readonly string[]> {
    return (await Promise.all(serviceNames.map(name => this.#lookUp(name, suffix)))).flat()
  }

  async #record(name: string): Promise<void> {
    const time = Date.now()
    this.#lookups.push({ name, time, result: await this.#lookUp(name).catch((error: unknown) => error as Error) })
  }

  async #lookUp(name: string, suffix = isRemote(this.#agent.name) ? 'query' : 'service'): Promise<readonly string[]> {
    const { answers = [], additionals = [] } = (await this.#application.dns(this.#agent, `${name}.${suffix}`, 'SRV'))
      .packet
    const addresses = new Map(additionals.flatMap(record => (record.type === 'A' ? [[record.name, record.data]] : [])))
    return answers.flatMap(record =>
      record.type === 'SRV' ? `${name}@${addresses.get(record.data.target)}:${record.data.port}` : [],
    )
  }
}
