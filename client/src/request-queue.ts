import cluster from 'node:cluster'
import { setImmediate } from 'node:timers/promises'
import { onAbort } from './on-abort.js'
import { UnblockedClock } from './unblocked-clock.js'

/** An agent accepts 200 connections from one address, which all programs and workers of a machine share. */
const maxInFlight = cluster.isWorker ? 4 : 8
const maxWaiting = 100_000

interface Queue {
  inFlight: number
  readonly clock: UnblockedClock
  /** When the agent last served a request. */
  servedAt: number
  readonly waiting: Set<() => void>
  /** A new iterator would have to skip all deleted entries of `waiting`. */
  readonly order: Iterator<() => void, undefined>
}

function newQueue(): Queue {
  const waiting = new Set<() => void>()
  return { inFlight: 0, clock: new UnblockedClock(), servedAt: 0, waiting, order: waiting.values() }
}

/** All clients of the process share the queues. A queue exists only while it has requests. */
const queues = new Map<string, Queue>()

/**
 * Sends a request when it is first in the named queue. `send` can read how much of its timeout has passed. Time in
 * a queue that the agent is serving does not count, so a long queue succeeds, and a stalled queue fails in one timeout.
 */
export async function enqueue<Result extends { readonly status: number }>(
  name: string,
  signal: AbortSignal | undefined,
  send: (elapsedMs: () => number) => Promise<Result>,
): Promise<Result> {
  const queue = queues.get(name) ?? newQueue()
  const { clock } = queue
  const queuedAt = clock.monotonic()
  queues.set(name, queue)
  if (queue.inFlight < maxInFlight) queue.inFlight++
  else await untilFirst(queue, signal)
  try {
    const since = Math.max(queuedAt, queue.servedAt)
    const result = await send(() => clock.monotonic() - since)
    if (result.status < 500 && result.status !== 429) queue.servedAt = clock.monotonic()
    return result
  } catch (error) {
    // Otherwise a whole queue would fail in one turn of the event loop, and delay the heartbeats.
    if (queue.waiting.size > 0) await setImmediate()
    throw error
  } finally {
    if (queue.waiting.size > 0) queue.order.next().value?.()
    else if (--queue.inFlight === 0) {
      clock.close()
      queues.delete(name)
    }
  }
}

function untilFirst({ waiting }: Queue, signal: AbortSignal | undefined): Promise<void> {
  if (waiting.size >= maxWaiting) throw new Error(`${maxWaiting} requests are already waiting for the agent`)
  return new Promise((resolve, reject) => {
    const stopListening = onAbort(signal, () => {
      waiting.delete(start)
      reject(new Error('aborted'))
    })
    function start(): void {
      waiting.delete(start)
      stopListening()
      resolve()
    }
    waiting.add(start)
  })
}
