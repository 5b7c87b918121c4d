import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { MusterError } from '../../lib/errors.js'
import { printable } from '../../lib/text/printable.js'
import { parseJoinString } from '../../model/acl/join-string.js'
import { waitUntilReady } from '../agent/ready.js'
import { unexpected, type AgentResponse, type ApiClient } from '../api/client.js'
import type { Io } from '../output/io.js'

const retryMs = 2000

export interface EnrollOptions {
  readonly token: string
  readonly addresses: readonly string[]
  /** How long to wait for a server, and then for the agent. */
  readonly waitMs: number
}

/** Has the agent enroll with a join token, and waits until it is ready in its new role. */
export async function enroll(client: ApiClient, options: EnrollOptions, io: Io): Promise<void> {
  const role = parseJoinString(options.token).server ? 'a server' : 'a client agent'
  const response = await requestUntilDecided(client, options, io)
  if (response.status !== 200) throw failureOf(response)
  const state = await waitUntilReady(client, 'writable', options.waitMs, io)
  if (state !== 'ready')
    throw new MusterError('CLI_NOT_READY', `the agent has enrolled as ${role}, but is not ready: ${state}`, {
      hint: 'it keeps trying; "muster doctor" shows its problems',
    })
  const isNew = fieldsOf(tryParseJson(response.body)).Restarts === true
  io.out(isNew ? `Joined the cluster as ${role}.\n` : `This agent is ${role} in that cluster already.\n`)
}

/** The servers may be electing a leader, or the first one may be restarting for a second. */
async function requestUntilDecided(
  client: ApiClient,
  { token, addresses, waitMs }: EnrollOptions,
  io: Io,
): Promise<AgentResponse> {
  const body = JSON.stringify({ Token: token, Addresses: addresses })
  const deadline = performance.now() + waitMs
  for (let attempt = 1; ; attempt++) {
    const response = await client.request('PUT', '/v1/agent/enroll', {}, body, io.interrupted)
    if (response.status !== 503 || performance.now() + retryMs > deadline) return response
    if (attempt === 1) io.err(`Waiting for a server: ${printable(response.body.trim())}\n`)
    await pause(commandClock, retryMs, io.interrupted)
  }
}

function failureOf(response: AgentResponse): MusterError {
  if (response.status === 404)
    return new MusterError('CLI_ANSWER', 'this agent does not support join tokens', {
      hint: 'it must be muster 0.4.0 or later; restart it after an upgrade',
    })
  const { hint } = unexpected(response)
  const message = `the agent has not joined: ${printable(response.body.trim())}`
  return new MusterError('CLI_ANSWER', message, { ...(hint !== undefined && { hint }) })
}
