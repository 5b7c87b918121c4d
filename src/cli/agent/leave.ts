import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { agentListeners, type AgentListeners } from '../api/agent-listeners.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'

const pollMs = 100
const probeTimeoutMs = 1000
/** An agent of an earlier release responds before `performance.leave_drain_time`, whose default is far less. */
const maxWaitMs = 30_000

export const command: CliCommand = {
  usage: 'leave [options]',
  description:
    'Deregisters the node with its services and checks, stops the agent, and waits until its ports are closed. Config files and API registrations are retained, and are registered again at the next start.',
  examples: [['muster leave', 'before decommissioning a machine']],
  flags: clientFlags,
  rejectsArguments: true,
  async run(flags, io) {
    const client = await ApiClient.connect(flags, io)
    const { Member: member } = await agentListeners(client)
    await client.put('/v1/agent/leave')
    const deadline = performance.now() + maxWaitMs
    while (await isStopping(client, member)) {
      if (performance.now() > deadline) {
        io.err(`Warning: the agent has left, but its ports are still open after ${maxWaitMs / 1000} s\n`)
        break
      }
      await setTimeout(pollMs)
    }
    io.out('Graceful leave complete\n')
    return 0
  },
}

/** A draining agent responds with 503. It closes its HTTP port first and its cluster port last. */
async function isStopping(client: ApiClient, member: AgentListeners['Member']): Promise<boolean> {
  const response = await client
    .request('GET', '/v1/agent/ready', {}, undefined, AbortSignal.timeout(probeTimeoutMs))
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
