import { randomUUID } from 'node:crypto'
import { AgentError } from './agent-error.js'
import { pathPart, type Agent } from './agent.js'
import { serviceBody, type ServiceDefinition } from './service-definition.js'

/** The metadata key that distinguishes two registrations of one service ID, as in a rolling deploy. */
const ownerKey = 'muster-registration'

/** The requests for one service of an agent. Each method makes one attempt, and throws AgentError if that fails. */
export class LocalService {
  readonly id: string
  /** In seconds. */
  readonly ttl: number | undefined
  readonly #agent: Agent
  readonly #owner = randomUUID()
  readonly #encodedId: string
  readonly #body: string

  /** @throws TypeError if the definition is invalid */
  constructor(agent: Agent, definition: ServiceDefinition) {
    this.id = definition.id ?? definition.name
    this.ttl = definition.check?.ttl
    this.#agent = agent
    this.#encodedId = pathPart(this.id)
    this.#body = serviceBody({ ...definition, meta: { ...definition.meta, [ownerKey]: this.#owner } })
  }

  /** Cannot be aborted, because the agent could apply an aborted request after the deregistration. */
  async register(): Promise<void> {
    const query = { 'replace-existing-checks': 'true' }
    await this.#agent.request('agent/service/register', { method: 'PUT', query, body: this.#body })
    await this.#heartbeat()
  }

  /** Sends a heartbeat, or registers again if the agent has lost the service or its TTL check. */
  async renew(signal: AbortSignal): Promise<void> {
    const state = await this.#state(signal)
    if (state === 'missing') return this.register()
    if (state === 'replaced')
      throw new AgentError('another process or a file has registered the same ID', { status: 409 })
    try {
      await this.#heartbeat(signal)
    } catch (error) {
      // For an unknown check, Consul 1.10 returns 500 and later versions return 404.
      if (!(error instanceof AgentError) || (error.status !== 404 && error.status !== 500)) throw error
      await this.register()
    }
  }

  /** Does nothing if another registration has replaced the service. */
  async deregister(): Promise<void> {
    if ((await this.#state()) === 'owned')
      await this.#agent.request(`agent/service/deregister/${this.#encodedId}`, { method: 'PUT' })
  }

  async #heartbeat(signal?: AbortSignal): Promise<void> {
    if (this.ttl !== undefined)
      await this.#agent.request(`agent/check/pass/service:${this.#encodedId}`, { method: 'PUT', signal })
  }

  async #state(signal?: AbortSignal): Promise<'owned' | 'replaced' | 'missing'> {
    try {
      const path = `agent/service/${this.#encodedId}`
      const { body } = await this.#agent.request<{ Meta?: Record<string, string> | null }>(path, { signal })
      if (body === undefined) return 'missing'
      return body.Meta?.[ownerKey] === this.#owner ? 'owned' : 'replaced'
    } catch (error) {
      if (error instanceof AgentError && error.status === 404) return 'missing'
      throw error
    }
  }
}
