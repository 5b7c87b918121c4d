import { hours, minutes } from '../common/duration.js'

/** Minimum TTL of an expiring token, as in Consul. */
export const minTokenLife = minutes(1)
/** Maximum TTL of an expiring token, as in Consul. */
export const maxTokenLife = hours(24)
