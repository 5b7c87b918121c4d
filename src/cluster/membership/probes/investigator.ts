import { randomUUID } from 'node:crypto'
import type { CatalogReads, MemberRecord } from '../../../catalog/index.js'
import { respondsToHandshake } from '../../../compat/keyless-probe.js'
import type { Clock } from '../../../lib/async/clock.js'
import { MusterError } from '../../../lib/errors.js'
import { sameSecret } from '../../../lib/text/same-secret.js'
import { lanAddress } from '../../addresses.js'
import { isPortClosed, isUnreachable, MessageReader, type RpcClient, type RpcServer } from '../../rpc/index.js'
import { serversOnly } from '../../rpc-requirements.js'
import { fixedTimings, heartbeatJitter, timingsOf } from '../../timings.js'
import type { ServerInfo } from '../../types.js'
import type { LeaseGroups } from '../leases/lease-groups.js'
import type { OverloadMonitor } from '../overload-monitor.js'
import {
  probeMethods,
  proofOfLife,
  proofOfServer,
  encodeEvidence,
  readEvidence,
  readIds,
  type Evidence,
} from './probe-messages.js'
import { probe } from './probe.js'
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
  readonly clock: Clock
}

interface WitnessReport {
  /** The proof that the witness got from each member; none after an error, undefined if it is unreachable. */
  readonly proofs: readonly string[] | undefined
  /** Whether the witness's own port refused the connection. */
  readonly isClosed: boolean
}

/** Witnesses per server. A server picks those with the latest heartbeats, which it is most likely to reach. */
const witnessCount = 3

/** Runs investigations on the leader, and collects evidence for the leader on the other servers. */
export class Investigator {
  readonly #deps: InvestigatorDeps

  constructor(deps: InvestigatorDeps) {
    this.#deps = deps
  }

  register(server: RpcServer): void {
    server.handle(probeMethods.investigate, serversOnly, body => {
      const request = new MessageReader(body, 'an investigation request')
      const recentMs = request.has('recentMs') ? request.number('recentMs') : undefined
      return this.#collect(readIds(request, 'ids'), recentMs).then(encodeEvidence)
    })
  }

  /**
   * Combines the evidence of all servers into one finding for each member, in the same order. Never rejects.
   * @param recentMs how old a heartbeat may be to count. By default, and on older servers, as old as a liveness marker.
   */
  async investigate(members: readonly MemberRecord[], recentMs?: number): Promise<readonly Finding[]> {
    const { otherServers, hostResponds } = this.#deps
    const ids = members.map(({ info }) => info.id)
    const all = await Promise.all([
      this.#collect(ids, recentMs),
      ...otherServers().map(server => this.#request(server, { ids, recentMs })),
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

  async #request(server: ServerInfo, request: object): Promise<Evidence> {
    const options = { timeout: fixedTimings.investigateMs }
    try {
      return readEvidence(await this.#deps.client.call(lanAddress(server), probeMethods.investigate, request, options))
    } catch (error) {
      // A server of an older release lacks this RPC, but all client agents may be connected to it. Assume that it
      // reaches some; otherwise dead agents would be found `inconclusive`.
      const isOlder = error instanceof MusterError && error.code === 'CLUSTER_UNKNOWN_METHOD'
      return { heartbeating: [], reached: [], closed: [], hasAgents: isOlder }
    }
  }

  /** Collects this server's own evidence. */
  async #collect(ids: readonly string[], recentMs = Infinity): Promise<Evidence> {
    const { catalog, agents, overload, clock } = this.#deps
    const heartbeating = ids.filter(
      id => agents.receivesHeartbeats(id) && (agents.lastHeartbeatAt(id) ?? Infinity) >= clock.monotonic() - recentMs,
    )
    const silent = ids.filter(id => !heartbeating.includes(id)).flatMap(id => catalog.members.get(id) ?? [])
    const { holdMs, heartbeatMs } = timingsOf(catalog.members.count)
    const wasOverloaded = (): boolean => overload.wasOverloadedWithin(holdMs)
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
    const reached = silent.filter(
      (member, at) => direct[at] === 'reached' || reports.some(({ proofs }) => isProof(member, nonce, proofs?.[at])),
    )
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
        hasHeartbeats || reports.some(({ proofs }) => proofs !== undefined) || reached.some(({ info }) => !info.server),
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

  async #probe(member: MemberRecord, nonce: string): Promise<'reached' | 'closed' | 'silent'> {
    const { agentRpc } = this.#deps
    try {
      const isAlive =
        member.probeKey === undefined
          ? await respondsToHandshake(agentRpc, member.info, fixedTimings.probeMs)
          : isProof(member, nonce, await probe(agentRpc, lanAddress(member.info), nonce))
      return isAlive ? 'reached' : 'silent'
    } catch (error) {
      return isPortClosed(error) ? 'closed' : 'silent'
    }
  }

  async #probeThrough(
    { info, probeKey = '' }: MemberRecord,
    members: readonly MemberRecord[],
    nonce: string,
  ): Promise<WitnessReport> {
    const ids = members.map(member => member.info.id)
    const request = { ids, nonce, proof: proofOfServer(probeKey, nonce, ids) }
    const options = { timeout: fixedTimings.witnessMs }
    try {
      const response = await this.#deps.agentRpc.call(lanAddress(info), probeMethods.witness, request, options)
      return { proofs: readIds(new MessageReader(response, 'the report of a witness'), 'proofs'), isClosed: false }
    } catch (error) {
      return { proofs: isUnreachable(error) ? undefined : [], isClosed: isPortClosed(error) }
    }
  }
}

const isProof = ({ probeKey }: MemberRecord, nonce: string, proof = ''): boolean =>
  probeKey !== undefined && sameSecret(proof, proofOfLife(probeKey, nonce))
