import { AgentError } from './agent-error.js'
import type { HealthProbe, HealthReport } from './health.js'
import { pause } from './pause.js'
import type { Retries, Warn } from './retries.js'
import { isDisconnected } from './worker.js'

export interface HeartbeatLoop {
  readonly probe: HealthProbe
  readonly intervalMs: number
  /** Gets undefined if `health` hangs. Resolves with the TTL in seconds, if that is known. */
  readonly send: (report: HealthReport | undefined) => Promise<number | undefined>
  readonly retries: Retries
  readonly warn: Warn
  readonly stopped: AbortSignal
}

/**
 * Sends heartbeats until the signal aborts, or this worker is disconnected. The time that `health` takes is part of the
 * interval. It also retries after a denial, because an operator can grant the permission.
 */
export async function sendHeartbeats({
  probe,
  intervalMs,
  send,
  retries,
  warn,
  stopped,
}: HeartbeatLoop): Promise<void> {
  let hasWarned = false
  while (!stopped.aborted && !isDisconnected()) {
    const startedAt = performance.now()
    const report = await probe.run(stopped)
    const gapMs = Math.max(intervalMs, performance.now() - startedAt)
    let nextAt = startedAt + intervalMs
    try {
      const ttl = (await send(report)) ?? Infinity
      retries.succeeded()
      if (report !== undefined && gapMs >= ttl * 1000 && !hasWarned) {
        hasWarned = true
        const remedy = gapMs > intervalMs ? 'make "health" faster' : 'shorten "interval"'
        const apart = `the heartbeats of ${probe.checkId} are ${(gapMs / 1000).toFixed(1)} s apart`
        warn(new AgentError(`${apart}, so its TTL of ${ttl} s expires in between; ${remedy}, or raise the "ttl"`))
      }
    } catch (error) {
      if (stopped.aborted as boolean) return
      if (!(error instanceof AgentError)) throw error
      nextAt = performance.now() + Math.min(intervalMs, retries.failed(error))
    }
    await pause(Math.max(1, nextAt - performance.now()), stopped)
  }
}
