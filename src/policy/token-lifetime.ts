import { minutes } from '../lib/time/duration.js'

/** Minimum TTL of an expiring token, as in Consul. */
export const minTokenLifetime = minutes(1)
