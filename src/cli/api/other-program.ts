// Tells an agent from another program that has its port.
import type { IncomingMessage } from 'node:http'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { readAtMost } from '../../lib/data/read-at-most.js'
import { MusterError } from '../../lib/errors.js'

const probeTimeoutMs = 5000
const maxLeaderBytes = 1024

/** Commands work without these endpoints, so a proxy in front of an agent may respond to them with 404. */
const optionalPath = /^\/v1\/(?:agent\/sync$|declared\/|internal\/)/

/**
 * Whether a response could be mistaken for a result although nothing in it shows that an agent sent it. Every release
 * of muster sends an `X-Consul-` header. Consul omits it for unknown paths, and older versions also for writes. Errors
 * other than an unknown path or method are not in doubt: they fail the command anyway, and may come from a proxy.
 */
export const isInDoubt = (path: string, response: IncomingMessage): boolean =>
  !hasAgentHeader(response) && !isError(response) && !(response.statusCode === 404 && optionalPath.test(path))

const hasAgentHeader = ({ headers }: IncomingMessage): boolean =>
  Object.keys(headers).some(name => name.startsWith('x-consul-'))

const isError = ({ statusCode = 0 }: IncomingMessage): boolean =>
  statusCode >= 400 && ![404, 405, 501].includes(statusCode)

/**
 * Requests the leader's address, which every agent provides without a token. Returns false if that request fails, since
 * an agent may have no servers, or may just have stopped.
 */
export const isOtherProgram = (
  get: (path: string, signal: AbortSignal) => Promise<IncomingMessage>,
): Promise<boolean> =>
  withTimeout(undefined, probeTimeoutMs, async signal => {
    const response = await get('/v1/status/leader', signal)
    const body = await readAtMost(response, maxLeaderBytes).then(String, () => '')
    return !hasAgentHeader(response) && !isError(response) && !/^"(?:.+:\d+)?"$/.test(body.trim())
  }).catch(() => false)

/** Describes a response for {@link otherProgramError}. */
export function describeResponse({ statusCode, headers }: IncomingMessage): string {
  const detail = headers.location === undefined ? headers['content-type'] : `a redirect to ${headers.location}`
  return `it responded with status ${statusCode}${detail === undefined ? '' : ` (${detail})`}`
}

export const otherProgramError = (endpoint: string, found: string): MusterError =>
  new MusterError('CLI_NOT_AGENT', `the program at ${endpoint} is not a muster or Consul agent: ${found}`, {
    hint: 'set the address of the agent with -http-addr or MUSTER_HTTP_ADDR, or stop that program and start an agent',
  })
