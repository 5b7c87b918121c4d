// What a deployment reads from the cluster.
import {
  hostStatus,
  isEmptyRevision,
  pendingEvidence,
  type HostStatus,
  type LiveInstance,
  type LiveServices,
  type Member,
  type Portion,
} from '../../deploy/index.js'
import { commandClock } from '../../lib/async/clock.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { pause } from '../../lib/async/pause.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { chunks } from '../../lib/data/chunks.js'
import { MusterError } from '../../lib/errors.js'
import { pathSegment } from '../../lib/http/path-segment.js'
import { printable } from '../../lib/text/printable.js'
import { unmetTexts, type FleetStatus } from '../../model/fleet-status.js'
import { withShortCommits } from '../../model/revision.js'
import type { ApiClient, ApiQuery } from '../api/client.js'
import { dnsSettingsOf, settingsPath, type SettingRows } from '../api/dns-settings.js'
import { isTransient } from '../api/is-transient.js'
import type { Io } from '../output/io.js'
import { groupText } from '../status/lines.js'
import { requestStatus } from '../status/request.js'
import { waitForStatus } from '../status/wait.js'

/** Each list of the status holds 1,000 entries, and one host can have 16 in each. */
const hostsPerRequest = 50
const parallelReads = 8
const requestTimeoutMs = 10_000
const retryMs = 500
const firstPollMs = 100
/** How long an agent may take to report an empty `REVISION`, in ms. */
const reportDelayMs = 3000

const gateConditions = { 'settled': 'true', 'ignore-earlier-failures': 'true' }

export interface ClusterDeps {
  readonly client: ApiClient
  readonly io: Pick<Io, 'err'>
  readonly signal: AbortSignal
  /** How long to retry a read, and to wait for agents that have just started, in ms. */
  readonly patienceMs: number
  /** Whether a server without a leader may respond. */
  readonly allowsStale?: boolean
}

export interface Survey {
  readonly hosts: ReadonlyMap<string, HostStatus>
  readonly members: readonly Member[]
}

interface HealthRow {
  readonly Node: { readonly Node: string; readonly Meta: LiveInstance['node']['meta'] }
  readonly Service: {
    readonly ID: string
    readonly Service: string
    readonly Tags: readonly string[] | null
    readonly Meta: LiveInstance['service']['meta']
  }
  readonly Checks: readonly { readonly CheckID: string; readonly Status: string }[]
}

export class Cluster {
  readonly #deps: ClusterDeps

  constructor(deps: ClusterDeps) {
    this.#deps = deps
  }

  /**
   * @param awaited the hosts whose agents and checks are worth waiting for
   * @throws MusterError DEPLOY_TOKEN if the token hides a part of the fleet
   */
  async survey(hosts: readonly string[], awaited: readonly string[]): Promise<Survey> {
    const deadline = commandClock.monotonic() + this.#deps.patienceMs
    const portions = []
    for (const names of chunks(hosts, hostsPerRequest))
      portions.push(await this.#conclusiveStatus(names, awaited, deadline))
    const members = await this.#get<readonly Member[]>('/v1/agent/members')
    const byName = new Map(members.map(member => [member.Name.toLowerCase(), member]))
    const statuses = portions.flatMap(portion =>
      portion.hosts.map(name => [name, hostStatus(name, portion, byName.get(name.toLowerCase()))] as const),
    )
    return { hosts: new Map(statuses), members }
  }

  async liveServices(services: ReadonlySet<string>): Promise<LiveServices> {
    const settings = services.size === 0 ? [] : await this.#get<SettingRows>(settingsPath)
    const { onlyPassing, serveCritical } = dnsSettingsOf(settings)
    const query = this.#deps.allowsStale === true ? { stale: '' } : {}
    const rows = await mapConcurrently([...services], parallelReads, service =>
      this.#get<readonly HealthRow[]>(`/v1/health/service/${pathSegment(service)}`, query),
    )
    return {
      instances: rows.flat().map(instanceOf),
      onlyPassing,
      servesCritical: service => serveCritical(service) !== false,
    }
  }

  /**
   * Waits briefly until an agent reports that its `REVISION` is empty. A busy agent could otherwise miss that a copy
   * has started, and blame it for an earlier failure. An error ends the wait, since the gate reports it.
   */
  async untilCopyIsReported(host: string): Promise<void> {
    const { client, signal } = this.#deps
    const poll = async (limited: AbortSignal): Promise<void> => {
      for (let delay = firstPollMs; ; delay *= 1.5) {
        await pause(commandClock, delay, limited)
        const { Unmet } = await requestStatus(client, { node: host, ...gateConditions }, limited)
        if (Unmet.some(isEmptyRevision)) return
      }
    }
    await withTimeout(signal, reportDelayMs, poll).catch(() => undefined)
    signal.throwIfAborted()
  }

  /** Waits as `muster status -wait` does. Yields the last status of each portion of the hosts. */
  async *gate(
    hosts: readonly string[],
    revision: string,
    waitMs: number,
  ): AsyncGenerator<{ hosts: readonly string[]; status: FleetStatus }> {
    const { client, io, signal } = this.#deps
    const deadline = commandClock.monotonic() + waitMs
    const err = (text: string): void => {
      // The agent has not reported the second copy yet, which is no cause for alarm.
      if (!text.startsWith('Waiting: ') || !text.includes(unmetTexts.emptyRevision)) io.err(withShortCommits(text))
    }
    for (const node of chunks(hosts, hostsPerRequest)) {
      const request = (limited: AbortSignal) => requestStatus(client, { node, revision, ...gateConditions }, limited)
      const options = { waitMs: Math.max(0, deadline - commandClock.monotonic()), showsProgress: true, signal }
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

  #get<Body>(path: string, query: ApiQuery = {}): Promise<Body> {
    return this.#retrying(signal => this.#deps.client.get<Body>(path, query, signal))
  }

  async #retrying<Result>(request: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const { signal, patienceMs } = this.#deps
    const deadline = commandClock.monotonic() + patienceMs
    for (;;) {
      try {
        return await withTimeout(signal, requestTimeoutMs, request)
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
      hint: `pass a token with these rules: ${rules.join(' ')}`,
    },
  )
}

const instanceOf = ({ Node, Service, Checks }: HealthRow): LiveInstance => ({
  node: { name: Node.Node, meta: Node.Meta },
  service: { id: Service.ID, name: Service.Service, tags: Service.Tags ?? [], meta: Service.Meta },
  checks: Checks.map(({ CheckID, Status }) => ({ id: CheckID, status: Status })),
})
