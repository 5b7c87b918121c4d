/** The initial and maximum delay, in milliseconds. */
export interface RetryDelays {
  readonly min: number
  readonly max: number
}

/** Returns the exponential backoff delay after `failures` failures. */
export const retryDelay = ({ min, max }: RetryDelays, failures: number): number =>
  Math.min(max, min * 2 ** Math.max(0, failures - 1))
