import { MusterError } from '../lib/errors.js'
import type { AgentResponse } from './types.js'

/** The body that an HTTPS port returns for a plaintext request. */
const plaintextErrorBody = 'Client sent an HTTP request to an HTTPS server.'

/** Returns the error for an unexpected response, including the agent's hint. */
export function unexpected({ status, headers, body }: AgentResponse): MusterError {
  const hint = body.startsWith(plaintextErrorBody)
    ? 'the port requires TLS: prefix the address with https://, or set CONSUL_HTTP_SSL=true'
    : headers['x-muster-hint']
  return new MusterError('CLI_ANSWER', `Unexpected response code: ${status} (${body.trim()})`, {
    status,
    ...(typeof hint === 'string' && { hint }),
  })
}

/** @throws MusterError CLI_ANSWER for any status but 200 */
export function successful(response: AgentResponse): AgentResponse {
  if (response.status !== 200) throw unexpected(response)
  return response
}

/** Parses the body, and trusts the agent that it has this type. @throws as {@link successful} */
export const jsonOf = <Body>(response: AgentResponse): Body => JSON.parse(successful(response).body) as Body

/** Returns the warning that muster has added to a response. */
export const warningOf = ({ headers }: Pick<AgentResponse, 'headers'>): string | undefined =>
  headers['x-muster-warning']?.toString()
