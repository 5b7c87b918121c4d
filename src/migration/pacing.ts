/** The pause after a round, in milliseconds. The changes of that time form one batch. */
export const pauseAfter = (roundMs: number): number => Math.min(1000, Math.max(250, roundMs))

/** The delay after a round that has failed, in milliseconds. */
export const retryDelays = { min: 1000, max: 5000 }

/** A longer lag is a problem, in milliseconds. A machine that moves has both agents, or neither, for a few seconds. */
export const toleratedLagMs = 15_000

/**
 * Returns the earliest time of the change that has just ended a wait. If the wait was short, the change may have
 * happened at any time since the previous read. All times are monotonic milliseconds.
 */
export const earliestChange = (readAt: number, waitingSince: number, now: number): number =>
  now - waitingSince < 1000 ? readAt : now
