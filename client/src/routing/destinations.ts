// Asks an agent where the requests for a name should go.
import { AgentError } from '../agent-error.js'
import { pathPart, type Agent, type AgentReply, type AgentRequestOptions } from '../agent.js'
import { usable, type HealthEntry } from '../instance.js'

export interface Destination {
  readonly id: string
  readonly node: string
  readonly address: string
  readonly port: number
  /** The address and the port, as in a URL. */
  readonly endpoint: string
  readonly weight: number
  /** The lowest gets the traffic, and the others are for failover. */
  readonly priority?: number
}

/** An entry of `GET /v1/agent/dns/destinations/NAME`. */
interface DestinationEntry {
  readonly ID: string
  readonly Node: string
  readonly Address: string
  readonly Port: number
  readonly Weight: number
  readonly Rank: number
}

/** `[TAG.]NAME.service[.DATACENTER].consul`, or the same with `query`. A muster agent parses its names itself. */
const consulName = /^(?:(.+)\.)?([^.]+)\.(service|query)\.(?:([^.]+)\.)?consul\.?$/i

/** Reads the destinations of one name. It has the method of {@link Agent} that a blocking query needs. */
export class DestinationSource {
  readonly #agent: Agent
  /** Consul and muster 0.8.0 lack the endpoint. After a failure, another program may have taken the agent's place. */
  #hasEndpoint = true

  constructor(agent: Agent) {
    this.#agent = agent
  }

  /** @throws AgentError */
  async request(name: string, options: AgentRequestOptions): Promise<AgentReply<Destination[]>> {
    try {
      return await (this.#hasEndpoint ? this.#ranked(name, options) : this.#healthy(name, options))
    } catch (error) {
      this.#hasEndpoint = !(this.#hasEndpoint && isNotFound(error))
      if (this.#hasEndpoint) throw error
      return this.request(name, options)
    }
  }

  async #ranked(name: string, options: AgentRequestOptions): Promise<AgentReply<Destination[]>> {
    const reply = await this.#agent.request<DestinationEntry[]>(`agent/dns/destinations/${pathPart(name)}`, options)
    return { ...reply, body: reply.body?.map(toDestination) }
  }

  async #healthy(name: string, options: AgentRequestOptions): Promise<AgentReply<Destination[]>> {
    const [, tag, subject = name, kind, dc] = consulName.exec(name) ?? []
    const query = { ...options.query, dc, stale: '' }
    if (kind?.toLowerCase() === 'query') {
      const path = `query/${pathPart(tag === undefined ? subject : `${tag}.${subject}`)}/execute`
      const reply = await this.#agent.request<{ Nodes: HealthEntry[] | null }>(path, { ...options, query })
      return { ...reply, index: 0, body: destinationsOf(reply.body?.Nodes ?? []) }
    }
    const path = `health/service/${pathPart(subject)}`
    const reply = await this.#agent.request<HealthEntry[]>(path, { ...options, query: { ...query, tag } })
    return { ...reply, body: destinationsOf(reply.body ?? []) }
  }
}

const isNotFound = (error: unknown): boolean => error instanceof AgentError && error.status === 404

const toDestination = ({ ID, Node, Address, Port, Weight, Rank }: DestinationEntry): Destination => ({
  id: ID,
  node: Node,
  address: Address,
  port: Port,
  endpoint: endpointOf(Address, Port),
  weight: Weight,
  priority: Rank,
})

const destinationsOf = (entries: readonly HealthEntry[]): Destination[] =>
  usable(entries).map(one => ({ ...one, endpoint: endpointOf(one.address, one.port) }))

const endpointOf = (address: string, port: number): string =>
  `${address.includes(':') ? `[${address}]` : address}:${port}`
