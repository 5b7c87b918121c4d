import type { Agent, Readiness } from '../../agent/index.js'
import type { ClusterChange } from '../../cluster/index.js'
import { Templates, type RecordStore } from '../../consumers/template/index.js'
import { listsInstances } from '../../model/consumers/templates.js'
import { templateGroup, type ObservedCheck } from '../../model/observed-check.js'
import { localApiAddress, type HttpServer } from '../../http/index.js'
import { pause } from '../../lib/async/pause.js'
import type { Clock } from '../../lib/async/clock.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import type { Logger, Metrics } from '../../lib/telemetry/index.js'
import { pollUntil } from '../../lib/async/poll-until.js'
import type { DeclaredTemplate, LastGoodStore } from '../../config/index.js'
import type { AgentTokens } from '../acl/agent-tokens.js'
import { withOwnHealth, withToken } from './local-api.js'

/** How long, and how often, a query checks for the agent's first sync before it fails, in milliseconds. */
const syncWaitMs = { limit: 5000, poll: 25 }

/** The records of failovers share the store of the baselines, whose keys are absolute paths. */
const failoverPrefix = 'failover:'

interface DeclaredTemplatesDeps {
  readonly agent: Agent
  readonly api: () => Pick<HttpServer, 'get' | 'addresses'>
  readonly tokens: Pick<AgentTokens, 'default' | 'onSet'>
  /** While a change of cluster is in progress, the rendered files are not updated. */
  readonly clusterChange: ClusterChange | undefined
  readonly clock: Clock
  readonly lastGood: LastGoodStore
  readonly baselines: LastGoodStore
  readonly log: Logger
  readonly metrics: Metrics
}

/** Runs the templates that the configuration declares. */
export class DeclaredTemplates {
  readonly #deps: DeclaredTemplatesDeps
  readonly #counts = { write: 0, error: 0, status: 0 }
  #templates: Templates | undefined
  #syncWait: Promise<void> | undefined
  #isClosed = false

  constructor(deps: DeclaredTemplatesDeps) {
    this.#deps = deps
    this.#registerMetrics()
  }

