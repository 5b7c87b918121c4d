import { unexpected } from '../../api-client/response.js'
import type { AgentResponse } from '../../api-client/types.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { MusterError, errorCode } from '../../lib/errors.js'
import { printable } from '../../lib/text/printable.js'
import { parseJoinString } from '../../model/acl/join-string.js'
import { waitUntilReady } from '../agent/ready.js'
import type { ApiClient } from '../api/client.js'
import type { Io } from '../output/io.js'

const retryMs = 2000
/** A normal join is over before its first report. */
const reportMs = 8000
/** How long the agent may be unreachable. A clone restarts within its process just after it has started. */
const restartMs = 10_000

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
  const isNew = restarts(response)
  const state = await waitAndReport(client, isNew ? options.waitMs : retryMs, io)
  if (state !== 'ready')
    throw new MusterError('CLI_NOT_READY', `the agent has enrolled as ${role}, but is not ready: ${state}`, {
      hint: 'it keeps trying; "muster doctor" shows its problems',
    })
  io.out(isNew ? `Joined the cluster as ${role}.\n` : `This agent is ${role} in that cluster already.\n`)
}

/** Prints why the agent is still not ready, since a cause such as the wrong etcd does not go away by itself. */
async function waitAndReport(client: ApiClient, waitMs: number, io: Io): Promise<string> {
  const deadline = performance.now() + waitMs
  for (let reported = ''; ;) {
    const state = await waitUntilReady(client, 'writable', Math.min(reportMs, deadline - performance.now()), io)
    if (state === 'ready' || performance.now() >= deadline || io.interrupted.aborted) return state
    if (state !== reported) io.err(`Waiting for the agent: ${printable(state)}\n`)
    reported = state
  }
}

const restarts = ({ body }: AgentResponse): boolean => fieldsOf(tryParseJson(body)).Restarts === true

/**
 * The servers may be electing a leader, or the first one may be restarting for a second. An agent that reports an
 * earlier enrollment but is not ready may still find out that it is a clone, or that it was removed.
 */
async function requestUntilDecided(
  client: ApiClient,
  { token, addresses, waitMs }: EnrollOptions,
  io: Io,
): Promise<AgentResponse> {
  const body = JSON.stringify({ Token: token, Addresses: addresses })
  const start = performance.now()
  const hasTime = (ms: number): boolean => performance.now() + retryMs <= start + ms && !io.interrupted.aborted
  for (let hasReported = false; ; await pause(commandClock, retryMs, io.interrupted)) {
    const response = await client
      .request('PUT', '/v1/agent/enroll', {}, body, io.interrupted)
      .catch((error: unknown) => {
        if (errorCode(error) !== 'CLI_UNREACHABLE' || !hasTime(Math.min(waitMs, restartMs))) throw error
      })
    if (response === undefined) continue
    const isUnconfirmed =
      response.status === 200 && !restarts(response) && (await waitUntilReady(client, 'writable', 0, io)) !== 'ready'
    if (!(response.status === 503 || isUnconfirmed) || !hasTime(waitMs)) return response
    if (isUnconfirmed || hasReported) continue
    io.err(`Waiting for a server: ${printable(response.body.trim())}\n`)
    hasReported = true
  }
}

function failureOf(response: AgentResponse): MusterError {
  if (response.status === 404)
    return new MusterError('CLI_ANSWER', 'this agent does not support join tokens', {
      hint: 'it is an earlier release or Consul; restart it with this version of muster',
    })
  const { hint } = unexpected(response)
  const message = `the agent has not joined: ${printable(response.body.trim())}`
  return new MusterError('CLI_ANSWER', message, { hint })
}
