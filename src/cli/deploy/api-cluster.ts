// What a deployment reads from the cluster, through the HTTP API.
import { unexpected } from '../../api-client/response.js'
import type { ApiQuery } from '../../api-client/types.js'
import {
  pendingEvidence,
  type Cluster,
  type ClusterOptions,
  type GateWait,
  type LiveInstance,
  type LiveServices,
  type Member,
  type NoManifest,
  type Portion,
  type RunningService,
} from '../../deploy/index.js'
import { commandClock } from '../../lib/async/clock.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { pause } from '../../lib/async/pause.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { chunks } from '../../lib/data/chunks.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import { pathSegment } from '../../lib/http/path-segment.js'
import { printable } from '../../lib/text/printable.js'
import type { NodeServicesJson, InstanceJson } from '../../model/api/catalog.js'
import type { SettingJson } from '../../model/api/config.js'
import type { MirrorStateJson } from '../../model/api/operator.js'
import { unmetTexts, type FleetStatus, type ServersStatus, isEmptyRevision } from '../../model/fleet-status.js'
import { manifestTooLarge, type Manifest } from '../../model/manifest.js'
import { withShortCommits } from '../../model/revision.js'
import type { ApiClient } from '../api/client.js'
import { dnsSettingsOf, settingsPath } from '../api/dns-settings.js'
import { isTransient } from '../api/is-transient.js'
import type { Io } from '../output/io.js'
import { groupText } from '../status/lines.js'
import { requestStatus } from '../status/request.js'
import { waitForStatus } from '../status/wait.js'
import { isAclRejection } from '../../model/api/error-texts.js'

/** Each list of the status holds 1,000 entries, and one host can have 16 in each. */
const hostsPerRequest = 50
const parallelReads = 8
const requestTimeoutMs = 10_000
/** A server waits 20 s for a manifest. */
const manifestTimeoutMs = 30_000
const retryMs = 500
const firstPollMs = 100
/** How long an agent may take to report an empty `REVISION`, in ms. */
const reportDelayMs = 3000

const gateConditions = { 'settled': 'true', 'ignore-earlier-failures': 'true' }

export interface ClusterDeps extends ClusterOptions {
  readonly client: ApiClient
  readonly io: Pick<Io, 'err'>
}

export class ApiCluster implements Cluster {
  readonly #deps: ClusterDeps

  constructor(deps: ClusterDeps) {
    this.#deps = deps
  }

  ifReadable<Result>(read: Promise<Result>): Promise<Result | undefined> {
    return read.catch((error: unknown): undefined => {
      this.#deps.signal.throwIfAborted()
      if (!isTransient(error) && !['CLI_ANSWER', 'DEPLOY_TOKEN'].includes(errorCode(error) ?? '')) throw error
    })
  }

