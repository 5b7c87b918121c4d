import { MusterError } from '../../../lib/errors.js'
import { hostPort } from '../../../lib/net/host-port.js'
import { sameSecret } from '../../../lib/text/same-secret.js'
import type { StatusReport } from '../../../model/catalog/status-report.js'
import type { RpcClient, RpcRequirements, RpcServer } from '../../rpc/index.js'
import { openToAgents } from '../../rpc-requirements.js'
import { fixedTimings } from '../../timings.js'
import type { Member } from '../../types.js'
import { probeMethods, proofOfLife, proofOfServer, type ProbeResponse } from './probe-messages.js'
import { sealReport } from './sealed-report.js'

/*
 * A probed member responds with a proof of life: an HMAC of the nonce with its probe key.
 */

export const noResponse: ProbeResponse = { proof: '', report: '' }

/** Returns the agent's proof of life. Rejects if it does not respond with one. */
export const probe = (rpc: Pick<RpcClient, 'call'>, address: string, nonce: string): Promise<ProbeResponse> =>
  probeMethods.probe.call(rpc, address, { nonce }, { timeout: fixedTimings.probeMs })

interface ProbeHandlerDeps {
  readonly probeKey: string
  /** False for a clone, and for an agent that leaves: it must not count as alive, even if no server knows of that. */
  readonly isMember: () => boolean
  /** Returns undefined while the agent can sync, so that a report never overwrites newer data. */
  readonly statusReport: () => StatusReport | undefined
}

export function registerProbeHandler(server: RpcServer, { probeKey, isMember, statusReport }: ProbeHandlerDeps): void {
  probeMethods.probe.handle(server, openToAgents, ({ nonce }) => {
    if (!isMember()) return noResponse
    const report = statusReport()
    const sealed = report === undefined ? '' : sealReport(probeKey, nonce, report)
    return { proof: proofOfLife(probeKey, nonce), report: sealed }
  })
}

interface WitnessDeps {
  readonly probeKey: string
  /** Looks up members in this agent's list or on its server. Requests carry only IDs, so they cannot pick addresses. */
  readonly find: (ids: readonly string[]) => Promise<readonly Member[]>
  readonly rpc: Pick<RpcClient, 'call'>
}

const witnessAccess: RpcRequirements = {
  from: 'servers',
  requires: { checkedByHandler: 'the request is signed with the probe key of this agent, which only the servers know' },
  filtersBy: 'nothing',
}

/** Lets the servers probe members through this client agent. */
export function registerIndirectProbeHandler(server: RpcServer, { probeKey, find, rpc }: WitnessDeps): void {
  probeMethods.witness.handle(server, witnessAccess, async ({ ids, nonce, proof }) => {
    if (!sameSecret(proof, proofOfServer(probeKey, nonce, ids)))
      throw new MusterError('CLUSTER_SERVERS_ONLY', 'only the servers of this cluster may request probes', {
        status: 403,
      })
    const members = await find(ids)
    const responses = await Promise.all(
      ids.map(async id => {
        const member = members.find(one => one.id === id)
        if (member === undefined) return noResponse
        return probe(rpc, hostPort(member.address, member.port), nonce).catch(() => noResponse)
      }),
    )
    return { proofs: responses.map(response => response.proof), reports: responses.map(response => response.report) }
  })
}
