import { MusterError } from '../../../lib/errors.js'
import { hostPort } from '../../../lib/net/host-port.js'
import { sameSecret } from '../../../lib/text/same-secret.js'
import { MessageReader, type RpcClient, type RpcRequirements, type RpcServer } from '../../rpc/index.js'
import { openToAgents } from '../../rpc-requirements.js'
import { fixedTimings } from '../../timings.js'
import type { Member } from '../../types.js'
import { probeMethods, proofOfLife, proofOfServer, readIds } from './probe-messages.js'

/*
 * Liveness probes of a member whose heartbeats have stopped. The member responds with a proof of life: an HMAC of the
 * nonce with its probe key, a secret that it shares with the servers. A witness is a client agent that relays probes
 * for a server, like SWIM's indirect probes.
 */

/** Returns the agent's proof of life. Rejects if it does not respond with one. */
export async function probe(rpc: Pick<RpcClient, 'call'>, address: string, nonce: string): Promise<string> {
  const response = await rpc.call(address, probeMethods.probe, { nonce }, { timeout: fixedTimings.probeMs })
  return new MessageReader(response, 'a probe response').text('proof')
}

/** @param isLeaving an agent that leaves must not be counted as alive, even if no server learned of the leave */
export function registerProbeHandler(server: RpcServer, probeKey: string, isLeaving: () => boolean): void {
  server.handle(probeMethods.probe, openToAgents, body => {
    const nonce = new MessageReader(body, 'a probe').text('nonce')
    return Promise.resolve({ proof: isLeaving() ? '' : proofOfLife(probeKey, nonce) })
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
    const [nonce, ids] = [request.text('nonce'), readIds(request, 'ids')]
    if (!sameSecret(request.text('proof'), proofOfServer(probeKey, nonce, ids)))
      throw new MusterError('CLUSTER_SERVERS_ONLY', 'only the servers of this cluster may request probes', {
        status: 403,
      })
    const members = await find(ids)
    const proofs = ids.map(async id => {
      const member = members.find(one => one.id === id)
      return member === undefined ? '' : probe(rpc, hostPort(member.address, member.port), nonce).catch(() => '')
    })
    return { proofs: await Promise.all(proofs) }
  })
}
