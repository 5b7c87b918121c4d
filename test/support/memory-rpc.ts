import { setMaxListeners } from 'node:events'
import { PeerHealth } from '../../src/cluster/rpc/peer-health.js'
import { decodeError, encodeError } from '../../src/cluster/rpc/protocol.js'
import type { RpcCallOptions, RpcClient, RpcHandler, RpcServer, RpcStreamHandler } from '../../src/cluster/rpc/types.js'
import { canceledError, isTimeout, isUnreachable, unreachable } from '../../src/cluster/rpc/unreachable.js'
import { shortestTimings } from '../../src/cluster/timings.js'
import type { Clock } from '../../src/lib/async/clock.js'
import { errorCode, MusterError } from '../../src/lib/errors.js'
import { unrestrictedPeer } from './rpc-without-acls.js'

/** An agent's RPC server and client on a {@link MemoryNetwork}. */
export interface MemoryEndpoint {
  readonly server: Pick<RpcServer, 'handle' | 'handleStream' | 'setLoad' | 'acceptDelayMs'>
  readonly client: Omit<RpcClient, 'proxy' | 'request' | 'close'>
  /** Makes the endpoint unreachable, as if its process had exited. */
  close(): void
}

interface Registered {
  readonly methods: Map<string, RpcHandler>
  readonly streams: Map<string, RpcStreamHandler>
  /** Aborted when the endpoint is closed. */
  readonly closed: AbortController
}

const defaultTimeout = 5000

/**
 * An in-memory RPC network. Calls reach their handlers after `delay` ms on the clock in each direction. Bodies and
 * errors pass through JSON, as on the wire. A call over a cut link times out; a call to an unused address is rejected
 * without waiting for the timeout.
 */
export class MemoryNetwork {
  readonly #clock: Clock
  readonly #endpoints = new Map<string, Registered>()
  readonly #cut = new Set<string>()
  /** The one-way latency, in ms. */
  delay = 1

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Opens an endpoint at `ip:port`. @throws Error if the address is in use */
  open(address: string): MemoryEndpoint {
    if (this.#endpoints.has(address)) throw new Error(`${address} is taken`)
    const registered: Registered = { methods: new Map(), streams: new Map(), closed: new AbortController() }
    setMaxListeners(0, registered.closed.signal)
    this.#endpoints.set(address, registered)
    return {
      server: {
        setLoad: () => undefined,
        acceptDelayMs: 0,
        handle: (method, _terms, handler) => {
          registered.methods.set(method, handler)
        },
        handleStream: (method, _terms, handler) => {
          registered.streams.set(method, handler)
        },
      },
      client: this.#client(address),
      close: () => {
        registered.closed.abort()
        this.#endpoints.delete(address)
      },
    }
  }

  /** Drops all messages between two hosts, in both directions. */
  cut(one: string, other: string): void {
    this.#cut.add(link(one, other))
  }

  heal(): void {
    this.#cut.clear()
  }

  /** Whether packets pass between two hosts. */
  connects(one: string, other: string): boolean {
    return !this.#cut.has(link(one, other))
  }

  /** Records the health of peers as the real client does. */
  #client(from: string): MemoryEndpoint['client'] {
    const peers = new Map<string, PeerHealth>()
    const streams = new Map<AbortController, string>()
    const health = (to: string): PeerHealth => {
      const peer = peers.get(to) ?? new PeerHealth(this.#clock, () => client.timings)
      peers.set(to, peer)
      return peer
    }
    const recordError = (to: string, error: unknown): never => {
      if (isUnreachable(error) && !isTimeout(error)) health(to).recordFailure((error.cause as Error).cause as Error)
      else if (!isUnreachable(error) && errorCode(error) !== 'CLUSTER_ABORTED') health(to).recordContact()
      throw error
    }
    const client: MemoryEndpoint['client'] = {
      timings: shortestTimings,
      health,
      call: async (to, method, body, options) => {
        health(to).recordExpectation()
        const result = await this.#call(from, to, method, body, options).catch((error: unknown) =>
          recordError(to, error),
        )
        health(to).recordContact()
        return result
      },
      stream: async (to, method, body, on, signal) => {
        const interrupted = new AbortController()
        const receive = (value: unknown): void => {
          health(to).recordContact()
          on(value)
        }
        streams.set(interrupted, to)
        await this.#stream(from, to, method, body, receive, AbortSignal.any([signal, interrupted.signal]))
          .catch((error: unknown) => {
            if (interrupted.signal.aborted) throw unreachable(to, true, new Error('interrupted'))
            recordError(to, error)
          })
          .finally(() => streams.delete(interrupted))
      },
      longPollAddresses: () => [...streams.values()],
      reconnect: () => undefined,
      interrupt: to => {
        for (const [stream, address] of streams) if (address === to) stream.abort()
      },
    }
    return client
  }

