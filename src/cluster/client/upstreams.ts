import { systemClock, type Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { isUnreachable, type RequestRoute, type RpcClient } from '../rpc/index.js'

/*
 * Failover for forwarded HTTP API requests. An upstream here is an agent to forward to, not a service mesh upstream.
 */

/**
 * Agents that can serve an API request. Addresses are the `ip:port` of their LAN or WAN ports, in order of preference,
 * and are read again for each request.
 */
export interface UpstreamCandidates {
  addresses(): readonly string[]
  /** Called when an agent is unreachable. */
  failed?(address: string): void
  /** True if none of the agents responds, false if one is known to, and undefined if that is not tracked. */
  readonly isDown?: boolean
}

/** Maximum agents tried per request. Each unreachable one delays the client by seconds. */
const maxTries = 5

/**
 * If an attempt fails after more than this many ms, it counts as a blocking query that was accepted and later broke.
 * `up` applies while some agent is known to respond. Otherwise `unknown` does, which is longer because a connection
 * attempt alone can then take seconds to time out.
 */
const acceptedAfterMs = { up: 500, unknown: 10_000 }

/**
 * Yields the best candidate that has not been tried. A blocking query may outlast a restart of each of them, so after a
 * long wait all others count as untried again.
 */
function* attempts(candidates: UpstreamCandidates, clock: Clock): Iterable<string> {
  let tried: readonly string[] = []
  for (let count = 0; count < maxTries; count++) {
    const address = candidates.addresses().find(one => !tried.includes(one))
    if (address === undefined) return
    const startedAt = clock.monotonic()
    yield address
    const threshold = candidates.isDown === false ? acceptedAfterMs.up : acceptedAfterMs.unknown
    tried = clock.monotonic() - startedAt > threshold ? [address] : [...tried, address]
  }
}

/** Forwards requests to the first reachable candidate. If none is, `proxy` returns false, `request` undefined. */
export function upstreamRoute(
  rpc: RpcClient,
  candidates: UpstreamCandidates,
  clock: Clock = systemClock,
): RequestRoute {
  return {
    proxy: async (request, response, options) => {
      for (const address of attempts(candidates, clock)) {
        if (await rpc.proxy(address, request, response, options)) return true
        candidates.failed?.(address)
      }
      return false
    },
    request: async (request, signal) => {
      for (const address of attempts(candidates, clock)) {
        try {
          return await rpc.request(address, request, signal)
        } catch (error) {
          if (!isUnreachable(error)) throw error
          if (signal.aborted) throw new MusterError('CLUSTER_ABORTED', 'the request was aborted', { cause: error })
          candidates.failed?.(address)
        }
      }
      return undefined
    },
  }
}
