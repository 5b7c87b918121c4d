import { systemClock, type Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { isUnreachable, withRemainingWait, type RequestRoute, type RpcClient } from '../rpc/index.js'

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
  failed?(): void
  /** Resolves when `addresses` may have more than those that were tried. */
  recheck?(tried: readonly string[]): Promise<void> | undefined
  /** True if none of the agents responds, false if one is known to, and undefined if that is not tracked. */
  readonly isDown?: boolean
}

/** Maximum agents tried per request. Each unreachable one delays the client by seconds. */
const maxTries = 5
/**
 * Maximum additional tries for a blocking query that moves between working agents. It can need many, since a key
 * rotation restarts each etcd in turn.
 */
const maxMoves = 32

/**
 * If an attempt fails after more than this many ms, it counts as a blocking query that was accepted and later broke.
 * `up` applies while some agent is known to respond. Otherwise `unknown` does, which is longer because a connection
 * attempt alone can then take seconds to time out.
 */
const acceptedAfterMs = { up: 500, unknown: 10_000 }

/**
 * Calls `attempt` with the best candidate that has not been tried, until it has a result. A blocking query may outlast
 * a restart of every candidate. So if an attempt fails after a long wait, all other candidates count as untried again.
 */
async function tryEach<Result>(
  candidates: UpstreamCandidates,
  clock: Clock,
  attempt: (address: string, elapsedMs: number) => Promise<Result | undefined | false>,
): Promise<Result | undefined> {
  const firstAt = clock.monotonic()
  let tried: readonly string[] = []
  const next = (): string | undefined => candidates.addresses().find(one => !tried.includes(one))
  for (let count = 0, moves = 0; count < maxTries + moves; count++) {
    const address = next() ?? (await candidates.recheck?.(tried)?.then(next))
    if (address === undefined) break
    const startedAt = clock.monotonic()
    const result = await attempt(address, startedAt - firstAt)
    if (result !== undefined && result !== false) return result
    candidates.failed?.()
    const threshold = candidates.isDown === false ? acceptedAfterMs.up : acceptedAfterMs.unknown
    const wasAccepted = clock.monotonic() - startedAt > threshold
    if (wasAccepted && candidates.isDown === false && moves < maxMoves) moves++
    tried = wasAccepted ? [address] : [...tried, address]
  }
  return undefined
}

/** Forwards requests to the first reachable candidate. If none is, `proxy` returns false, `request` undefined. */
export function upstreamRoute(
  rpc: RpcClient,
  candidates: UpstreamCandidates,
  clock: Clock = systemClock,
): RequestRoute {
  return {
    proxy: async (request, response, options) =>
      (await tryEach(candidates, clock, (address, elapsedMs) => {
        const target = withRemainingWait(request.method ?? '', options?.target ?? request.url ?? '/', elapsedMs)
        return rpc.proxy(address, request, response, { ...options, target })
      })) === true,
    request: (request, signal) =>
      tryEach(candidates, clock, (address, elapsedMs) => {
        const target = withRemainingWait(request.method, request.target, elapsedMs)
        return rpc.request(address, { ...request, target }, signal).catch((error: unknown) => {
          if (!isUnreachable(error)) throw error
          if (signal.aborted) throw new MusterError('CLUSTER_ABORTED', 'the request was aborted', { cause: error })
          return undefined
        })
      }),
  }
}
