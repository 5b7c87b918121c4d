import { isIP } from 'node:net'
import type { AutoJoin } from '../auto-join/index.js'
import type { Clock } from '../lib/async/clock.js'
import { MusterError, errorMessage } from '../lib/errors.js'
import { hostPort, parseHostPort } from '../lib/net/host-port.js'
import { resolveHost } from '../lib/net/host-resolver.js'
import { pause } from '../lib/async/pause.js'
import { retryDelay } from '../lib/async/retry-delay.js'
import { isJoinString } from '../model/acl/join-string.js'
import { isAborted } from '../lib/async/light-signal.js'

/*
 * Joining by address: once (`muster join`, `start_join`) or until it succeeds (`retry_join`). A handshake is the
 * `join/hello` RPC, in which two agents exchange the servers that they know.
 */

export interface JoinAddressOptions {
  readonly port: number
  /** Handshakes with the agent at `ip:port`. */
  readonly handshake: (address: string) => Promise<unknown>
  /** Called for each address, with undefined if it responded. `target` is its `ip:port`, if it has one. */
  readonly onResult?: ((address: string, error: unknown, target?: string) => void) | undefined
  /** Resolves a host name to IP addresses. */
  readonly resolve?: ((host: string) => Promise<readonly string[]>) | undefined
}

type Attempt = { readonly address: string; readonly target?: string; readonly error: unknown }

/** Maximum number of addresses used per host name. More suggests a misconfigured name. */
const maxResolved = 64

/**
 * Handshakes with each `host[:port]`, trying every address of a host, and resolves with the number that responded. If
 * none did, rejects with CLUSTER_JOIN_FAILED, listing each failure.
 */
export async function joinAddresses(
  addresses: readonly string[],
  { port, handshake, onResult, resolve = addressesOf }: JoinAddressOptions,
): Promise<number> {
  const attempts = await Promise.all(
    addresses.map(async (address): Promise<readonly Attempt[]> => {
      const parsed = parseHostPort(address, port)
      if (isJoinString(address)) return [{ address: '<hidden>', error: joinTokenNotAllowedError() }]
      if (address.includes('='))
        return [{ address: `${address.split('=')[0] ?? ''}=...`, error: autoJoinNotAllowedError() }]
      if (parsed === undefined)
        return [{ address, error: new MusterError('CLUSTER_JOIN_FAILED', 'not a valid host[:port]') }]
      try {
        const ips = isIP(parsed.host) === 0 ? (await resolve(parsed.host)).slice(0, maxResolved) : [parsed.host]
        if (ips.length === 0) throw new MusterError('CLUSTER_JOIN_FAILED', 'the name has no addresses')
        return await Promise.all(
          ips.map(async ip => ({
            address: ips.length > 1 ? `${address} (${ip})` : address,
            target: hostPort(ip, parsed.port),
            error: await errorOf(() => handshake(hostPort(ip, parsed.port))),
          })),
        )
      } catch (error) {
        return [{ address, error }]
      }
    }),
  )
  const all = attempts.flat()
  for (const { address, error, target } of all) onResult?.(address, error, target)
  const failures = all.filter(({ error }) => error !== undefined)
  if (failures.length > 0 && failures.length === all.length) {
    const hint = failures
      .map(({ error }) => (error instanceof MusterError ? error.hint : undefined))
      .find(one => one !== undefined)
    throw new MusterError(
      'CLUSTER_JOIN_FAILED',
      failures.map(({ address, error }) => `Failed to join ${address}: ${errorMessage(error)}`).join('; '),
      {
        hint: hint ?? `is an agent running there, and is its port (default ${port}) reachable?`,
      },
    )
  }
  return all.length - failures.length
}

const autoJoinNotAllowedError = (): MusterError =>
  new MusterError('CLUSTER_JOIN_FAILED', 'not a valid host[:port]', {
    hint: 'only retry_join and retry_join_wan accept provider= and exec=',
  })

const joinTokenNotAllowedError = (): MusterError =>
  new MusterError('CLUSTER_JOIN_FAILED', 'a join token is not an address', { hint: 'run "muster join TOKEN"' })

const addressesOf = async (host: string): Promise<readonly string[]> =>
  (await resolveHost(host)).map(({ address }) => address)

async function errorOf(attempt: () => Promise<unknown>): Promise<unknown> {
  try {
    await attempt()
    return undefined
  } catch (error) {
    return error ?? new Error('unknown failure')
  }
}

export interface RetryJoin {
  readonly addresses: readonly string[]
  /** Finds more addresses for each attempt. */
  readonly autoJoin?: AutoJoin | undefined
  /** Milliseconds between attempts. */
  readonly interval: number
  /** Attempts before giving up, or 0 for no limit. */
  readonly maxAttempts: number
}

/** Names what a retried join contacts, for messages. */
export const describeTargets = (addresses: readonly string[], autoJoin: AutoJoin | undefined): string =>
  [...addresses, ...(autoJoin === undefined ? [] : ['the addresses from auto-join'])].join(', ')

/**
 * Delay after the first failure, in milliseconds. It is short so that agents that start together find each other
 * without waiting a full interval.
 */
const firstInterval = 1000

/**
 * Retries until an address responds. The delay grows up to `interval`, or is fixed if attempts are limited. Resolves
 * with the number that responded, or 0 if `signal` is aborted. Rejects with CLUSTER_JOIN_EXHAUSTED after the last
 * attempt, which makes the agent exit.
 */
export async function retryJoin(
  { addresses, autoJoin, interval, maxAttempts }: RetryJoin,
  join: (addresses: readonly string[]) => Promise<number>,
  {
    clock,
    signal,
    onFailure,
  }: {
    readonly clock: Clock
    readonly signal: AbortSignal
    readonly onFailure: (error: unknown, attempt: number) => void
  },
): Promise<number> {
  for (let attempt = 1; !isAborted(signal); attempt++) {
    try {
      return await (autoJoin?.join(addresses, join) ?? join(addresses))
    } catch (error) {
      if (isAborted(signal)) break
      if (maxAttempts > 0 && attempt >= maxAttempts) {
        throw new MusterError('CLUSTER_JOIN_EXHAUSTED', 'agent: max join LAN retry exhausted, exiting', {
          hint: `none of ${describeTargets(addresses, autoJoin)} responded in ${attempt} attempts; last error: ${errorMessage(error)}`,
          cause: error,
        })
      }
      onFailure(error, attempt)
      await pause(
        clock,
        maxAttempts > 0 ? interval : retryDelay({ min: firstInterval, max: interval }, attempt),
        signal,
      )
    }
  }
  return 0
}
