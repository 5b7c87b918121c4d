import type { Clock, Timer } from '../../lib/async/clock.js'
import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { EtcdHash } from '../../store/index.js'
import {
  afterRound,
  differsFromMajority,
  initialComparison,
  nextRoundDelay,
  type HashDifference,
  type HashRound,
  type Voter,
  type VoterHash,
} from './compare-hashes.js'

export interface HashMonitorDeps {
  /** Returns the latest revision and the voters. Rejects unless this server has a quorum. */
  readonly prepare: () => Promise<{ readonly revision: number; readonly voters: readonly Voter[] }>
  /** Resolves to undefined if the server's release cannot hash its data. */
  readonly hashOf: (voter: Voter, revision: number) => Promise<EtcdHash | undefined>
  /** Called after each round, for each voter whose data could be compared with that of a majority. */
  readonly onCompared: (voter: Voter, differs: boolean) => void
  /** Called with the ID of each server that was in the minority, and whose data no longer differs. */
  readonly onRepaired: (id: string) => void
  readonly clock: Clock
  readonly log: Logger
}

/** Lets a server that has just started learn the addresses of the others. */
const startDelayMs = 1000

/**
 * Compares the etcd data of the voters. etcd's own checks are not used, because their alarm stops all members, and does
 * not name the damaged one.
 */
export class HashMonitor {
  readonly #deps: HashMonitorDeps
  #state = initialComparison
  /** Identifies the round that may change the state and schedule the next round. */
  #roundId = 0
  #timer: Timer | undefined
  #isClosed = false

  constructor(deps: HashMonitorDeps) {
    this.#deps = deps
  }

  get difference(): HashDifference | undefined {
    return this.#state.difference
  }

  /** Call it after each start of the local etcd. A round in progress is abandoned. */
  compareSoon(): void {
    this.#state = { ...this.#state, incompleteRounds: 0 }
    this.#schedule(startDelayMs)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #schedule(ms: number): void {
    if (this.#isClosed) return
    const roundId = ++this.#roundId
    this.#timer?.cancel()
    this.#timer = this.#deps.clock.after(ms, () => {
      void this.#compare(roundId)
    })
  }

  async #compare(roundId: number): Promise<void> {
    const { log } = this.#deps
    const result = await this.#collect().catch((error: unknown) => {
      log.debug("cannot compare the servers' etcd data yet", { reason: errorMessage(error) })
      return undefined
    })
    if (this.#isClosed || roundId !== this.#roundId) return
    const earlier = this.difference
    const before = suspectNames(earlier)
    this.#state = afterRound(this.#state, result?.round)
    const suspects = suspectNames(this.difference)
    if (suspects === '' && before !== '') log.info("the servers' etcd data no longer differs")
    else if (suspects !== before)
      log.error("the servers' etcd data differs", { suspects, remedy: '"muster doctor" prints the steps' })
    this.#schedule(nextRoundDelay(this.#state, result?.hashMs ?? 0))
    if (result !== undefined) this.#report(result.round)
    if (earlier === undefined || earlier.majority.length === 0) return
    for (const { id } of earlier.suspects)
      if (this.difference?.suspects.some(suspect => suspect.id === id) !== true) this.#deps.onRepaired(id)
  }

  #report(round: HashRound): void {
    for (const voter of round.voters) {
      const differs = differsFromMajority(round, voter.id)
      if (differs !== undefined) this.#deps.onCompared(voter, differs)
    }
  }

  async #collect(): Promise<{ readonly round: HashRound; readonly hashMs: number }> {
    const { prepare, hashOf, clock, log } = this.#deps
    const { revision, voters } = await prepare()
    if (voters.length === 1) return { round: { voters, hashes: [] }, hashMs: 0 }
    const startedAt = clock.monotonic()
    let hashMs = 0
    const request = async (voter: Voter): Promise<VoterHash | undefined> => {
      try {
        const hash = await hashOf(voter, revision)
        if (hash === undefined) return undefined
        hashMs = clock.monotonic() - startedAt
        return { voter, ...hash }
      } catch (error) {
        log.debug("cannot get the hash of a server's etcd data", { server: voter.node, reason: errorMessage(error) })
        return undefined
      }
    }
    // All at once, so that a compaction rarely comes between two hashes.
    const hashes = (await Promise.all(voters.map(request))).filter(hash => hash !== undefined)
    log.debug("compared the servers' etcd data", { revision, voters: voters.length, hashes: hashes.length })
    return { round: { voters, hashes }, hashMs }
  }
}

const suspectNames = (difference: HashDifference | undefined): string =>
  difference?.suspects.map(({ node }) => node).join(', ') ?? ''
