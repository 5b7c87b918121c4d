import cluster from 'node:cluster'
import { onAbort } from './on-abort.js'

/** An agent accepts 200 connections from one address, which all programs and workers of a machine share. */
const maxInFlight = cluster.isWorker ? 4 : 8
const maxWaiting = 100_000

interface Queue {
  inFlight: number
  /** When the agent last served a request, from `performance.now()`. */
  servedAt: number
  readonly waiting: Set<() => void>
}

/** All clients of the process share the queues. A queue exists only while it has requests. */
const queues = new Map<string, Queue>()

/**
 * Sends a request when it is first in the named queue. `send` receives the time from which its timeout counts. Time in
 * a queue that the agent is serving does not count, so a long queue succeeds, and a stalled queue fails in one timeout.
 */
export async function enqueue<Result extends { readonly status: number }>(
  name: string,
  signal: AbortSignal | undefined,
  send: (since: number) => Promise<Result>,
): Promise<Result> {
  const queuedAt = performance.now()
  const queue: Queue = queues.get(name) ?? { inFlight: 0, servedAt: 0, waiting: new Set() }
  queues.set(name, queue)
  if (queue.inFlight < maxInFlight) queue.inFlight++
  else await untilFirst(queue, signal)
  try {
    const result = await send(Math.max(queuedAt, queue.servedAt))
    if (result.status < 500 && result.status !== 429) queue.servedAt = performance.now()
    return result
  } finally {
    const [next] = queue.waiting
    if (next !== undefined) next()
    else if (--queue.inFlight === 0) queues.delete(name)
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
