import { monitorEventLoopDelay, performance } from 'node:perf_hooks'
import type { Metrics } from './types.js'

/**
 * Registers process gauges, under Consul's names where there is an equivalent. Lag and utilization cover the time since
 * they were last read. Returns a function that stops measuring.
 */
export function runtimeGauges(metrics: Metrics): () => void {
  // Each sample wakes the process. Twenty per second catch any stall that a client would notice.
  const delay = monitorEventLoopDelay({ resolution: 50 })
  delay.enable()
  let before = performance.eventLoopUtilization()
  metrics.gauge('runtime.alloc_bytes', 'Bytes of the JavaScript heap in use', () => process.memoryUsage().heapUsed)
  metrics.gauge('runtime.sys_bytes', 'Resident memory of the process in bytes', () => process.memoryUsage.rss())
  metrics.gauge('runtime.event_loop_lag_seconds', 'Maximum event loop delay since the last read', () => {
    const lag = Math.max(0, delay.max - 50e6) / 1e9
    delay.reset()
    return lag
  })
  metrics.gauge(
    'runtime.event_loop_utilization',
    'Fraction of time that the event loop was busy since the last read, 0 to 1',
    () => {
      const now = performance.eventLoopUtilization()
      const { utilization } = performance.eventLoopUtilization(now, before)
      before = now
      return utilization
    },
  )
  return () => {
    delay.disable()
  }
}
