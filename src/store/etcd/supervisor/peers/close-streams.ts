import http from 'node:http'
import https from 'node:https'
import type { EtcdAdmin } from '../../../index.js'
import type { PeerClientTls, PeerCredentials } from './peer-credentials.js'

/**
 * Timeouts in ms. `response`: for a member to accept a stream. `replace`: for it to give up a blocked write, which
 * takes 5 s, and 5 s more for TLS's closing alert.
 */
const timeoutMs = { response: 1000, replace: 12_000 }

/** The streams over which one member sends Raft messages to another. */
const streams = ['msgapp', 'message']

/**
 * Wraps an etcd admin client (a plain object, since it is spread) so that `remove` first closes the Raft streams to the
 * member. Otherwise the removal can stall the cluster: etcd halts Raft until its writes to a removed member return, and
 * a write blocks if that member is unreachable and the send buffer is full.
 */
export const withStreamClosing = (admin: EtcdAdmin, credentials: Pick<PeerCredentials, 'clientTls'>): EtcdAdmin => ({
  ...admin,
  remove: async id => {
    await closeStreamsTo(id, admin, credentials.clientTls)
    await admin.remove(id)
  },
})

/** Makes all other members close their streams to the member `id`. Skips members that do not respond. */
async function closeStreamsTo(id: string, admin: EtcdAdmin, tls: PeerClientTls | undefined): Promise<void> {
  const [{ member, cluster, version }, members] = await Promise.all([admin.status(), admin.members(false)])
  // A member that removes itself is reachable, and needs its streams to learn the result.
  if (id === member) return
  await Promise.all(
    members.flatMap(({ id: sender, peerUrls: [url] }) => {
      if (sender === id || url === undefined) return []
      const headers = { 'X-Etcd-Cluster-ID': cluster, 'X-Raft-To': sender, 'X-Server-Version': version }
      return streams.map(stream => replaceStream(new URL(`/raft/stream/${stream}/${id}`, url), headers, tls))
    }),
  )
}

/**
 * Makes a member close a stream, by opening a new one in the receiver's name. etcd allows one such stream per receiver,
 * and closes the old one once no write to it is blocked. To learn when that has happened, this opens two new streams:
 * the second replaces the first, so the end of either shows that the original is closed.
 */
async function replaceStream(
  url: URL,
  headers: http.OutgoingHttpHeaders,
  tls: PeerClientTls | undefined,
): Promise<void> {
  // Skip the host name check: the CA's signature proves that the peer is a server of this cluster.
  const open = (): http.ClientRequest =>
    url.protocol === 'https:'
      ? https.get(url, { headers, agent: false, ...tls, checkServerIdentity: () => undefined })
      : http.get(url, { headers, agent: false })
  const requests = [open(), open()]
  await Promise.race(requests.map(untilEnded))
  for (const request of requests) request.destroy()
}

/** Discards the response. Resolves when it ends, fails or times out. */
function untilEnded(request: http.ClientRequest): Promise<void> {
  return new Promise(resolve => {
    let timer = setTimeout(resolve, timeoutMs.response)
    request.once('response', response => {
      clearTimeout(timer)
      timer = setTimeout(resolve, timeoutMs.replace)
      response.resume()
    })
    request.on('error', () => undefined)
    request.once('close', () => {
      clearTimeout(timer)
      resolve()
    })
  })
}
