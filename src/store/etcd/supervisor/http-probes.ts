import http from 'node:http'
import https from 'node:https'
import type { EtcdMember } from '../../index.js'
import type { PeerClientTls } from './peers/peer-credentials.js'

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
  (await get({ socketPath, path: '/version', timeout })) !== undefined

/** The cluster's minor version; undefined while etcd does not respond or the cluster has not decided on one. */
export async function clusterVersion(socketPath: string, timeout: number): Promise<string | undefined> {
  const response = await get({ socketPath, path: '/version', timeout })
  return /"etcdcluster":\s*"(\d+\.\d+)/.exec(response?.body ?? '')?.[1]
}

/**
 * Fetches the member list from etcd's peer port; undefined if it does not respond. Pass `tls` if the port is encrypted.
 */
export async function queryPeerPort(
  { host, port }: { readonly host: string; readonly port: number },
  timeout: number,
  tls?: PeerClientTls,
): Promise<PeerResponse | undefined> {
  const response = await get({ host, port, path: '/members', timeout }, tls)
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

function get(
  options: http.RequestOptions & { readonly timeout: number },
  tls?: PeerClientTls,
): Promise<{ readonly headers: http.IncomingHttpHeaders; readonly body: string } | undefined> {
  return new Promise(resolve => {
    const onResponse = (response: http.IncomingMessage): void => {
      let body = ''
      response.setEncoding('utf8')
      response.on('data', (chunk: string) => {
        body += chunk
        if (body.length > maxResponseBytes) request.destroy()
      })
      response.once('end', () => {
        resolve(response.statusCode === 200 ? { headers: response.headers, body } : undefined)
      })
    }
    // Skip the host name check: the CA's signature proves that the peer is a server of this cluster.
    const request =
      tls === undefined
        ? http.get({ ...options, agent: false }, onResponse)
        : https.get({ ...options, ...tls, agent: false, checkServerIdentity: () => undefined }, onResponse)
    const timer = setTimeout(() => {
      request.destroy()
    }, options.timeout)
    timer.unref()
    request.once('error', () => {
      resolve(undefined)
    })
    request.once('close', () => {
      clearTimeout(timer)
      resolve(undefined)
    })
  })
}
