import type { ClientRequest } from 'node:http'
import { finished } from 'node:stream/promises'
import type { Clock } from '../../../../lib/async/clock.js'
import { waitAtMost } from '../../../../lib/async/wait-at-most.js'
import { errorMessage } from '../../../../lib/errors.js'
import { dialRequest, responseTo } from '../../../../lib/http/dial-request.js'
import type { DialTarget } from '../../../../lib/net/dial.js'
import type { Logger } from '../../../../lib/telemetry/index.js'
import type { EtcdAdmin } from '../../../index.js'
import type { PeerClientTls, PeerCredentials } from './peer-credentials.js'

/**
 * Timeouts in ms. `response`: for a member to accept a stream, which it does even while a write is blocked. etcd's own
 * peers drop a connection that is silent for as long. `replace`: for the member to give up a blocked write, which takes
 * 5 s, and 5 s more for TLS's closing alert. They run in steps of `step`; see {@link waitInSteps}.
 */
const timeoutMs = { response: 5000, replace: 12_000, step: 100 }

/** Attempts per stream if connections fail. etcd drops one if this process stalls during the handshake, for example. */
const maxAttempts = 3

/** The streams over which one member sends Raft messages to another. */
const streams = ['msgapp', 'message']

interface StreamClosingDeps {
  readonly credentials: Pick<PeerCredentials, 'clientTls'>
  readonly clock: Clock
  readonly log: Logger
}

/**
 * Wraps an etcd admin client (a plain object, since it is spread) so that `remove` first closes the Raft streams to the
 * member. Otherwise the removal can stall the cluster: etcd halts Raft until its writes to a removed member return, and
 * a write blocks if that member is unreachable and the send buffer is full.
 */
export const withStreamClosing = (admin: EtcdAdmin, deps: StreamClosingDeps): EtcdAdmin => ({
  ...admin,
  remove: async id => {
    await closeStreamsTo(id, admin, deps)
    await admin.remove(id)
  },
})

/** Makes all other members close their streams to the member `id`. Logs and skips those that do not confirm it. */
async function closeStreamsTo(
  id: string,
  admin: EtcdAdmin,
  { credentials, clock, log }: StreamClosingDeps,
): Promise<void> {
  const [{ member, cluster, version }, members] = await Promise.all([admin.status(), admin.members(false)])
  // A member that removes itself is reachable, and needs its streams to learn the result.
  if (id === member) return
  const tls = credentials.clientTls
  await Promise.all(
    members.map(async ({ id: sender, peerUrls: [url] }) => {
      if (sender === id || url === undefined) return
      const target = dialTarget(new URL(url), tls)
      const headers = { 'X-Etcd-Cluster-ID': cluster, 'X-Raft-To': sender, 'X-Server-Version': version }
      const failures = await Promise.all(
        streams.map(stream =>
          replaceStream(() => dialRequest(target, { path: `/raft/stream/${stream}/${id}`, headers }), clock),
        ),
      )
      const reason = failures.find(failure => failure !== undefined)
      if (reason !== undefined)
        log.info('a server did not close its Raft streams to the one being removed; continuing', { raft: url, reason })
    }),
  )
}

function dialTarget({ protocol, hostname, port }: URL, tls: PeerClientTls | undefined): DialTarget {
  const host = hostname.replace(/^\[|\]$/g, '')
  if (protocol !== 'https:') return { host, port: Number(port || 80) }
  // Skip the host name check: the CA's signature proves that the peer is a server of this cluster.
  return { host, port: Number(port || 443), tls: { ...tls, checkServerIdentity: () => undefined } }
}

/**
 * Makes a member close a stream, by opening a new one in the receiver's name. etcd allows one such stream per receiver,
 * and closes the old one once no write to it is blocked. To learn when that has happened, this opens two new streams:
 * one replaces the other, so a complete response shows that the original is closed. A failed connection shows nothing.
 * Resolves with undefined, or with the reason why the original may still be open.
 */
async function replaceStream(open: () => ClientRequest, clock: Clock): Promise<string | undefined> {
  for (let attempt = 1; ; attempt++) {
    const requests = [open(), open()]
    try {
      return await Promise.race(requests.map(request => untilReplaced(request, clock)))
    } catch (error) {
      if (attempt === maxAttempts) return errorMessage(error)
    } finally {
      for (const request of requests) request.destroy()
    }
  }
}

/** Discards the response, and resolves like {@link replaceStream}. Rejects if the connection fails. */
async function untilReplaced(request: ClientRequest, clock: Clock): Promise<string | undefined> {
  const response = await waitInSteps(clock, timeoutMs.response, responseTo(request))
  if (response === undefined) return 'no response'
  if (response.statusCode !== 200) return `status ${response.statusCode ?? 0}`
  const ended = finished(response.resume()).then(() => true)
  return (await waitInSteps(clock, timeoutMs.replace, ended)) === undefined ? 'a write is still blocked' : undefined
}

/**
 * Like {@link waitAtMost}, but a stall of this process counts as a single step. After a stall, Node.js runs due timers
 * before it reads from sockets, so one long timer would blame the member for the delay.
 */
async function waitInSteps<Value>(clock: Clock, ms: number, promise: Promise<Value>): Promise<Value | undefined> {
  for (let waited = 0; waited < ms; waited += timeoutMs.step) {
    const value = await waitAtMost(clock, timeoutMs.step, promise)
    if (value !== undefined) return value
  }
  return undefined
}
