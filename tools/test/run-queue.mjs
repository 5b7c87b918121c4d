// How crowded the machine is right now. The load average says that a minute late.
import fs from 'node:fs'
import os from 'node:os'
import { clearInterval, setInterval } from 'node:timers'

/** Milliseconds between two samples, and how many of the latest count. */
const sampling = { intervalMs: 100, count: 15 }

/** Begins to sample the threads that run or wait for a core. `perCore()` is their recent average, for each core. */
export function watchRunQueue() {
  // Of the whole machine, as the threads are: in a container that may be more than this process can use.
  const cores = os.cpus().length
  const samples = [runnable()]
  const timer = setInterval(() => {
    if (samples.push(runnable()) > sampling.count) samples.shift()
  }, sampling.intervalMs)
  return {
    perCore: () => samples.reduce((sum, sample) => sum + sample, 0) / samples.length / cores,
    close: () => clearInterval(timer),
  }
}

/** The fourth field is `runnable/all` (proc(5)); the thread that reads it is one of them. */
function runnable() {
  if (process.platform !== 'linux') return os.loadavg()[0]
  return Number.parseInt(fs.readFileSync('/proc/loadavg', 'utf8').split(' ')[3], 10) - 1
}
