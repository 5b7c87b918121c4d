import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { systemClock, type Clock } from '../../common/clock.js'

/*
 * The `keepAliveTimeout` of Node.js makes a timer after every answer and cancels it at the next request, which is 3% of
 * a small request. Servers of the API leave it off, and look at each connection from time to time.
 */

/** Milliseconds that an idle connection is kept at least; it is closed before twice as many have passed. */
const idleMs = 120_000

/** Closes a connection on which nothing has been asked, answered or waited for between two looks. */
export function closeWhenIdle(
  socket: Socket & { _httpMessage?: ServerResponse | null },
  clock: Clock = systemClock,
): void {
  /** Bytes that had been read and written at the last look; undefined when a request was under way then. */
  let seen: number | undefined
  const look = (): void => {
    // It was passed to another process, which looks after it now.
    if (socket.pending) return
    const bytes = socket._httpMessage ? undefined : socket.bytesRead + socket.bytesWritten
    if (bytes !== undefined && bytes === seen) socket.destroy()
    else timer = clock.after(idleMs, look)
    seen = bytes
  }
  let timer = clock.after(idleMs, look)
  socket.once('close', () => {
    timer.cancel()
  })
}

/**
 * Has an answer tell its client how long the connection is kept (`Keep-Alive: timeout=120`): without that, clients such
 * as `fetch` give it up after a few seconds. Node.js has no public way to say so without its timers.
 */
export function announceIdleTime(response: ServerResponse & { _keepAliveTimeout?: number }): void {
  response._keepAliveTimeout = idleMs
}
