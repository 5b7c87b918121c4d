import { randomUUID } from 'node:crypto'
import type { CatalogReads, MemberRecord } from '../../../catalog/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import { sameSecret } from '../../../lib/text/same-secret.js'
import type { StatusReport } from '../../../model/catalog/status-report.js'
import { lanAddress } from '../../addresses.js'
import { isPortClosed, isUnreachable, type RpcClient, type RpcServer } from '../../rpc/index.js'
import { serversOnly } from '../../rpc-requirements.js'
import { fixedTimings, heartbeatJitter, timingsOf } from '../../timings.js'
import type { ServerInfo } from '../../types.js'
import type { LeaseGroups } from '../leases/lease-groups.js'
import type { OverloadMonitor } from '../overload-monitor.js'
import { probeMethods, proofOfLife, proofOfServer, type Evidence, type ProbeResponse } from './probe-messages.js'
import { noResponse, probe } from './probe.js'
import { openReport } from './sealed-report.js'
import type { Finding } from './suspects.js'

/*
 * Before the leader marks a member whose heartbeats have stopped (a suspect) as failed, it investigates: every server
 * probes the suspect, directly and through a few client agents (witnesses), like SWIM's indirect probes. A suspect
 * responds with a proof, an HMAC of a nonce with its own probe key, which a witness cannot forge.
 */

export interface InvestigatorDeps {
  readonly catalog: Pick<CatalogReads, 'members'>
  /** The client agents that send their heartbeats to this server. */
  readonly agents: Pick<LeaseGroups, 'receivesHeartbeats' | 'lastHeartbeatAt' | 'lastHeartbeats'>
  readonly overload: Pick<OverloadMonitor, 'wasOverloadedWithin'>
  readonly otherServers: () => readonly ServerInfo[]
  /** RPC clients for servers and for any agent. */
  readonly client: Pick<RpcClient, 'call'>
  readonly agentRpc: Pick<RpcClient, 'call'>
  readonly hostResponds: (host: string, port: number) => Promise<boolean>
  /** Called with the statuses that a member has reported in its response. */
  readonly onStatusReport: (id: string, report: StatusReport) => void
  readonly clock: Clock
}

interface WitnessReport {
  /** What the witness got from each member; nothing after an error, undefined if it is unreachable. */
  readonly responses: readonly ProbeResponse[] | undefined
  /** Whether the witness's own port refused the connection. */
  readonly isClosed: boolean
}

type ProbeResult = ProbeResponse | 'closed'

/** Witnesses per server. A server picks those with the latest heartbeats, which it is most likely to reach. */
const witnessCount = 3

/** Runs investigations on the leader, and collects evidence for the leader on the other servers. */
export class Investigator {
  readonly #deps: InvestigatorDeps

  constructor(deps: InvestigatorDeps) {
    this.#deps = deps
  }

