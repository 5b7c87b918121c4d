import { isIP } from 'node:net'
import type { Caller } from '../../model/acl/access.js'
import type { Cause } from '../../model/changes.js'
import { agentHeader } from '../middleware/forwarding.js'
import type { ApiExchange } from './exchange.js'

/** Who made a request. Names its route instead of its path, whose rest may be a secret. */
export function requestCause({ method, client, header }: ApiExchange, route: string, caller: Caller): Cause {
  const agent = header(agentHeader)
  // The first agent appends its client's address to whatever the client sent.
  const forwardedFor = agent === undefined ? undefined : header('x-forwarded-for')?.split(',').at(-1)?.trim()
  return {
    request: `${method} ${route.endsWith('/*') ? route.slice(0, -2) : route}`,
    accessor: caller.local === undefined ? caller.token?.accessor : undefined,
    hasLocalCredential: caller.local && true,
    address: forwardedFor !== undefined && isIP(forwardedFor) !== 0 ? forwardedFor : client,
    agent: agent?.slice(0, 256),
  }
}