  /** Starts the declared templates and updates them on each reload. */
  start(): void {
    const { agent, log, tokens, clusterChange } = this.#deps
    // A query that blocks on an index of the previous cluster might not return.
    clusterChange?.onStart(() => this.#templates?.restartQueries())
    let token = tokens.default
    tokens.onSet(() => {
      if (token !== tokens.default) this.#templates?.restartQueries()
      token = tokens.default
    })
    agent.onReload(({ cause }, scope) => {
      try {
        this.#update(cause !== 'file')
        if (scope === 'revision') this.#templates?.readSources()
      } catch (error) {
        log.error('failed to update the templates', { error: errorMessage(error) })
      }
    })
    this.#update(false)
  }

  get isPending(): boolean {
    return this.#templates?.isPending ?? this.#deps.agent.declared.templates.size > 0
  }

  get lagMs(): number | undefined {
    return this.#templates?.lagMs
  }

  statuses(): ReturnType<Templates['statuses']> {
    return this.#templates?.statuses() ?? []
  }

  /** Undefined after the stop. */
  observe(): readonly ObservedCheck[] | undefined {
    if (this.#isClosed) return undefined
    return this.statuses().map(({ destination, origin, remoteRuns }) => ({
      key: `template ${destination}`,
      group: templateGroup,
      kind: 'template',
      id: origin,
      service: '',
      runs: remoteRuns,
      isCritical: false,
      isInMaintenance: false,
    }))
  }

  async plan(declared: ReadonlyMap<string, DeclaredTemplate>): ReturnType<Templates['plan']> {
    return declared.size === 0 ? { previews: [], diagnostics: [] } : this.#open().plan(declared)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#templates?.close()
  }

  #update(isRequested: boolean): void {
    const { agent, lastGood, baselines } = this.#deps
    if (this.#isClosed) return
    const templates = agent.declared.templates.size === 0 ? this.#templates : this.#open()
    if (templates === undefined) for (const { path } of lastGood.all()) lastGood.set(path, undefined)
    for (const { path: key } of baselines.all()) {
      const destination = key.startsWith(failoverPrefix) ? key.slice(failoverPrefix.length) : key
      if (!agent.declared.templates.has(destination)) baselines.set(key, undefined)
    }
    if (isRequested) templates?.reload()
    templates?.update(agent.declared.templates)
  }

  #open(): Templates {
    if (this.#templates !== undefined) return this.#templates
    const { agent, clock, lastGood, baselines, log } = this.#deps
    const persisted = new Map(baselines.all().map(({ path, text }) => [path, text]))
    const records = (prefix: string): RecordStore => ({
      get: destination => persisted.get(prefix + destination),
      set: (destination, text) => {
        persisted.delete(prefix + destination)
        baselines.set(prefix + destination, text)
      },
    })
    return (this.#templates = new Templates({
      api: (path, token, signal, destination = '') =>
        this.#get(withToken(path, token), signal, `the template for ${destination}`),
      clock,
      lastGood,
      baselines: records(''),
      failovers: records(failoverPrefix),
      howToAccept: () => 'run "muster reload"',
      log,
      env: process.env,
      connectionEnv: () => connectionEnv(this.#deps.api().addresses),
      secrets: agent.expansion.secrets,
      nodeName: agent.settings.nodeName,
      watchesSources: agent.settings.autoReloadConfig,
      onEvent: event => this.#counts[event]++,
    }))
  }

  /**
   * The catalog lacks this node's own services and tags until the agent has settled, and while it leaves. Templates
   * must not see that, or every restart would shorten their files.
   */
  async #get(path: string, signal: AbortSignal, callerName: string): ReturnType<HttpServer['get']> {
    const { agent, api, clusterChange, clock } = this.#deps
    const current = (): Readiness => (listsInstances(path) ? agent.settled() : agent.readiness())
    if (!current().ready) await (this.#syncWait ??= this.#waitForSync())
    const response = current().ready ? await api().get(withOwnHealth(path, agent), signal, callerName) : undefined
    if (clusterChange !== undefined && clusterChange.remainingMs > 0) {
      await pause(clock, clusterChange.remainingMs, signal)
      signal.throwIfAborted()
      return this.#get(path, signal, callerName)
    }
    const readiness = current()
    if (readiness.ready) return response ?? this.#get(path, signal, callerName)
    // A leave may fail, in which case the agent continues to run.
    if (readiness.ending === true) await pause(clock, syncWaitMs.limit, signal)
    if (readiness.ending === true && !signal.aborted) return this.#get(path, signal, callerName)
    throw new MusterError('NOT_READY', readiness.reason, { status: 503 })
  }

  async #waitForSync(): Promise<void> {
    const { agent, clock } = this.#deps
    await pollUntil(clock, syncWaitMs, () => agent.settled().ready || this.#isClosed)
    this.#syncWait = undefined
  }

  #registerMetrics(): void {
    const { metrics } = this.#deps
    metrics.counter('template.writes', 'Files that templates have replaced', () => this.#counts.write)
    metrics.counter(
      'template.errors',
      'Failed renders, checks, writes and commands of templates',
      () => this.#counts.error,
    )
    metrics.gauge('template.queries', 'Distinct queries that templates follow', () => this.#templates?.queries ?? 0)
    const perTemplate = (value: (status: ReturnType<Templates['statuses']>[number]) => number | boolean) => () =>
      Object.fromEntries(this.statuses().map(status => [status.destination, Number(value(status))]))
    metrics.gauges('template.failing', '1 while the template, one of its queries, its check or its command fails', {
      label: 'destination',
      read: perTemplate(({ state }) => state === 'failed'),
    })
    metrics.gauges('template.waiting', '1 while the template waits for a missing key', {
      label: 'destination',
      read: perTemplate(({ waitingFor }) => waitingFor.length > 0),
    })
    metrics.gauges('template.command_pending', '1 until the command has succeeded for the current file', {
      label: 'destination',
      read: perTemplate(status => status.isCommandPending),
    })
    metrics.gauges('template.last_render_timestamp_seconds', 'When the file was last current; 0 if never', {
      label: 'destination',
      read: perTemplate(({ lastRender = 0 }) => lastRender / 1000),
    })
    metrics.gauges('template.last_error_timestamp_seconds', 'When the template last failed; 0 if never', {
      label: 'destination',
      read: perTemplate(({ lastError }) => (lastError?.at ?? 0) / 1000),
    })
  }
}

/** Points template commands at this agent, unless the agent's own environment sets CONSUL_HTTP_ADDR. */
function connectionEnv(addresses: HttpServer['addresses']): NodeJS.ProcessEnv {
  const address = localApiAddress(addresses)
  return address === undefined || isNonEmpty(process.env.CONSUL_HTTP_ADDR) ? {} : { CONSUL_HTTP_ADDR: address }
}
