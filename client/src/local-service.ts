// Several processes can register one service ID. They coordinate through one metadata value, which works with any
// agent. Twins are registrations with equal definitions, such as those of the workers of an application. A twin that
// stops marks the service as `leaving`, and deregisters it only if no other process registers it again.
import cluster from 'node:cluster'
import { createHash, randomUUID } from 'node:crypto'
import { AgentError } from './agent-error.js'
import { pathPart, type Agent, type AgentRequestOptions } from './agent.js'
import { toSeconds } from './duration.js'
import { HealthProbe, isUnknownCheck, sendReport, type Health, type HealthReport } from './health.js'
import { pause } from './pause.js'
import type { Warn } from './retries.js'
import { serviceJson, type ServiceDefinition, type ServiceJson } from './service-definition.js'

/** The value is `OWNER.DIGEST.PHASE`. */
const ownerKey = 'muster-registration'
type Phase = 'alone' | 'shared' | 'leaving'

/** How long a leaving process waits for another to take over. By default, pm2 kills a process after 1.6 s. */
const handoverMs = 1000
/** How long a replaced registration lets the twins of its successor go first. */
const precedenceMs = 300

/** Each watch holds a connection, so the further registrations of a process only poll. */
const maxWatches = 8
let watches = 0

/** The fields used from `GET /v1/agent/service/ID`. */
interface ServiceEntry {
  readonly Service: string
  readonly Address?: string
  readonly Port?: number
  readonly Meta?: Readonly<Record<string, string>> | null
  readonly ContentHash?: string
}

interface CheckEntry {
  readonly CheckID: string
  readonly ServiceID: string
  readonly Notes: string
}

interface State {
  /** Who registered the service last. A sibling has the same name, address and port, but is not a twin. */
  readonly owner: 'self' | 'twin' | 'sibling' | 'other' | 'none'
  readonly phase?: string | undefined
  readonly hash?: string | undefined
}

/** The requests for one service of an agent. Each method makes one attempt, and throws AgentError if that fails. */
export class LocalService {
  readonly id: string
  /** In seconds. */
  readonly ttl: number | undefined
  /** Undefined unless the service has a TTL check. */
  readonly probe: HealthProbe | undefined
  readonly #agent: Agent
  readonly #warn: Warn
  readonly #owner = randomUUID()
  readonly #encodedId: string
  readonly #json: ServiceJson
  readonly #digest: string
  /** The latest result of `health`; undefined if it hangs. */
  #report: HealthReport | undefined
  /** Renewals run one at a time. */
  #renewal: Promise<unknown> = Promise.resolve()
  #lastState: State = { owner: 'none' }
  /** The number of registrations since a renewal last had nothing to repair. */
  #writes = 0

  /** @throws TypeError if the definition or `health` is invalid */
  constructor(agent: Agent, definition: ServiceDefinition, warn: Warn, health?: Health) {
    const text = JSON.stringify(serviceJson(definition))
    // A copy, because the caller may change its definition.
    this.#json = JSON.parse(text) as ServiceJson
    this.#digest = createHash('sha256').update(text).digest('hex').slice(0, 16)
    this.id = definition.id ?? definition.name
    this.ttl = definition.check?.ttl === undefined ? undefined : toSeconds('ttl', definition.check.ttl)
    this.#agent = agent
    this.#warn = warn
    this.#encodedId = pathPart(this.id)
    if (this.ttl !== undefined) this.probe = new HealthProbe(`service:${this.id}`, health, warn)
    else if (health !== undefined) throw new TypeError('"health" requires a service whose check has a "ttl"')
  }

  /** Cannot be aborted, because the agent could apply an aborted request after the deregistration. */
  async register(phase: Phase = cluster.isWorker ? 'shared' : 'alone'): Promise<void> {
    await this.#write(phase)
    // Consul ends maintenance mode when it replaces checks, so replace them only if there are others.
    const { maintenance, hasOthers } = await this.#checks()
    if (hasOthers) await this.#write(phase, { 'replace-existing-checks': 'true' })
    if (hasOthers && maintenance !== undefined) {
      const query = { enable: 'true', reason: maintenance.Notes }
      await this.#agent.request(`agent/service/maintenance/${this.#encodedId}`, { method: 'PUT', query })
    }
    await this.#heartbeat()
  }

  /** Waits for `ms` milliseconds, or until the service may need a renewal. Never throws. */
  async untilChanged(ms: number, signal: AbortSignal): Promise<void> {
    // A write changes the hash. The delay grows in case another program undoes each write.
    if (this.#writes > 0) return pause(Math.min(ms, 2 ** this.#writes), signal)
    const { hash } = this.#lastState
    if (hash === undefined || watches >= maxWatches) return pause(ms, signal)
    const retryAt = performance.now() + Math.min(ms, handoverMs / 2)
    watches++
    const state = await this.#read({ query: { hash }, wait: ms / 1000, signal }).catch(() => ({ hash }))
    watches--
    if (state.hash === hash) await pause(retryAt - performance.now(), signal)
  }

  /** Registers again if the owner is leaving, or the agent has lost the service. */
  renew(signal: AbortSignal, hasReport = false): Promise<void> {
    const renewal = this.#renewal.then(async () => {
      const writes = this.#writes
      try {
        await this.#renew(await this.#observe(signal), signal, hasReport)
      } finally {
        if (this.#writes === writes) this.#writes = 0
      }
    })
    this.#renewal = renewal.catch(() => undefined)
    return renewal
  }

