// Decides from the hashes of the servers' etcd data whether their copies differ, and when to compare them again.

import { retryDelay } from '../../lib/async/retry-delay.js'
import { grouped } from '../../lib/data/grouped.js'
import type { EtcdHash } from '../../store/index.js'

export interface Voter {
  readonly id: string
  readonly node: string
}

export interface VoterHash extends EtcdHash {
  readonly voter: Voter
}

/** The hashes of one revision. A voter has none if it is down. */
export interface HashRound {
  readonly voters: readonly Voter[]
  readonly hashes: readonly VoterHash[]
}

export interface HashDifference {
  /** The servers in the minority. If there is no majority, all servers that were compared. */
  readonly suspects: readonly Voter[]
  /** The largest group of servers with equal data. Empty if two groups tie. */
  readonly majority: readonly Voter[]
  readonly voterCount: number
}

export interface ComparisonState {
  readonly difference: HashDifference | undefined
  /** Consecutive rounds that could not compare all voters. */
  readonly incompleteRounds: number
}

export const initialComparison: ComparisonState = { difference: undefined, incompleteRounds: 0 }

const regularIntervalMs = 6 * 3_600_000
const incompleteDelaysMs = { min: 2000, max: regularIntervalMs }
/** A listed difference must end soon after its repair. */
const differenceIntervalMs = 10_000
/** Hashing delays writes, so the pause after a round is at least this many times as long as the hashing took. */
const pausePerHashTime = 100

/** @param round undefined if this server could not start one, for example without a quorum */
export function afterRound(state: ComparisonState, round: HashRound | undefined): ComparisonState {
  if (round === undefined) return { ...state, incompleteRounds: state.incompleteRounds + 1 }
  // A compaction reaches the servers at different times.
  const [comparable = []] = largestFirst(round.hashes, ({ compactRevision }) => compactRevision)
  const found = differenceAmong(comparable, round.voters.length)
  const missing = round.voters.filter(({ id }) => !comparable.some(({ voter }) => voter.id === id))
  if (missing.length === 0 || round.voters.length === 1) return { difference: found, incompleteRounds: 0 }

  // A round that lacks some voters must not end or blur what an earlier round has found.
  const isSuspectMissing = state.difference?.suspects.some(suspect => missing.some(({ id }) => id === suspect.id))
  const isConclusive = comparable.length > 1 && isSuspectMissing !== true && found?.majority.length !== 0
  const difference = isConclusive ? found : (state.difference ?? found)
  return { difference, incompleteRounds: state.incompleteRounds + 1 }
}

/** Whether a voter's data differs from that of a majority of all voters. Undefined if the round does not show that. */
export function differsFromMajority({ voters, hashes }: HashRound, id: string): boolean | undefined {
  if (voters.length === 1) return false
  const own = hashes.find(({ voter }) => voter.id === id)
  const comparable = hashes.filter(({ compactRevision }) => compactRevision === own?.compactRevision)
  const [largest = []] = largestFirst(comparable, ({ hash }) => hash)
  return largest.length > voters.length / 2 ? !largest.some(hash => hash === own) : undefined
}

/** @param hashMs how long the slowest server took to return its hash */
export function nextRoundDelay({ difference, incompleteRounds }: ComparisonState, hashMs: number): number {
  const leastMs = hashMs * pausePerHashTime
  if (difference !== undefined) return Math.max(leastMs, differenceIntervalMs)
  if (incompleteRounds > 0) return Math.max(leastMs, retryDelay(incompleteDelaysMs, incompleteRounds))
  return regularIntervalMs
}

function differenceAmong(hashes: readonly VoterHash[], voterCount: number): HashDifference | undefined {
  const [largest = [], second] = largestFirst(hashes, ({ hash }) => hash)
  if (second === undefined) return undefined
  const majority = largest.length > second.length ? largest : []
  return {
    suspects: hashes.filter(hash => !majority.includes(hash)).map(({ voter }) => voter),
    majority: majority.map(({ voter }) => voter),
    voterCount,
  }
}

const largestFirst = (hashes: readonly VoterHash[], keyOf: (hash: VoterHash) => number): readonly VoterHash[][] =>
  [...grouped(hashes, keyOf).values()].sort((a, b) => b.length - a.length)
