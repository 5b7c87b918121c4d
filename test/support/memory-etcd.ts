import type { EtcdProcess } from '../../src/store/etcd/supervisor/process.js'
import type { EtcdStart, EtcdState, ReportedVersions, VersionCheck } from '../../src/store/etcd/supervisor/types.js'
import type { Clock } from '../../src/lib/async/clock.js'
import { plaintextSecurity, type PeerSecurity } from '../../src/store/etcd/supervisor/peers/peer-security.js'
import { MusterError } from '../../src/lib/errors.js'
import {
  openMemoryStore,
  revision,
  type EtcdAdmin,
  type EtcdMember,
  type EtcdStatus,
  type Store,
} from '../../src/store/index.js'

/** A member's data directory, which survives restarts. */
export interface MemoryDisk {
  data: { readonly cluster: MemoryCluster; readonly member: string; term: number; index: number } | undefined
  /** Makes the next start fail with damaged data. */
  damaged: boolean
  /** Set if the data has committed entries that its cluster lacks. */
  hasDiverged?: boolean
  divergedCopies?: readonly string[]
  /** The version of the installed etcd; 3.4.30 by default. */
  version?: string
  /** The cluster's minor version when this member last stopped. */
  agreedVersion?: string | undefined
}

/** The committed Raft state and the store of one cluster. */
export interface MemoryCluster {
  readonly id: string
  members: readonly EtcdMember[]
  leader: string
  term: number
  index: number
  /** The minor version that the members have agreed on. */
  agreedVersion?: string
  readonly store: Store
}

/** The simulated startup time, in ms. */
const startTime = 20

/**
 * Simulates etcd's membership in memory, in place of real processes. A cluster elects a leader when a majority of its
 * voters can reach each other, and commits membership changes through it.
 */
export class MemoryRaft {
  readonly clusters: MemoryCluster[] = []
  readonly #running = new Map<string, MemoryEtcd>()
  readonly #connects: (one: string, other: string) => boolean
  /** The hosts whose Raft port accepts no connections. */
  readonly closedPorts = new Set<string>()
  #ids = 0

  /** `connects`: whether packets pass between two hosts. */
  constructor(
    readonly clock: Clock,
    connects: (one: string, other: string) => boolean,
  ) {
    this.#connects = connects
  }

  newId(): string {
    return `e${String(++this.#ids).padStart(3, '0')}`
  }

  bootstrap(name: string, peerUrl: string): { readonly cluster: MemoryCluster; readonly member: string } {
    const member = this.newId()
    const cluster: MemoryCluster = {
      id: `c${this.newId()}`,
      members: [{ id: member, name, peerUrls: [peerUrl], learner: false }],
      leader: '',
      term: 1,
      index: 1,
      store: openMemoryStore({ clock: this.clock }),
    }
    this.clusters.push(cluster)
    return { cluster, member }
  }

  /** Names the member that was added for this peer URL, and returns it. */
  join(name: string, peerUrl: string): { readonly cluster: MemoryCluster; readonly member: string } | undefined {
    for (const cluster of this.clusters) {
      const slot = cluster.members.find(one => one.name === '' && one.peerUrls.includes(peerUrl))
      if (slot === undefined) continue
      this.commitMembers(
        cluster,
        cluster.members.map(one => (one === slot ? { ...one, name } : one)),
      )
      return { cluster, member: slot.id }
    }
    return undefined
  }

  markRunning(member: string, etcd: MemoryEtcd): void {
    this.#running.set(member, etcd)
  }
  markStopped(member: string): void {
    this.#running.delete(member)
  }

