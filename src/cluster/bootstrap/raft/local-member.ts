import type { Clock, Timer } from '../../../lib/async/clock.js'
import type { EtcdAdmin, EtcdMember, EtcdStatus } from '../../../store/index.js'
import type { AgentInfo, RaftServer } from '../../types.js'
import { peerAddress, raftAddress } from '../../addresses.js'

export interface LocalEtcdMemberOptions {
  readonly admin: EtcdAdmin
  readonly clock: Clock
  /** Returns a server's name and latest address by node ID. */
  readonly knownServer: (id: string) => AgentInfo | undefined
  /** Called after each poll. */
  readonly onPoll: () => void
}

/** Poll intervals in milliseconds, during changes and otherwise. Fast polling continues for `settle` after a change. */
const pollIntervals = { changing: 250, stable: 1000, settle: 3000 }
/** The member list is read every this many polls even if nothing appears to have changed. */
const readMembersEvery = 4

/**
 * Caches the Raft state as the local etcd sees it. Polls every second, or every 250 ms during changes. An etcd member's
 * `name` is its server's node ID, or '' for a learner whose etcd has never started.
 */
export class LocalEtcdMember {
  readonly #options: LocalEtcdMemberOptions
  #timer: Timer | undefined
  #running = false
  #polling: Promise<void> | undefined
  #status: EtcdStatus | undefined
  #members: readonly EtcdMember[] = []
  #leader = { address: '', isSelf: false }
  #polls = 0
  #changedAt = 0
  #leaderSeenAt: number | undefined
  #leadingSince: number | undefined

  constructor(options: LocalEtcdMemberOptions) {
    this.#options = options
  }

  /** The latest etcd status, or undefined while etcd does not respond. */
  get status(): EtcdStatus | undefined {
    return this.#status
  }
  get members(): readonly EtcdMember[] {
    return this.#members
  }
  /** The leader's Raft address, or '' if there is no leader, and whether the leader is this server. */
  get leader(): { readonly address: string; readonly isSelf: boolean } {
    return this.#leader
  }
  /** When this server became leader, in monotonic milliseconds. Undefined if it is not the leader. */
  get leadingSince(): number | undefined {
    return this.#leadingSince
  }

  /** The leader's node ID, or '' if there is no leader or it has no name yet. */
  get leaderNodeId(): string {
    const { leader } = this.#status ?? { leader: '' }
    return leader === '' ? '' : (this.#members.find(({ id }) => id === leader)?.name ?? '')
  }

  /** Milliseconds since a leader was last seen, or -1 if never. */
  get lastContact(): number {
    if (this.#leader.address !== '') return 0
    return this.#leaderSeenAt === undefined ? -1 : this.#options.clock.monotonic() - this.#leaderSeenAt
  }

  /** Raft addresses of the voters. */
  peers(): readonly string[] {
    return this.#members.filter(({ learner }) => !learner).map(member => this.#address(member))
  }

  /** Returns the member that {@link raftServers} lists with this address. */
  memberAt(address: string): EtcdMember | undefined {
    return this.#members.find(member => this.#address(member) === address)
  }

  /** Returns the voters and learners, sorted by name. */
  raftServers(): readonly RaftServer[] {
    return this.#members
      .map(member => ({
        id: member.name,
        node: this.#options.knownServer(member.name)?.name ?? member.name,
        address: this.#address(member),
        leader: member.id === this.#status?.leader,
        voter: !member.learner,
      }))
      .sort((one, other) => (one.node < other.node ? -1 : one.node > other.node ? 1 : 0))
  }

  start(): void {
    if (this.#running) return
    this.#running = true
    this.expectChange()
  }

  stop(): void {
    this.#running = false
    this.#timer?.cancel()
    this.#status = undefined
    this.#members = []
    this.#leader = { address: '', isSelf: false }
    this.#leadingSince = undefined
  }

  /** Polls more often for a while because a change is expected. */
  expectChange(): void {
    this.#changedAt = this.#options.clock.monotonic()
    this.#timer?.cancel()
    if (this.#running && this.#polling === undefined)
      this.#timer = this.#options.clock.after(0, () => {
        void this.poll()
      })
  }

  /** Polls immediately, or shares the poll in flight. Never rejects. */
  poll(): Promise<void> {
    this.#polling ??= this.#fetchState().finally(() => {
      this.#polling = undefined
      this.#schedule()
    })
    return this.#polling
  }

  /** Like {@link poll}, but also reads the members, and does not reuse a poll that is already in flight. */
  async refresh(): Promise<void> {
    await this.#polling
    this.#polls = 0
    await this.poll()
  }

  async #fetchState(): Promise<void> {
    const { admin, clock } = this.#options
    const before = {
      leader: this.#status?.leader,
      count: this.#members.length,
      learners: this.#members.some(({ learner }) => learner),
    }
    try {
      const status = await admin.status()
      const readMembers =
        status.leader !== before.leader
        // The leader promotes learners, which another server may have added.
        || status.leader === status.member
        || before.count === 0
        || before.learners
        || this.#isChanging()
        || this.#polls++ % readMembersEvery === 0
      const members = readMembers ? await admin.members(false) : this.#members
      if (!this.#running) return
      if (
        status.leader !== before.leader
        || status.leader === ''
        || members.length !== before.count
        || members.some(({ learner }) => learner)
      )
        this.#changedAt = clock.monotonic()
      this.#update(status, members)
    } catch {
      // The etcd process logs its own failures. Here it only means that no status is available.
      if (!this.#running) return
      this.#status = undefined
      this.#leader = { address: '', isSelf: false }
      this.#leadingSince = undefined
      this.#changedAt = clock.monotonic()
    }
    this.#options.onPoll()
  }

  #update(status: EtcdStatus, members: readonly EtcdMember[]): void {
    const now = this.#options.clock.monotonic()
    this.#status = status
    this.#members = members
    const leader = members.find(({ id }) => id === status.leader)
    const isSelf = leader?.id === status.member
    this.#leader = { address: leader === undefined ? '' : this.#address(leader), isSelf }
    if (leader !== undefined) this.#leaderSeenAt = now
    this.#leadingSince = isSelf ? (this.#leadingSince ?? now) : undefined
  }

  #schedule(): void {
    if (!this.#running) return
    this.#timer?.cancel()
    this.#timer = this.#options.clock.after(this.#isChanging() ? pollIntervals.changing : pollIntervals.stable, () => {
      void this.poll()
    })
  }

  #isChanging(): boolean {
    return this.#options.clock.monotonic() - this.#changedAt < pollIntervals.settle
  }

  /** Returns the latest Raft address: the one that the server reported, or else the one in etcd. */
  #address(member: EtcdMember): string {
    const known = member.name === '' ? undefined : this.#options.knownServer(member.name)
    return known === undefined ? peerAddress(member.peerUrls[0] ?? '') : raftAddress(known)
  }
}
