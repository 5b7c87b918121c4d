import { platform } from '../../lib/platform/index.js'

const stopSignals = new Set([...platform.processes.stopSignals, 'SIGHUP', 'SIGQUIT'] as const)

/** Calls `stop` for each signal that would kill the holder of a lock. Returns a function that ends this. */
export function trapStopSignals(stop: () => void): () => void {
  for (const signal of stopSignals) process.on(signal, stop)
  return () => {
    for (const signal of stopSignals) process.off(signal, stop)
  }
}