  /** Sends the first heartbeat. */
  async reportFirst(signal: AbortSignal | undefined): Promise<void> {
    this.#report = await this.probe?.run(signal)
    await this.#heartbeat()
  }

  /** Renews the service, and sends a heartbeat unless another process owns it. Restores a lost TTL check. */
  report(report: HealthReport | undefined, signal: AbortSignal): Promise<void> {
    this.#report = report
    return this.renew(signal, true)
  }

  /** Does nothing if another registration has replaced the service, or takes it over. */
  async deregister(): Promise<void> {
    const { maintenance } = await this.#checks()
    const { owner, phase } = await this.#read()
    if (owner !== 'self' && owner !== 'twin') return
    if ((owner === 'twin' || phase !== 'alone') && (await this.#handOver())) return
    const request = { method: 'PUT', query: { 'retain-maintenance': 'true' } } as const
    const { headers } = await this.#agent.request(`agent/service/deregister/${this.#encodedId}`, request)
    if (maintenance !== undefined && headers['x-muster-retains-maintenance'] !== 'true')
      this.#warn(
        new AgentError(`deregistering ${this.id} has ended its maintenance mode, which this agent cannot retain`),
      )
  }

  async #observe(signal: AbortSignal): Promise<State> {
    let state = await this.#read({ signal })
    const isSuccessorLeaving = state.phase === 'leaving' && state.owner !== 'twin'
    if (isSuccessorLeaving || (state.owner === 'none' && this.#lastState.owner === 'other')) {
      await pause(precedenceMs, signal)
      state = await this.#read({ signal })
    }
    this.#lastState = state
    return state
  }

  async #renew({ owner, phase }: State, signal: AbortSignal, hasReport: boolean): Promise<void> {
    if (owner === 'none') return this.register()
    if (owner === 'twin' && phase !== 'shared') await this.#write('shared')
    else if (phase === 'leaving') return this.register('shared')
    if (owner === 'other') throw new AgentError('another process or a file has registered the same ID', { status: 409 })
    try {
      if (hasReport) await this.#heartbeat(signal)
    } catch (error) {
      if (!(error instanceof AgentError) || !isUnknownCheck(error)) throw error
      // A sibling may have another kind of check.
      if (owner !== 'sibling') await this.register()
    }
  }

  /** Returns whether another process has become responsible for the service. */
  async #handOver(): Promise<boolean> {
    await this.#write('leaving')
    const deadline = performance.now() + handoverMs
    for (;;) {
      const isLast = performance.now() >= deadline
      if ((await this.#read()).owner !== 'self') return true
      if (isLast) return false
      await pause(50)
    }
  }

  async #write(phase: Phase, query: Record<string, string> = {}): Promise<void> {
    this.#writes++
    const Meta = { ...this.#json.Meta, [ownerKey]: `${this.#owner}.${this.#digest}.${phase}` }
    const body = JSON.stringify({ ...this.#json, Meta })
    await this.#agent.request('agent/service/register', { method: 'PUT', query, body, isRepeatable: true })
  }

  async #heartbeat(signal?: AbortSignal): Promise<void> {
    if (this.#report !== undefined) await sendReport(this.#agent, `service:${this.id}`, this.#report, signal)
  }

  async #checks(): Promise<{ maintenance: CheckEntry | undefined; hasOthers: boolean }> {
    const all = await this.#get<Record<string, CheckEntry>>('agent/checks')
    const checks = Object.values(all ?? {}).filter(({ ServiceID }) => ServiceID === this.id)
    const maintenance = checks.find(({ CheckID }) => CheckID === `_service_maintenance:${this.id}`)
    const ownId = this.#json.Check && `service:${this.id}`
    return { maintenance, hasOthers: checks.some(check => check !== maintenance && check.CheckID !== ownId) }
  }

  async #read(options?: AgentRequestOptions): Promise<State> {
    const entry = await this.#get<ServiceEntry>(`agent/service/${this.#encodedId}`, options)
    if (entry === undefined) return { owner: 'none' }
    const [owner, digest, phase] = entry.Meta?.[ownerKey]?.split('.') ?? []
    const hash = entry.ContentHash
    if (digest === this.#digest) return { owner: owner === this.#owner ? 'self' : 'twin', phase, hash }
    return { owner: owner !== undefined && this.#isSameEndpoint(entry) ? 'sibling' : 'other', phase, hash }
  }

  #isSameEndpoint({ Service, Address = '', Port = 0 }: ServiceEntry): boolean {
    return Service === this.#json.Name && Address === (this.#json.Address ?? '') && Port === (this.#json.Port ?? 0)
  }

  async #get<Body>(path: string, options?: AgentRequestOptions): Promise<Body | undefined> {
    try {
      return (await this.#agent.request<Body>(path, options)).body
    } catch (error) {
      if (error instanceof AgentError && error.status === 404) return undefined
      throw error
    }
  }
}
