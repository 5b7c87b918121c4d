import { fieldsOf } from '../../../lib/data/plain-data.js'
import { MusterError } from '../../../lib/errors.js'
import { hostPort } from '../../../lib/net/host-port.js'
import { sameSecret } from '../../../lib/text/same-secret.js'
import type { StatusReport } from '../../../model/catalog/status-report.js'
import { MessageReader, type RpcClient, type RpcRequirements, type RpcServer } from '../../rpc/index.js'
import { openToAgents } from '../../rpc-requirements.js'
import { fixedTimings } from '../../timings.js'
import type { Member } from '../../types.js'
import { maxProbed, probeMethods, proofOfLife, proofOfServer, readIds } from './probe-messages.js'
import { readSealedReport, sealReport } from './sealed-report.js'

/*
 * A probed member responds with a proof of life: an HMAC of the nonce with its probe key.
 */

/** `report` is a sealed status report, or ''. */
export interface ProbeResponse {
  readonly proof: string
  readonly report: string
}

export const noResponse: ProbeResponse = { proof: '', report: '' }

/** Returns the agent's proof of life. Rejects if it does not respond with one. */
export async function probe(rpc: Pick<RpcClient, 'call'>, address: string, nonce: string): Promise<ProbeResponse> {
  const response = await rpc.call(address, probeMethods.probe, { nonce }, { timeout: fixedTimings.probeMs })
  const proof = new MessageReader(response, 'a probe response').text('proof')
  return { proof, report: readSealedReport(fieldsOf(response).report) }
}

interface ProbeHandlerDeps {
  readonly probeKey: string
  /** False for a clone, and for an agent that leaves: it must not count as alive, even if no server knows of that. */
  readonly isMember: () => boolean
  /** Returns undefined while the agent can sync, so that a report never overwrites newer data. */
  readonly statusReport: () => StatusReport | undefined
}

export function registerProbeHandler(server: RpcServer, { probeKey, isMember, statusReport }: ProbeHandlerDeps): void {
  server.handle(probeMethods.probe, openToAgents, (body): Promise<ProbeResponse> => {
    const nonce = new MessageReader(body, 'a probe').text('nonce')
    if (!isMember()) return Promise.resolve(noResponse)
    const report = statusReport()
    const sealed = report === undefined ? '' : sealReport(probeKey, nonce, report)
    return Promise.resolve({ proof: proofOfLife(probeKey, nonce), report: sealed })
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

/** Lets the servers probe members through this client agent. The proofs are in the order of the request's IDs. */
export function registerIndirectProbeHandler(server: RpcServer, { probeKey, find, rpc }: WitnessDeps): void {
  server.handle(probeMethods.witness, witnessAccess, async body => {
    const request = new MessageReader(body, 'a probe request')
    const nonce = request.text('nonce')
    const ids = readIds(request, 'ids')
    if (!sameSecret(request.text('proof'), proofOfServer(probeKey, nonce, ids)))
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
    return { proofs: responses.map(({ proof }) => proof), reports: responses.map(({ report }) => report) }
  })
}

/**
 * Parses what a witness got from each member.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readWitnessResponse(body: unknown): readonly ProbeResponse[] {
  const response = new MessageReader(body, 'the report of a witness')
  const reports = response.list('reports', maxProbed, readSealedReport)
  return readIds(response, 'proofs').map((proof, at) => ({ proof, report: reports[at] ?? '' }))
}