  #call(
    from: string,
    to: string,
    method: string,
    body: unknown,
    { timeout = defaultTimeout, signal }: RpcCallOptions = {},
  ): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) {
        reject(canceledError)
        return
      }
      let sent = false
      const settle = (run: () => void): void => {
        timer?.cancel()
        signal?.removeEventListener('abort', onAbort)
        run()
      }
      const fail = (error: unknown): void => {
        settle(() => {
          reject(error instanceof Error ? error : new Error(String(error)))
        })
      }
      const onAbort = (): void => {
        fail(canceledError)
      }
      const timer =
        timeout === 0
          ? undefined
          : this.#clock.after(timeout, () => {
              fail(unreachable(to, sent, new MusterError('CLUSTER_TIMEOUT', `no answer within ${timeout} ms`)))
            })
      signal?.addEventListener('abort', onAbort)
      this.#transmit(from, to, () => {
        const endpoint = this.#endpoints.get(to)
        if (endpoint === undefined) {
          fail(unreachable(to, false, Object.assign(new Error('connection refused'), { code: 'ECONNREFUSED' })))
          return
        }
        sent = true
        void this.#dispatch(endpoint, from, method, body).then(result => {
          this.#transmit(to, from, () => {
            if (endpoint.closed.signal.aborted) fail(unreachable(to, true, new Error('the connection ended')))
            else if ('error' in result) fail(result.error)
            else
              settle(() => {
                resolve(result.value)
              })
          })
        })
      })
    })
  }

  async #dispatch(
    { methods, closed }: Registered,
    from: string,
    method: string,
    body: unknown,
  ): Promise<{ readonly value: unknown } | { readonly error: MusterError }> {
    try {
      const handler = methods.get(method)
      if (handler === undefined) throw unknownMethod(method)
      return {
        value: copy(await handler(copy(body), { ...unrestrictedPeer, address: host(from), aborted: closed.signal })),
      }
    } catch (error) {
      return { error: overTheWire(error) }
    }
  }

  async #stream(
    from: string,
    to: string,
    method: string,
    body: unknown,
    on: (value: unknown) => void,
    signal: AbortSignal,
  ): Promise<void> {
    if (signal.aborted) throw new MusterError('CLUSTER_ABORTED', 'the RPC was canceled')
    const finished = new AbortController()
    await new Promise<void>((resolve, reject) => {
      const fail = (error: Error): void => {
        finished.abort()
        reject(error)
      }
      signal.addEventListener('abort', () => {
        fail(canceledError)
      })
      this.#transmit(from, to, () => {
        const endpoint = this.#endpoints.get(to)
        const handler = endpoint?.streams.get(method)
        if (endpoint === undefined || handler === undefined) {
          fail(endpoint === undefined ? unreachable(to, false, new Error('nobody is there')) : unknownMethod(method))
          return
        }
        endpoint.closed.signal.addEventListener('abort', () => {
          fail(unreachable(to, true, new Error('the connection ended')))
        })
        const deliver = (run: () => void): void => {
          this.#transmit(to, from, () => {
            if (!finished.signal.aborted) run()
          })
        }
        const send = (json: string): boolean => {
          deliver(() => {
            on(JSON.parse(json))
          })
          return true
        }
        const sink = {
          send: (value: unknown) => send(JSON.stringify(value)),
          sendLine: (line: Uint8Array) => send(Buffer.from(line).toString()),
          drained: () => Promise.resolve(),
        }
        handler(copy(body), { ...unrestrictedPeer, address: host(from), aborted: finished.signal }, sink).then(
          () => {
            deliver(resolve)
          },
          (error: unknown) => {
            deliver(() => {
              fail(overTheWire(error))
            })
          },
        )
      })
    })
  }

  /** Delivers a message after the delay, or drops it if the link is cut. */
  #transmit(from: string, to: string, arrive: () => void): void {
    if (!this.connects(host(from), host(to))) return
    this.#clock.after(this.delay, () => {
      if (this.connects(host(from), host(to))) arrive()
    })
  }
}

const link = (one: string, other: string): string => [one, other].sort().join(' ')
const host = (address: string): string => address.slice(0, address.lastIndexOf(':'))
const copy = (value: unknown): unknown =>
  value === undefined ? undefined : (JSON.parse(JSON.stringify(value)) as unknown)

const unknownMethod = (method: string): MusterError =>
  new MusterError('CLUSTER_UNKNOWN_METHOD', `there is no method "${method}"`, { status: 503 })

/** Returns an error as the caller receives it. Any error but a MusterError retains only its message. */
function overTheWire(error: unknown): MusterError {
  const { status, json } = encodeError(error)
  return decodeError(status, json)
}
