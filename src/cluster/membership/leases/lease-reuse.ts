import type { Duration } from '../../../lib/time/duration.js'

/** On average, one in this many heartbeats switches to a changed TTL. */
const heartbeatsPerTtlSwitch = 32

/**
 * Whether a member reuses its lease although the cluster size calls for another TTL. While the TTLs are within a factor
 * of two, leases are replaced gradually. Replacing all at once would make each doubling of the cluster as expensive as
 * joining all its members.
 * @param random a value in [0, 1)
 */
export const shouldReuseLease = (ttl: Duration, targetTtl: Duration, random: number): boolean =>
  ttl === targetTtl || (ttl <= 2 * targetTtl && targetTtl <= 2 * ttl && random >= 1 / heartbeatsPerTtlSwitch)
