import type { Clock } from '../../lib/async/clock.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { byName, countMembers } from '../member-entries.js'
import {
  memberMethods,
  type HeartbeatResponse,
  type MemberListRequest,
  type MemberListResponse,
} from '../membership/membership-messages.js'
import type { CachedMembers, Member, MemberCounts } from '../types.js'
import type { ServerPool } from './server-pool.js'

/**
 * Up to `max` members, every agent replicates the whole list. An agent that has switched to a sample switches back only
 * when the datacenter has shrunk to `resume`, so that it does not alternate between the two.
 */
export const followedSize = { max: 512, resume: 448 }
/** How long an agent of a larger datacenter follows the list after it was last needed, in ms. */
export const followMs = 600_000
/** How long a request waits for the whole list, in ms. */
const maxWaitMs = 5000
/** The members of a sample, the share of them that a refresh replaces, and the ms between refreshes. */
const sampling = { size: 24, replaced: 0.1, intervalMs: 300_000 }

interface MemberListDeps {
  readonly pool: Pick<ServerPool, 'call' | 'isDown'>
  readonly clock: Clock
  readonly random: () => number
  readonly self: () => Member
  /** Called with the other members after each fetch that may have changed them. */
  readonly onChange?: (others: readonly Member[]) => void
}

/**
 * Caches the member list, and fetches its changes when a heartbeat reports some. In a large datacenter, most agents
 * need only a few members to measure round trips and to ask for servers, so they hold a sample: themselves, the servers
 * and some live client agents. Contains only this agent until the first fetch.
 */
export class MemberListCache implements CachedMembers {
  readonly #deps: MemberListDeps
  #members: readonly Member[] | undefined
  /** The revision of `#members`, if they are all members. */
  #revision: number | undefined
  /** When `#members` were fetched, if they are a sample. */
  #sampledAt: number | undefined
  #latest: Pick<HeartbeatResponse, 'membersRevision' | 'memberCounts'> | undefined
  #neededAt = -Infinity
  #update: Promise<void> | undefined

  constructor(deps: MemberListDeps) {
    this.#deps = deps
  }

  get members(): readonly Member[] {
    return this.#members ?? [this.#deps.self()]
  }

  get isSample(): boolean {
    return this.#sampledAt !== undefined || (this.#revision === undefined && this.#isLarge())
  }

  get counts(): MemberCounts {
    return (this.#revision === undefined ? this.#latest?.memberCounts : undefined) ?? countMembers(this.members)
  }

  onHeartbeat(response: HeartbeatResponse): void {
    this.#latest = { membersRevision: response.membersRevision, memberCounts: response.memberCounts }
    const isCurrent = this.#needsAll()
      ? this.#revision === response.membersRevision
      : this.#deps.clock.monotonic() - (this.#sampledAt ?? -Infinity) < sampling.intervalMs
    if (!isCurrent) void this.refresh()
  }

  async follow(): Promise<void> {
    const { clock, pool } = this.#deps
    this.#neededAt = clock.monotonic()
    if (!this.isSample || pool.isDown) return
    // A fetch that is already in flight may return only a sample. In that case, fetch again.
    const fetched = Promise.resolve(this.#update).then(() => (this.isSample ? this.refresh() : undefined))
    await waitAtMost(clock, maxWaitMs, fetched)
  }

  /** Returns at least the members with these IDs, unless no server responds. */
  async find(ids: readonly string[]): Promise<readonly Member[]> {
    if (!this.isSample) return this.members
    return (await this.#request({ ids }, false).catch(() => this)).members
  }

  /** Concurrent callers share one fetch. */
  refresh(): Promise<void> {
    return (this.#update ??= this.#fetch()
      // The next heartbeat triggers another fetch, and heartbeats report that no server can be reached.
      .catch(() => undefined)
      .finally(() => (this.#update = undefined)))
  }

  /** Makes the next heartbeat fetch the members from scratch, since revisions of two clusters cannot be compared. */
  reset(): void {
    this.#revision = this.#sampledAt = undefined
  }

  #isLarge(): boolean {
    const members = this.#latest?.memberCounts.members ?? 0
    return members > (this.#sampledAt === undefined ? followedSize.max : followedSize.resume)
  }

  #needsAll(): boolean {
    return !this.#isLarge() || this.#deps.clock.monotonic() - this.#neededAt < followMs
  }

  async #fetch(): Promise<void> {
    const since = this.#revision
    const { revision, members, names, isPartial } = await this.#request(
      this.#needsAll() ? { since } : { ids: this.#retainedIds(), sample: sampling.size },
      true,
    )
    const replaced = new Set(names)
    const retained = (names === undefined ? [] : this.members).filter(({ name }) => !replaced.has(name.toLowerCase()))
    if (names?.length !== 0) this.#members = [...retained, ...members].sort(byName)
    this.#revision = isPartial === true ? undefined : revision
    this.#sampledAt = isPartial === true ? this.#deps.clock.monotonic() : undefined
    const { id: ownId } = this.#deps.self()
    if (names?.length !== 0) this.#deps.onChange?.(this.members.filter(({ id }) => id !== ownId))
  }

  /** Most of a sample stays, because a coordinate needs repeated measurements of the same members. */
  #retainedIds(): readonly string[] {
    const { self, random } = this.#deps
    const previous = this.#sampledAt === undefined ? [] : this.members.slice(0, sampling.size)
    const retained = previous.filter(({ status }) => status === 'alive' && random() >= sampling.replaced)
    return [self().id, ...retained.map(({ id }) => id)]
  }

  async #request(request: MemberListRequest, mayDefer: boolean): Promise<MemberListResponse> {
    const { pool, self } = this.#deps
    // The server authorizes the request by its `node`.
    const named = { node: self().name, ...request }
    return memberMethods.list.callServer(pool, named, { mayRetry: true, mayDefer })
  }
}
