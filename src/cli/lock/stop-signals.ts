import { platform } from '../../lib/platform/index.js'
import { withoutIgnoredHangup } from '../../lib/process/hangup.js'

const stopSignals = new Set(withoutIgnoredHangup([...platform.processes.stopSignals, 'SIGHUP', 'SIGQUIT']))

/** Calls `stop` for each signal that would kill the holder of a lock. Returns a function that ends this. */
export function trapStopSignals(stop: () => void): () => void {
  for (const signal of stopSignals) process.on(signal, stop)
  return () => {
    for (const signal of stopSignals) process.off(signal, stop)
  }
}
