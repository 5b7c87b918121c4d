/** A surviving server's Raft log position. The server that is furthest ahead continues as the only member. */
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