  runningAt(peerUrl: string): MemoryEtcd | undefined {
    return [...this.#running.values()].find(etcd => etcd.peerUrl === peerUrl)
  }

  /** Like etcd, it changes only while all members run. */
  agreedVersion(cluster: MemoryCluster): string | undefined {
    const [lowest = ''] = cluster.members.map(({ id }) => this.#running.get(id)?.version ?? '').sort()
    if (lowest !== '') cluster.agreedVersion = lowest.slice(0, 3)
    return cluster.agreedVersion
  }

  /** Returns the leader as one member sees it, or '' if there is none. */
  leader(cluster: MemoryCluster, member: string): string {
    const voters = cluster.members.filter(({ learner }) => !learner)
    const majority = Math.floor(voters.length / 2) + 1
    const leads = (id: string): boolean =>
      voters.filter(voter => this.#canReach(cluster, id, voter.id)).length >= majority
    if (!voters.some(({ id }) => id === cluster.leader) || !leads(cluster.leader)) {
      const next = voters.map(({ id }) => id).find(leads) ?? ''
      if (next !== '') cluster.term++
      cluster.leader = next
    }
    return cluster.leader !== '' && this.#canReach(cluster, member, cluster.leader) ? cluster.leader : ''
  }

  /** Whether this member can reach another running one, from which it would learn of membership changes. */
  hasReachablePeer(cluster: MemoryCluster, member: string): boolean {
    const self = this.#running.get(member)
    return cluster.members.some(({ id }) => {
      const other = this.#running.get(id)
      return id !== member && other !== undefined && self !== undefined && this.#connects(self.host, other.host)
    })
  }

  commitMembers(cluster: MemoryCluster, members: readonly EtcdMember[]): void {
    const removedMembers = cluster.members.filter(({ id }) => !members.some(one => one.id === id))
    cluster.members = members
    cluster.index++
    for (const { id } of removedMembers) this.#running.get(id)?.markRemoved()
  }

  /** Whether both members run, are connected, and have each other's current address. */
  #canReach(cluster: MemoryCluster, one: string, other: string): boolean {
    const a = this.#running.get(one)
    const b = this.#running.get(other)
    if (a === undefined || b === undefined) return false
    return a === b || (this.#connects(a.host, b.host) && a.hasAddressOf(cluster, b) && b.hasAddressOf(cluster, a))
  }
}

/** The simulated etcd of one server, for the lifetime of its agent. */
export class MemoryEtcd implements EtcdProcess {
  readonly endpoint: string
  readonly peerUrl: string
  readonly version: string
  readonly admin: EtcdAdmin
  /** The mode of each start, in order. */
  readonly starts: EtcdStart['how'][] = []
  /** The revision of the last bootstrap. */
  firstRevision: number | undefined
  state: EtcdState = 'stopped'
  isDamaged = false
  readonly lastFailure = undefined
  security: EtcdProcess['security'] = { current: plaintextSecurity, target: plaintextSecurity }
  /** The node IDs of the members that this etcd lists without a name. */
  readonly hiddenNames = new Set<string>()
  readonly #listeners: ((state: EtcdState) => void)[] = []
  readonly #relocated = new Map<string, string>()
  #checkVersion: VersionCheck = () => Promise.resolve()

  constructor(
    readonly raft: MemoryRaft,
    readonly disk: MemoryDisk,
    readonly name: string,
    readonly host: string,
  ) {
    this.endpoint = `memory://${host}`
    this.peerUrl = `http://${host}:8300`
    this.version = disk.version ?? '3.4.30'
    this.admin = this.#admin()
  }

  get lastMembers(): readonly EtcdMember[] {
    return this.disk.data?.cluster.members ?? []
  }

  get pendingVersion(): string | undefined {
    return this.state === 'running' ? undefined : this.version
  }

  get hasData(): boolean {
    return this.disk.data !== undefined
  }

  async start(start: EtcdStart): Promise<void> {
    this.starts.push(start.how)
    if (start.how === 'bootstrap') this.firstRevision = start.revision
    this.#setState('starting')
    await new Promise<void>(resolve => {
      this.raft.clock.after(startTime, resolve)
    })
    if (this.state !== 'starting') throw new MusterError('ETCD_FAILED', 'etcd was stopped while it was starting')
    try {
      await this.#checkVersion(start, this.version)
      const { member } = this.#open(start)
      this.raft.markRunning(member, this)
      if (start.how === 'restart') this.#throwIfRemoved()
    } catch (error) {
      this.#setState(error instanceof MusterError && error.code === 'ETCD_REMOVED' ? 'removed' : 'failed')
      throw error
    }
    this.#setState('running')
  }

  programVersion(): Promise<string> {
    return Promise.resolve(this.version)
  }

  clusterVersion(): Promise<string | undefined> {
    return Promise.resolve(this.disk.data && this.raft.agreedVersion(this.disk.data.cluster))
  }

  storedClusterVersion(): Promise<string | undefined> {
    return Promise.resolve(this.disk.data && this.disk.agreedVersion)
  }

  async peerVersions(peerUrl: string): Promise<ReportedVersions | undefined> {
    const peer = this.raft.runningAt(peerUrl)
    return peer && { version: peer.version, agreed: await peer.clusterVersion() }
  }

  setVersionCheck(check: VersionCheck): void {
    this.#checkVersion = check
  }

  onState(run: (state: EtcdState) => void): void {
    this.#listeners.push(run)
  }

  async stop(): Promise<void> {
    await Promise.resolve()
    this.kill()
  }

  /** Stops immediately, like kill -9. */
  kill(): void {
    if (this.disk.data !== undefined) {
      this.#catchUp()
      if (this.state === 'running') this.disk.agreedVersion = this.raft.agreedVersion(this.disk.data.cluster)
      this.raft.markStopped(this.disk.data.member)
    }
    this.#setState('stopped')
  }

  setPeerAddress(name: string, address: string): void {
    this.#relocated.set(name, `http://${address}`)
  }

  changePeerSecurity(next: PeerSecurity): Promise<void> {
    this.security = { ...this.security, current: next }
    return Promise.resolve()
  }

  setWritePauser(): void {
    // The simulation never restarts itself, so it never pauses writes.
  }

  isPeerReachable(): Promise<boolean> {
    return Promise.resolve(false)
  }

  connectError(address: string): Promise<string | undefined> {
    return Promise.resolve(this.raft.closedPorts.has(address.split(':')[0] ?? '') ? 'no connection' : undefined)
  }

  committedEntry(index = this.disk.data?.index ?? 0): Promise<{ readonly index: number; readonly digest: string }> {
    return Promise.resolve({ index, digest: this.disk.hasDiverged === true ? this.name : 'shared' })
  }

  get divergedCopies(): readonly string[] {
    return this.disk.divergedCopies ?? []
  }

  lastEntry(): Promise<{ readonly term: number; readonly index: number } | undefined> {
    return Promise.resolve(this.disk.data)
  }

  discardData({ hasDiverged = false } = {}): void {
    if (this.state === 'running' || this.state === 'starting') throw new Error('it runs')
    this.disk.data = undefined
    if (hasDiverged) this.disk.divergedCopies = [...this.divergedCopies, 'diverged']
    this.disk.hasDiverged = false
    this.disk.damaged = false
    this.isDamaged = false
  }

  markRemoved(): void {
    if (this.disk.data !== undefined) this.raft.markStopped(this.disk.data.member)
    this.#setState('removed')
  }

  /** Whether it has the current address of another member. */
  hasAddressOf({ members }: MemoryCluster, { name, peerUrl }: MemoryEtcd): boolean {
    const listed = members.find(one => one.name === name)
    return listed?.peerUrls.includes(peerUrl) === true || this.#relocated.get(name) === peerUrl
  }

  #open(start: EtcdStart): { readonly member: string } {
    if (start.how === 'bootstrap' || start.how === 'join') {
      const membership =
        start.how === 'bootstrap'
          ? this.raft.bootstrap(this.name, this.peerUrl)
          : this.raft.join(this.name, this.peerUrl)
      if (membership === undefined) throw new MusterError('ETCD_FAILED', 'there is no place for it')
      this.disk.data = { ...membership, term: membership.cluster.term, index: membership.cluster.index }
      return membership
    }
    const { data } = this.disk
    if (data === undefined || this.disk.damaged) {
      this.isDamaged = true
      throw new MusterError('ETCD_FAILED', 'its data cannot be read')
    }
    if (start.how === 'force-new-cluster') {
      const { cluster, member } = data
      this.raft.commitMembers(cluster, [{ id: member, name: this.name, peerUrls: [this.peerUrl], learner: false }])
    }
    return data
  }

  /** Detects a removal that was committed while this member was down. */
  #throwIfRemoved(): void {
    const { data } = this.disk
    if (data === undefined || data.cluster.members.some(({ id }) => id === data.member)) return
    if (!this.raft.hasReachablePeer(data.cluster, data.member)) return
    this.raft.markStopped(data.member)
    throw new MusterError('ETCD_REMOVED', 'the cluster has removed this member')
  }

  /** Brings the member's log up to date if it can reach the leader. */
  #catchUp(): void {
    const { data } = this.disk
    if (data === undefined || this.state !== 'running') return
    if (this.raft.leader(data.cluster, data.member) === '') return
    data.term = data.cluster.term
    data.index = data.cluster.index
  }

