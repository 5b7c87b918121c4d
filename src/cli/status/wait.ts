import { commandClock, type Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { errorMessage } from '../../lib/errors.js'
import type { FleetStatus } from '../../model/fleet-status.js'
import { isTransient } from '../api/is-transient.js'
import type { Io } from '../output/io.js'
import { firstObstacle, lastingObstacles } from './lines.js'

/** The pause between requests is at least as long as a request takes, so that jobs cannot saturate a server. */
const minPauseMs = 200
/** How long a request may take. A server waits up to three seconds for the other servers. */
const requestTimeoutMs = 10_000
const progressIntervalMs = 1000
const maxAnnounced = 20

export interface WaitOptions {
  readonly waitMs: number
  /** Whether to print what it waits for, and not only what needs a fix. */
  readonly showsProgress: boolean
  /** Ends the wait with an error. */
  readonly signal?: AbortSignal
  /** Whether a status that is not ok ends the wait too. */
  readonly isFinal?: (status: FleetStatus) => boolean
}

/**
 * Requests the status until it is ok or the time is up, and returns the last one that was read.
 * @throws the last error, if no status was read
 */
export async function waitForStatus(
  request: (signal: AbortSignal) => Promise<FleetStatus>,
  { waitMs, showsProgress, signal, isFinal }: WaitOptions,
  io: Pick<Io, 'err'>,
  clock: Clock = commandClock,
): Promise<FleetStatus> {
  const deadline = clock.monotonic() + waitMs
  let status: FleetStatus | undefined
  let shown = { obstacle: '', at: -Infinity }
  const announced = new Set<string>()
  for (;;) {
    const startedAt = clock.monotonic()
    let obstacle: string
    try {
      status = await withTimeout(signal, requestTimeoutMs, request)
      if (status.State === 'ok' || isFinal?.(status) === true) return status
      obstacle = firstObstacle(status)
    } catch (error) {
      signal?.throwIfAborted()
      if (!isTransient(error) || (status === undefined && clock.monotonic() >= deadline)) throw error
      obstacle = errorMessage(error)
    }
    const now = clock.monotonic()
    if (now >= deadline && status !== undefined) {
      io.err(`Timed out while waiting: ${obstacle}\n`)
      return status
    }
    for (const text of status === undefined ? [] : lastingObstacles(status)) {
      if (announced.has(text) || announced.size === maxAnnounced) continue
      announced.add(text)
      io.err(`Waiting for a fix: ${text}\n`)
    }
    if (showsProgress && obstacle !== shown.obstacle && now - shown.at >= progressIntervalMs) {
      io.err(`Waiting: ${obstacle}\n`)
      shown = { obstacle, at: now }
    }
    await pause(clock, Math.min(Math.max(minPauseMs, now - startedAt), deadline - now), signal)
  }
}
