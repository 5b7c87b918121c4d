import type { IncomingHttpHeaders } from 'node:http'
import { withTimeout } from '../../../lib/async/with-timeout.js'
import { tryParseObject } from '../../../lib/data/plain-data.js'
import { readAtMost } from '../../../lib/data/read-at-most.js'
import { dialRequest, responseTo } from '../../../lib/http/dial-request.js'
import type { DialTarget } from '../../../lib/net/dial.js'
import type { EtcdMember } from '../../index.js'
import type { PeerClientTls } from './peers/peer-credentials.js'
import type { ReportedVersions } from './types.js'
import { agreedVersion } from './version.js'

/*
 * Queries etcd's plain HTTP endpoints: `/version` on its client socket, and `/version` and `/members` on a peer port.
 */

/** Maximum response size. */
const maxResponseBytes = 1_000_000

/** What a member reports on its peer port, even without a quorum. */
export interface PeerResponse {
  /** The cluster ID in hex; '' if not reported. */
  readonly cluster: string
  readonly members: readonly EtcdMember[]
}

/** Whether etcd serves clients on a socket. While waiting for a quorum, it accepts connections but does not respond. */
export const servesClients = async (socketPath: string, timeout: number): Promise<boolean> =>
  (await get({ socketPath }, '/version', timeout)) !== undefined

/** The cluster's minor version; undefined while etcd does not respond or the cluster has not decided on one. */
export async function clusterVersion(socketPath: string, timeout: number): Promise<string | undefined> {
  return (await fetchVersions({ socketPath }, timeout))?.agreed
}

/** Like {@link queryPeerPort}, for the member's versions. */
export const queryPeerVersions = (
  address: PeerAddress,
  timeout: number,
  tls?: PeerClientTls,
): Promise<ReportedVersions | undefined> => fetchVersions(peerTarget(address, tls), timeout)

async function fetchVersions(target: DialTarget, timeout: number): Promise<ReportedVersions | undefined> {
  const response = await get(target, '/version', timeout)
  const { etcdserver: version, etcdcluster: cluster } = tryParseObject(response?.body ?? '') ?? {}
  if (typeof version !== 'string' || typeof cluster !== 'string') return undefined
  return { version, agreed: agreedVersion(cluster) }
}

interface PeerAddress {
  readonly host: string
  readonly port: number
}

/** Skips the host name check: the CA's signature proves that the peer is a server of this cluster. */
const peerTarget = ({ host, port }: PeerAddress, tls: PeerClientTls | undefined): DialTarget => ({
  host,
  port,
  tls: tls && { ...tls, checkServerIdentity: () => undefined },
})

/**
 * Fetches the member list from etcd's peer port; undefined if it does not respond. Pass `tls` if the port is encrypted.
 */
export async function queryPeerPort(
  address: PeerAddress,
  timeout: number,
  tls?: PeerClientTls,
): Promise<PeerResponse | undefined> {
  const response = await get(peerTarget(address, tls), '/members', timeout)
  if (response === undefined) return undefined
  const header = response.headers['x-etcd-cluster-id']
  try {
    // IDs are 64-bit and do not fit in a number.
    const parsed: unknown = JSON.parse(response.body.replace(/"id":(\d+)/g, '"id":"$1"'))
    return {
      cluster: typeof header === 'string' ? header : '',
      members: Array.isArray(parsed) ? parsed.map(readMember) : [],
    }
  } catch {
    return undefined
  }
}

function readMember(value: unknown): EtcdMember {
  const {
    id = '0',
    name = '',
    peerURLs = [],
    isLearner = false,
  } = value as { id?: string; name?: string; peerURLs?: readonly string[]; isLearner?: boolean }
  return { id: BigInt(id).toString(16), name, peerUrls: peerURLs, learner: isLearner }
}

/** Resolves to undefined unless a complete 200 response arrives in time. */
const get = (
  target: DialTarget,
  path: string,
  timeout: number,
): Promise<{ readonly headers: IncomingHttpHeaders; readonly body: string } | undefined> =>
  withTimeout(undefined, timeout, async signal => {
    const response = await responseTo(dialRequest(target, { path, signal }))
    const body = (await readAtMost(response, maxResponseBytes)).toString()
    return response.statusCode === 200 ? { headers: response.headers, body } : undefined
  }).catch(() => undefined)
