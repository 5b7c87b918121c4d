import { milliseconds, type Duration } from '../../common/duration.js'

/** How long a member of a small cluster may be silent. */
const minTtlMs = 8000
/** Up to this many members heartbeats cost nothing that counts. */
const plenty = 128

/**
 * How long a member's lease lives without a heartbeat: longer in large clusters, by a step for each doubling, so that
 * the servers' work grows with the logarithm of the members and not with their number.
 */
export const leaseTtl = (members: number): Duration =>
  milliseconds(members <= plenty ? minTtlMs : minTtlMs * (Math.ceil(Math.log2(members / plenty)) + 1))

/** One in so many heartbeats takes another ttl that is due. */
const heartbeatsOfLease = 32

/**
 * Whether a member's lease stays though the number of members asks for another ttl: as long as it is not off by more
 * than half, leases are replaced by and by. Were all of them at once, each doubling of a cluster that grows would cost
 * as much as its members' arrival.
 * @param random in [0, 1)
 */
export const leaseStays = (ttl: Duration, due: Duration, random: number): boolean =>
  ttl === due || (ttl <= 2 * due && due <= 2 * ttl && random >= 1 / heartbeatsOfLease)

/** How often a member speaks up: two heartbeats may get lost. */
export const heartbeatInterval = (ttl: Duration): Duration => milliseconds(ttl / 3)

/** The share of that interval by which a heartbeat comes earlier or later at most. */
export const heartbeatJitter = 0.1