  async id(): Promise<string> {
    return (await this.#get<MirrorStateJson>('/v1/operator/mirror')).ClusterID
  }

  members(): Promise<readonly Member[]> {
    return this.#get('/v1/agent/members')
  }

  async servers(): Promise<ServersStatus> {
    return (await this.#retrying(signal => requestStatus(this.#deps.client, {}, signal))).Servers
  }

  async statuses(hosts: readonly string[], awaited: readonly string[]): Promise<readonly Portion[]> {
    const deadline = commandClock.monotonic() + this.#deps.patienceMs
    const portions = []
    for (const names of chunks(hosts, hostsPerRequest))
      portions.push(await this.#conclusiveStatus(names, awaited, deadline))
    // A token that hides all members leaves no host to ask about.
    if (hosts.length === 0) await this.#conclusiveStatus([], [], deadline)
    return portions
  }

  async manifest(host: string): Promise<Manifest | NoManifest> {
    const { client } = this.#deps
    const read = async (signal: AbortSignal): Promise<Manifest | NoManifest> => {
      const response = await client.request('GET', `/v1/status/manifest/${pathSegment(host)}`, {}, undefined, signal)
      if (response.status === 200) return JSON.parse(response.body) as Manifest
      if (isAclRejection(response)) return { cause: 'denied', reason: 'the token may not read the manifest' }
      // For a rolling upgrade from the previous release, whose servers reject an unknown forwarded request with 403.
      if ([403, 404, 501].includes(response.status))
        return { cause: 'old-release', reason: 'the agent or its server is of a release that has no manifest' }
      if (response.body === manifestTooLarge().message) return { cause: 'too-large', reason: response.body }
      throw unexpected(response)
    }
    return this.#retrying(read, manifestTimeoutMs).catch((error: unknown): NoManifest => {
      if (!isTransient(error)) throw error
      return { cause: 'failed', reason: `the manifest cannot be read (${error.message})` }
    })
  }

  async servicesOn(host: string): Promise<readonly RunningService[]> {
    const path = `/v1/catalog/node-services/${pathSegment(host)}`
    const node = await this.#get<NodeServicesJson | null>(path, this.#stale)
    return (node?.Services ?? []).map(({ Service, Tags }) => ({ name: Service, tags: Tags ?? [] }))
  }

  async liveServices(services: ReadonlySet<string>): Promise<LiveServices> {
    const settings = services.size === 0 ? [] : await this.#get<readonly SettingJson[]>(settingsPath)
    const { onlyPassing, serveCritical } = dnsSettingsOf(settings)
    const rows = await mapConcurrently([...services], parallelReads, service =>
      this.#get<readonly InstanceJson[]>(`/v1/health/service/${pathSegment(service)}`, this.#stale),
    )
    return {
      instances: rows.flat().map(instanceOf),
      onlyPassing,
      servesCritical: service => serveCritical(service) !== false,
    }
  }

  /**
   * A busy agent could otherwise miss that a copy has started. An error ends the wait, since the gate reports it.
   */
  async untilCopyIsReported(host: string, revision: string): Promise<void> {
    const { client, signal } = this.#deps
    const poll = async (limited: AbortSignal): Promise<void> => {
      for (let delay = firstPollMs; ; delay *= 1.5) {
        await pause(commandClock, delay, limited)
        const { Unmet } = await requestStatus(client, { node: host, revision, ...gateConditions }, limited)
        if (Unmet.some(isEmptyRevision)) return
      }
    }
    await withTimeout(signal, reportDelayMs, poll).catch(() => undefined)
    signal.throwIfAborted()
  }

  async *gate(hosts: readonly string[], revision: string, { waitMs, isFinal }: GateWait): AsyncGenerator<Portion> {
    const { client, io, signal } = this.#deps
    const deadline = commandClock.monotonic() + waitMs
    const err = (text: string): void => {
      // The agent has not reported the second copy yet, which is no cause for alarm.
      if (!text.startsWith('Waiting: ') || !text.includes(unmetTexts.emptyRevision)) io.err(withShortCommits(text))
    }
    for (const node of chunks(hosts, hostsPerRequest)) {
      const request = (limited: AbortSignal) => requestStatus(client, { node, revision, ...gateConditions }, limited)
      const options = {
        waitMs: Math.max(0, deadline - commandClock.monotonic()),
        showsProgress: true,
        signal,
        isFinal: (status: FleetStatus) => isFinal({ hosts: node, status }),
      }
      yield { hosts: node, status: await waitForStatus(request, options, { err }) }
    }
  }

  /** A host whose checks have not run since a restart could be taken for the one at which a deployment has failed. */
  async #conclusiveStatus(node: readonly string[], awaited: readonly string[], deadline: number): Promise<Portion> {
    const { client, io, signal } = this.#deps
    for (let isAnnounced = false; ; isAnnounced = true) {
      const status = await this.#retrying(limited => requestStatus(client, { node, ...gateConditions }, limited))
      assertComplete(status)
      const portion = { hosts: node, status }
      const pending = pendingEvidence(portion, awaited)
      if (pending === undefined || commandClock.monotonic() >= deadline) return portion
      if (!isAnnounced) io.err(`Waiting: ${printable(groupText(pending))}\n`)
      await pause(commandClock, retryMs, signal)
    }
  }

  get #stale(): ApiQuery {
    return this.#deps.allowsStale === true ? { stale: '' } : {}
  }

  #get<Body>(path: string, query: ApiQuery = {}): Promise<Body> {
    return this.#retrying(signal => this.#deps.client.get<Body>(path, query, signal))
  }

  async #retrying<Result>(
    request: (signal: AbortSignal) => Promise<Result>,
    timeoutMs = requestTimeoutMs,
  ): Promise<Result> {
    const { signal, patienceMs } = this.#deps
    const deadline = commandClock.monotonic() + patienceMs
    for (;;) {
      try {
        return await withTimeout(signal, timeoutMs, request)
      } catch (error) {
        signal.throwIfAborted()
        if (!isTransient(error) || commandClock.monotonic() >= deadline) throw error
      }
      await pause(commandClock, retryMs, signal)
    }
  }
}

function assertComplete({ Filtered, Agents }: FleetStatus): void {
  if (!Filtered && !Agents.Unknown.some(({ Code }) => Code === 'denied')) return
  const rules = ['agent', 'node', 'service'].map(resource => `${resource}_prefix "" { policy = "read" }`)
  throw new MusterError(
    'DEPLOY_TOKEN',
    'the token may not read all agents, nodes and services, so harm could go unseen',
    {
      hint: `pass a token with these rules: ${rules.join(' ')}; "muster deploy -init" prints the whole policy`,
    },
  )
}

const instanceOf = ({ Node, Service, Checks }: InstanceJson): LiveInstance => ({
  node: { name: Node.Node, meta: Node.Meta },
  service: { id: Service.ID, name: Service.Service, tags: Service.Tags ?? [], meta: Service.Meta },
  checks: Checks.map(({ CheckID, Status }) => ({ id: CheckID, status: Status })),
})