  register(server: RpcServer): void {
    probeMethods.investigate.handle(server, serversOnly, ({ ids, recentMs }) => this.#collect(ids, recentMs))
  }

  /**
   * Combines the evidence of all servers into one finding for each member, in the same order. Never rejects.
   * @param recentMs how old a heartbeat may be to count. By default, as old as a liveness marker.
   */
  async investigate(members: readonly MemberRecord[], recentMs?: number): Promise<readonly Finding[]> {
    const { otherServers, hostResponds } = this.#deps
    const ids = members.map(({ info }) => info.id)
    const all = await Promise.all([
      this.#collect(ids, recentMs),
      ...otherServers().map(server => this.#request(server, ids, recentMs)),
    ])
    const hasAgents = all.some(evidence => evidence.hasAgents)
    // One server that kept up is enough, because agents move to it when another does not respond.
    const wereOverloaded = all.every(evidence => evidence.wasOverloaded !== false)
    return Promise.all(
      members.map(async ({ info }): Promise<Finding> => {
        if (all.some(evidence => evidence.heartbeating.includes(info.id))) return 'heartbeating'
        if (all.some(({ reached }) => reached.includes(info.id))) return 'reached'
        if (all.some(({ closed }) => closed.includes(info.id))) return 'closed'
        if (wereOverloaded) return 'overloaded'
        // If no client agent and not even the suspect's host is reachable, the servers' own network may be broken.
        return info.server || hasAgents || (await hostResponds(info.address, info.ports.lan)) ? 'dead' : 'inconclusive'
      }),
    )
  }

  async #request(server: ServerInfo, ids: readonly string[], recentMs: number | undefined): Promise<Evidence> {
    const options = { timeout: fixedTimings.investigateMs }
    try {
      return await probeMethods.investigate.call(this.#deps.client, lanAddress(server), { ids, recentMs }, options)
    } catch {
      return { heartbeating: [], reached: [], closed: [], hasAgents: false }
    }
  }

  /** Collects this server's own evidence. */
  async #collect(ids: readonly string[], recentMs = Infinity): Promise<Evidence> {
    const { catalog, agents, overload, clock } = this.#deps
    const heartbeating = ids.filter(
      id => agents.receivesHeartbeats(id) && (agents.lastHeartbeatAt(id) ?? Infinity) >= clock.monotonic() - recentMs,
    )
    const silent = ids.filter(id => !heartbeating.includes(id)).flatMap(id => catalog.members.get(id) ?? [])
    const { overloadHoldMs, heartbeatMs } = timingsOf(catalog.members.count)
    const wasOverloaded = (): boolean => overload.wasOverloadedWithin(overloadHoldMs)
    if (silent.length === 0)
      return {
        heartbeating,
        reached: [],
        closed: [],
        hasAgents: heartbeating.length > 0,
        wasOverloaded: wasOverloaded(),
      }
    const nonce = randomUUID()
    const [direct, reports] = await Promise.all([
      Promise.all(silent.map(member => this.#probe(member, nonce))),
      Promise.all(this.#witnesses(ids).map(witness => this.#probeThrough(witness, silent, nonce))),
    ])
    const responses = silent.map((_, at) => [direct[at], ...reports.map(report => report.responses?.[at])])
    const reached = silent.filter((member, at) => this.#accept(member, nonce, responses[at] ?? []))
    // The witnesses are alive. If their ports are closed too, a firewall rejects the connections.
    const hasFirewall = reports.length > 0 && reports.every(({ isClosed }) => isClosed)
    const closed = silent.filter((_, at) => direct[at] === 'closed' && !hasFirewall)
    // Client agents may be unreachable from here by design, behind a firewall, and still send heartbeats.
    const interval = heartbeatMs * (1 + heartbeatJitter)
    const hasHeartbeats = clock.monotonic() - (agents.lastHeartbeats()[0]?.at ?? -Infinity) <= interval
    return {
      heartbeating,
      reached: reached.map(({ info }) => info.id),
      closed: closed.map(({ info }) => info.id),
      hasAgents:
        hasHeartbeats
        || reports.some(report => report.responses !== undefined)
        || reached.some(({ info }) => !info.server),
      wasOverloaded: wasOverloaded(),
    }
  }

  #witnesses(suspects: readonly string[]): readonly MemberRecord[] {
    const { catalog, agents } = this.#deps
    const witnesses: MemberRecord[] = []
    for (const { id } of agents.lastHeartbeats()) {
      const member = catalog.members.get(id)
      const isUsable = member?.state === 'alive' && member.absence === undefined && member.probeKey !== undefined
      if (isUsable && !suspects.includes(id) && witnesses.push(member) === witnessCount) break
    }
    return witnesses
  }

  /** Returns whether a member has responded on any path, and passes on its status report. */
  #accept({ info, probeKey }: MemberRecord, nonce: string, results: readonly (ProbeResult | undefined)[]): boolean {
    if (probeKey === undefined) return false
    const proof = proofOfLife(probeKey, nonce)
    const proven = results.flatMap(one => (typeof one === 'object' && sameSecret(one.proof, proof) ? one : []))
    const [report] = proven.flatMap(one => (one.report === '' ? [] : (openReport(probeKey, nonce, one.report) ?? [])))
    if (report !== undefined) this.#deps.onStatusReport(info.id, report)
    return proven.length > 0
  }

  async #probe({ info }: MemberRecord, nonce: string): Promise<ProbeResult> {
    try {
      return await probe(this.#deps.agentRpc, lanAddress(info), nonce)
    } catch (error) {
      return isPortClosed(error) ? 'closed' : noResponse
    }
  }

  async #probeThrough(
    { info, probeKey = '' }: MemberRecord,
    members: readonly MemberRecord[],
    nonce: string,
  ): Promise<WitnessReport> {
    const { agentRpc } = this.#deps
    const ids = members.map(member => member.info.id)
    const request = { ids, nonce, proof: proofOfServer(probeKey, nonce, ids) }
    const options = { timeout: fixedTimings.witnessMs }
    try {
      const { proofs, reports } = await probeMethods.witness.call(agentRpc, lanAddress(info), request, options)
      return { responses: proofs.map((proof, at) => ({ proof, report: reports[at] ?? '' })), isClosed: false }
    } catch (error) {
      return { responses: isUnreachable(error) ? undefined : [], isClosed: isPortClosed(error) }
    }
  }
}
