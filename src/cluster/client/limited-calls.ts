import type { Clock } from '../../lib/async/clock.js'
import type { FairLimiter } from '../../lib/async/fair-limiter.js'
import { pause } from '../../lib/async/pause.js'
import { MusterError } from '../../lib/errors.js'
import type { ServerPool } from './server-pool.js'

/*
 * Applies `limits.rpc_rate` to the RPCs whose number an application can drive up. Heartbeats, token resolution and
 * views are never limited, since all callers depend on them.
 */

type Call = ServerPool['call']

/** A waiting RPC notices a reloaded limit within this many milliseconds. */
const maxPauseMs = 1000

const defaultBurst = 1000

/** Returns undefined for no limit. As in Consul, a rate or a burst of 0 or less means its default. */
export const rpcLimitOf = (limits: { readonly rpcRate: number; readonly rpcMaxBurst: number }): FairLimiter['limit'] =>
  limits.rpcRate > 0
    ? { rate: limits.rpcRate, burst: limits.rpcMaxBurst > 0 ? limits.rpcMaxBurst : defaultBurst }
    : undefined

/** Rejects the RPCs over the limit with CLUSTER_RATE_LIMIT. */
export const rejectingOverLimit =
  (pool: Pick<ServerPool, 'call'>, limiter: FairLimiter, caller: string): Call =>
  (...args) =>
    limiter.take(caller) === 0
      ? pool.call(...args)
      : Promise.reject(
          new MusterError('CLUSTER_RATE_LIMIT', 'RPC rate limit exceeded', {
            status: 429,
            hint: 'see limits.rpc_rate',
          }),
        )

/** Delays the RPCs over the limit, for work that must not be lost. */
export const waitingOverLimit =
  (pool: Pick<ServerPool, 'call'>, limiter: FairLimiter, caller: string, clock: Clock): Call =>
  async (...args) => {
    for (let wait = limiter.take(caller); wait > 0; wait = limiter.take(caller))
      await pause(clock, Math.min(wait, maxPauseMs))
    return pool.call(...args)
  }