  #setState(state: EtcdState): void {
    if (this.state === state) return
    this.state = state
    for (const run of this.#listeners) run(state)
  }

  /** Returns the member's state for a call. Throws if it is not running, or if `quorum` is set and it has no leader. */
  #requireRunning(quorum: boolean): NonNullable<MemoryDisk['data']> & { readonly leader: string } {
    const { data } = this.disk
    if (data === undefined || this.state !== 'running')
      throw new MusterError('STORE_UNREACHABLE', `cannot reach etcd at ${this.endpoint}`)
    const leader = this.raft.leader(data.cluster, data.member)
    if (quorum && leader === '') throw new MusterError('STORE_NO_LEADER', 'No cluster leader')
    return { ...data, leader }
  }

  #admin(): EtcdAdmin {
    const change = async (run: (members: readonly EtcdMember[]) => readonly EtcdMember[]): Promise<MemoryCluster> => {
      await Promise.resolve()
      const { cluster } = this.#requireRunning(true)
      this.raft.commitMembers(cluster, run(cluster.members))
      return cluster
    }
    const known = (members: readonly EtcdMember[], id: string): EtcdMember => {
      const member = members.find(one => one.id === id)
      if (member === undefined) throw new MusterError('STORE_REFUSED', 'etcdserver: member not found')
      return member
    }
    const unused = (): Promise<void> => Promise.resolve()
    return {
      status: async () => {
        await Promise.resolve()
        return this.#status()
      },
      members: async linearizable => {
        await Promise.resolve()
        const { members } = this.#requireRunning(linearizable).cluster
        return members.map(one => (this.hiddenNames.has(one.name) ? { ...one, name: '' } : one))
      },
      addLearner: async peerUrls => {
        const member: EtcdMember = { id: this.raft.newId(), name: '', peerUrls, learner: true }
        const { members } = await change(before => {
          if (before.some(({ learner }) => learner))
            throw new MusterError('STORE_REFUSED', 'etcdserver: too many learner members in cluster')
          return [...before, member]
        })
        return { member, members }
      },
      promote: async id => {
        await change(members => {
          const promoted = known(members, id)
          if (promoted.name === '') throw new MusterError('STORE_REFUSED', 'etcdserver: not in sync with leader')
          return members.map(one => (one === promoted ? { ...one, learner: false } : one))
        })
      },
      remove: async id => {
        await change(members => {
          const removed = known(members, id)
          return members.filter(one => one !== removed)
        })
      },
      update: async (id, peerUrls) => {
        await change(members => {
          const moved = known(members, id)
          return members.map(one => (one === moved ? { ...one, peerUrls } : one))
        })
      },
      moveLeader: async to => {
        await Promise.resolve()
        const { cluster } = this.#requireRunning(true)
        cluster.leader = known(cluster.members, to).id
        cluster.term++
      },
      clearNoSpaceAlarm: unused,
      compact: unused,
      defragment: unused,
      close: () => undefined,
    }
  }

  #status(): EtcdStatus {
    const { cluster, member, leader } = this.#requireRunning(false)
    this.#catchUp()
    const { term, index } = this.disk.data ?? cluster
    const self = cluster.members.find(({ id }) => id === member)
    // Like the real supervisor, a member that can reach the leader updates its own peer URL.
    if (leader !== '' && self !== undefined && !self.peerUrls.includes(this.peerUrl))
      this.raft.commitMembers(
        cluster,
        cluster.members.map(one => (one === self ? { ...one, peerUrls: [this.peerUrl] } : one)),
      )
    return {
      member,
      cluster: cluster.id,
      leader,
      learner: self?.learner ?? false,
      term,
      raftIndex: index,
      appliedIndex: index,
      revision: revision(index),
      version: this.version,
      size: 0,
      inUse: 0,
      alarms: [],
    }
  }
}
