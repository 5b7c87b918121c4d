import { decodeAbsence, isMemberStatus } from '../../catalog/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { memberMethods } from '../membership/types.js'
import { MessageReader } from '../rpc/index.js'
import type { Member } from '../types.js'
import type { ServerPool } from './server-pool.js'

/**
 * Minimum milliseconds between fetches of the list, in proportion to its length: in a large cluster thousands of agents
 * fetch thousands of members. A small cluster's list is fetched at once.
 */
const fetchIntervalMs = { perMember: 10, max: 10_000 }
/** Far above any cluster. */
const maxMembers = 65_536

/**
 * Caches the member list from a server and refetches it when a heartbeat reports a change. Contains only this agent
 * until the first fetch.
 */
export class MemberListCache {
  readonly #pool: ServerPool
  readonly #clock: Clock
  readonly #self: () => Member
  #members: readonly Member[] | undefined
  /** The revision of the cached list; -1 forces a fetch. */
  #revision = -1
  #latestRevision = 0
  #fetchedAt = -Infinity
  #timer: Timer | undefined
  #fetching = false
  #closed = false

  constructor(pool: ServerPool, clock: Clock, self: () => Member) {
    this.#pool = pool
    this.#clock = clock
    this.#self = self
  }

  get members(): readonly Member[] {
    return this.#members ?? [this.#self()]
  }

  /** Records the member list revision from a heartbeat response. */
  setLatestRevision(revision: number): void {
    this.#latestRevision = revision
    this.#scheduleFetch()
  }

  /** Forces a refetch after a change made through this agent. */
  invalidate(): void {
    this.#revision = -1
    this.#scheduleFetch()
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #scheduleFetch(): void {
    if (this.#closed || this.#fetching || this.#timer !== undefined || this.#revision === this.#latestRevision) return
    const wait =
      this.#fetchedAt
      + Math.min(fetchIntervalMs.max, fetchIntervalMs.perMember * this.members.length)
      - this.#clock.monotonic()
    this.#timer = this.#clock.after(Math.max(0, wait), () => {
      this.#timer = undefined
      void this.#fetch()
    })
  }

  async #fetch(): Promise<void> {
    this.#fetching = true
    this.#fetchedAt = this.#clock.monotonic()
    try {
      const response = new MessageReader(
        await this.#pool.call(memberMethods.list, { node: this.#self().name }, { mayRetry: true }),
        'the list of members',
      )
      this.#members = response.list('members', maxMembers, readMember)
      this.#revision = response.number('revision')
    } catch {
      // The next heartbeat triggers another fetch, and heartbeats report that no server can be reached.
      this.#revision = -1
    } finally {
      this.#fetching = false
    }
  }
}

/** @throws MusterError CLUSTER_MESSAGE */
function readMember(value: unknown): Member {
  const reader = new MessageReader(value, 'a member')
  const status = reader.text('status')
  const { tags, absence: encoded } = fieldsOf(value)
  const absence = decodeAbsence(encoded)
  return {
    name: reader.text('name'),
    id: reader.text('id'),
    address: reader.text('address'),
    port: reader.number('port'),
    status: isMemberStatus(status) ? status : 'alive',
    tags: Object.fromEntries(Object.entries(fieldsOf(tags)).map(([name, text]) => [name, String(text)])),
    ...(absence && { absence }),
  }
}
