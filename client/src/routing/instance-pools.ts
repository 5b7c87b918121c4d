// The connections to the instances of services.
import { createSecureContext, type SecureContext } from 'node:tls'
import type * as Undici from 'undici'
import { reasonOf } from '../agent-error.js'
import { assertOptions } from '../arguments.js'
import { checkedBundle } from '../transport.js'
import type { Attempt } from './failover.js'

/** For `https://` requests to services. All values are PEM text. */
export interface ServiceTls {
  /** The CAs to trust, root or intermediate, instead of those of Node.js. */
  readonly ca?: string | Buffer | undefined
  /** The client certificate. It requires `key`. */
  readonly cert?: string | Buffer | undefined
  readonly key?: string | Buffer | undefined
}

/** @throws TypeError if a value is invalid */
export function secureContextOf(tls: ServiceTls): SecureContext {
  assertOptions('"serviceTls"', tls, ['ca', 'cert', 'key'])
  const { cert, key } = tls
  if ((cert === undefined) !== (key === undefined))
    throw new TypeError('"serviceTls" requires both "cert" and "key", or neither')
  const ca = tls.ca === undefined ? undefined : checkedBundle(String(tls.ca))
  try {
    return createSecureContext({ ca, cert, key, allowPartialTrustChain: ca !== undefined })
  } catch (cause) {
    throw new TypeError(`"cert" and "key" must be the PEM text of a certificate and its key: ${reasonOf(cause)}`, {
      cause,
    })
  }
}

/** @param servername undefined without TLS */
export type InstancePools = (attempt: Attempt, servername: string | undefined) => Undici.Dispatcher

const maxAgents = 1000
/** The clients without `serviceTls` share these, and all clients share the connections without TLS. */
const sharedAgents = new Map<string, Undici.Agent>()

/** A connection that was verified for one name must not serve another, so each name has its own agent. */
export function instancePools(
  undici: Pick<typeof Undici, 'Agent' | 'buildConnector'>,
  secureContext: SecureContext | undefined,
): InstancePools {
  const ownAgents = new Map<string, Undici.Agent>()
  return ({ connectMs: timeout, isFresh }, servername) => {
    const agents = secureContext === undefined || servername === undefined ? sharedAgents : ownAgents
    const key = `${timeout} ${isFresh} ${servername ?? ''}`
    const known = agents.get(key)
    if (known !== undefined) return known
    // The connections of a dropped agent close once they are idle.
    if (agents.size >= maxAgents) agents.clear()
    const connector = undici.buildConnector({ timeout, secureContext })
    const agent = new undici.Agent({
      // With 0, undici retains no connection.
      pipelining: isFresh ? 0 : 1,
      connect: (options, callback) => {
        connector({ ...options, ...(servername !== undefined && { servername }) }, callback)
      },
    })
    agents.set(key, agent)
    return agent
  }
}
