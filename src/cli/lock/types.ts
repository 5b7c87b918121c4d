/** A mutex or semaphore in the KV store, in the format that Consul's tools use. */
export interface DistributedLock {
  /** The key whose session holds the lock. */
  readonly key: string
  /**
   * Waits for the lock. Returns false if `signal` is aborted first.
   * @throws MusterError LOCK_FOREIGN if the key is used for something else
   */
  acquire(signal: AbortSignal): Promise<boolean>
  /** Checks whether the lock is still held. With the index of the last response, blocks until a change first. */
  isHeld(index: string, signal: AbortSignal): Promise<{ readonly held: boolean; readonly index: string }>
  release(): Promise<void>
  /** Deletes the key unless a session holds it, in which case it returns false. */
  cleanup(): Promise<boolean>
}

export const lockKey = (prefix: string): string => (prefix === '' ? '.lock' : `${prefix}/.lock`)

export const blockingWait = '15s'

/**
 * Request timeout in milliseconds, excluding any blocking wait. It exceeds the 7 s that servers take to report a
 * missing leader. Without it, a hung agent would keep the holder from noticing that its session expired.
 */
export const responseTimeout = 10_000

/** Returns a signal that aborts after the request timeout. */
export const responseDeadline = (): AbortSignal => AbortSignal.timeout(responseTimeout)

/** Delay before retrying a lock that is free but cannot be acquired because of the lock delay. */
export const lockRetryMs = 1000

/** How long the servers keep others from acquiring a key whose session has ended. It is Consul's default. */
export const lockDelayMs = 15_000

/** The time between SIGTERM and SIGKILL, as in Consul's CLI. */
export const killGraceMs = 5000
