/**
 * The last Raft log entry of the server with node ID `id`. In a `raft/peers.json` recovery after a loss of quorum, the
 * surviving server that is furthest ahead continues as the only member.
 */
export interface RaftPosition {
  readonly id: string
  readonly term: number
  readonly index: number
}

/** Whether `one` is ahead of `other`. The lower ID wins a tie. */
export const isAhead = (one: RaftPosition, other: RaftPosition): boolean =>
  one.term !== other.term
    ? one.term > other.term
    : one.index !== other.index
      ? one.index > other.index
      : one.id < other.id
