import { seconds } from '../../lib/time/duration.js'

/** Consul's default for the `LockDelay` of a session: the time in which the holder of a lost lock must stop. */
export const defaultLockDelay = seconds(15)
