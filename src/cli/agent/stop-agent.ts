import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { isLoopback } from '../../lib/net/listen.js'
import type { MemberJson } from '../../model/api/agent.js'
import { tryReadSelf } from '../api/agent-self.js'
import type { ApiClient } from '../api/client.js'
import { isLocalAgent } from '../api/is-local-agent.js'
import type { Io } from '../output/io.js'

const pollMs = 100
const probeTimeoutMs = 1000
/** Consul responds before `performance.leave_drain_time`, whose default is far less. */
const maxWaitMs = 30_000

/**
 * Sends a request that stops the agent, and waits until its ports are closed.
 * @param outcome what the agent has done once it responds, for a warning
 */
export async function stopAgent(
  client: ApiClient,
  request: () => Promise<unknown>,
  outcome: string,
  io: Io,
): Promise<void> {
  const member = await clusterListener(client)
  await request()
  const deadline = performance.now() + maxWaitMs
  while (await isStopping(client, member)) {
    if (performance.now() > deadline) {
      io.err(`Warning: the agent has ${outcome}, but its ports are still open after ${maxWaitMs / 1000} s\n`)
      return
    }
    await setTimeout(pollMs)
  }
}

/** Returns the agent's cluster address, unless a connection from here to that address would reach another process. */
async function clusterListener(client: ApiClient): Promise<MemberJson | null | undefined> {
  const { Config, Member } = await tryReadSelf(client)
  const isOtherLoopback = isLoopback(Member?.Addr ?? '') && !(await isLocalAgent(client))
  return Config?.HasClusterPort === false || isOtherLoopback ? undefined : Member
}

/**
 * A draining agent responds with 503. It closes its HTTP port first and its cluster port last. An agent that has
 * replaced it responds with 200 at the level "started", even if it has no leader yet.
 */
async function isStopping(client: ApiClient, member: MemberJson | null | undefined): Promise<boolean> {
  const response = await client
    .request('GET', '/v1/agent/ready', { level: 'started' }, undefined, AbortSignal.timeout(probeTimeoutMs))
    .catch(() => undefined)
  if (response !== undefined) return response.status === 503
  if (member === undefined || member === null) return false
  const socket = connect({ host: member.Addr, port: member.Port, signal: AbortSignal.timeout(probeTimeoutMs) })
  const isOpen = await once(socket, 'connect').then(
    () => true,
    () => false,
  )
  socket.destroy()
  return isOpen
}
