import net from 'node:net'
import { onAbort } from '../on-abort.js'
import type { Attempt, Failover } from './failover.js'

export interface ConnectOptions {
  /** Cancels the wait for a connection. It has no effect on a socket that was returned. */
  readonly signal?: AbortSignal | undefined
}

/** @throws ServiceError; AgentError if the instances are unknown; the signal's reason if it is aborted */
export async function connect(failover: Failover, { signal }: ConnectOptions): Promise<net.Socket> {
  for (;;) {
    signal?.throwIfAborted()
    const attempt = await unlessAborted(failover.next(), signal)
    const startedAt = performance.now()
    const socket = net.connect({ host: attempt.instance.address, port: attempt.instance.port, noDelay: true })
    try {
      await unlessAborted(untilConnected(socket, attempt), signal)
      failover.service.list.responded(attempt.instance, performance.now())
      return socket
    } catch (error) {
      socket.destroy()
      if (signal?.aborted === true) failover.service.list.silent(attempt.instance, startedAt, performance.now())
      else failover.notSent(attempt.instance, error)
    }
  }
}

function untilConnected(socket: net.Socket, { connectMs }: Attempt): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      // If this process was blocked, the connection may be ready. Node.js runs timers before it polls its sockets.
      setImmediate(reject, new Error(`no connection within ${connectMs / 1000} s`))
    }, connectMs).unref()
    socket.once('error', reject).once('connect', () => {
      clearTimeout(timer)
      socket.off('error', reject)
      resolve()
    })
  })
}

/** Other requests may share the work, so it goes on. */
function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      reject(signal?.reason as Error)
    }
    if (signal?.aborted === true) abort()
    work.finally(onAbort(signal, abort)).then(resolve, reject)
  })
}
