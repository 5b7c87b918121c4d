import type { MemberRecord } from '../catalog/members/types.js'

/** The version that both 4b75d01 and 690de368 report, so the two cannot be distinguished. */
const ambiguousVersion = '0.1.0'

/**
 * Whether every server waits for the holder of the read lease. Servers of release 4b75d01 do not: a holder could miss a
 * write that one of them has acknowledged.
 */
export const allRespectReadLease = (servers: readonly MemberRecord[]): boolean =>
  servers.every(({ info, state }) => state === 'left' || info.build !== ambiguousVersion)
