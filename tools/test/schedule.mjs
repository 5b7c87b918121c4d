// Which of the tasks run at a time: the longest begin first, and as many run side by side as keep the cores busy.
// Tests of clusters mostly wait for leases and elections, others only compute, so that counting tasks is not enough.
import os from 'node:os'
import { watchRunQueue } from './run-queue.mjs'

/** Tasks in flight for each core, at most: each may be several agents, and all of them may have work at once. */
const maxTasksPerCore = 6

/** Cores' worth of computing that tasks in flight may ask for, for each core there is: none is exactly as measured. */
const maxLoadPerCore = 2

/**
 * Threads that want a core, for each core, from which no further task begins while each core has one. Durations were
 * measured on one machine; on a slower one as many tasks would make agents miss their timeouts, and retry.
 */
const maxQueuePerCore = 4

/** How long a task counts as one that only computes, in milliseconds: agents do while they start. */
const startMs = 3000

/**
 * Runs tasks, each once, and calls `onResult` with a task and what it resolved with as soon as it has.
 * `measured`, of a task: `[seconds, computing seconds]` of an earlier run; tasks without it begin first.
 */
export async function runTasks(tasks, onResult) {
  const cores = os.availableParallelism()
  const waiting = longestFirst(tasks)
  const running = new Set()
  const queue = watchRunQueue()
  const loadOf = entry => (performance.now() - entry.begun < startMs ? 1 : entry.load)
  const fits = load =>
    running.size === 0
    || (running.size < cores * maxTasksPerCore
      && (running.size < cores || queue.perCore() < maxQueuePerCore)
      && [...running].reduce((sum, entry) => sum + loadOf(entry), load) <= cores * maxLoadPerCore)

  const begin = task => {
    const entry = { begun: performance.now(), load: expectedLoad(task.measured) }
    entry.ended = task.run().then(result => {
      running.delete(entry)
      onResult(task, result)
    })
    running.add(entry)
  }
  while (waiting.length > 0) {
    if (fits(1)) begin(waiting.shift())
    else await Promise.race([...[...running].map(entry => entry.ended), pause(500)])
  }
  queue.close()
  await Promise.all([...running].map(entry => entry.ended))
}

function longestFirst(tasks) {
  const seconds = task => task.measured?.[0] ?? Infinity
  return [...tasks].sort((a, b) => {
    const [first, second] = [seconds(a), seconds(b)]
    return first === second ? (a.names[0] < b.names[0] ? -1 : 1) : second - first
  })
}

/** How many cores a task keeps busy once it has started; one that nobody measured counts as one that only computes. */
function expectedLoad(measured) {
  return measured === undefined ? 1 : Math.min(2, Math.max(0.1, measured[1] / measured[0]))
}

function pause(ms) {
  return new Promise(resolve => setTimeout(resolve, ms))
}
