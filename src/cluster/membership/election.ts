import { becomeLeader, type CatalogReads } from '../../catalog/index.js'
import { compareText } from '../../lib/text/text-order.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { errorMessage } from '../../lib/errors.js'
import type { LeaseId } from '../../store/index.js'
import { lanAddress, raftAddress } from '../addresses.js'
import { pause } from '../../lib/async/pause.js'
import { shortestTimings } from '../timings.js'
import type { ServerInfo } from '../types.js'
import { PollPacer } from '../../lib/async/poll-pacer.js'
import type { MembershipOptions } from './types.js'
import type { Formation } from '../bootstrap/etcd-formation.js'

/**
 * Elects the server that runs the leader tasks: work that one server does for all, such as marking members as failed
 * and expiring sessions. There is one implementation for each kind of store.
 */
export interface Election {
  readonly isLeader: boolean
  /** Whether the leader can never change. */
  readonly isPermanent: boolean
  /** Returns the cluster address of the server that runs the leader tasks, or '' if there is none. */
  leaderAddress(): string
  /** Returns the Raft address that `/v1/status/leader` reports, or '' if there is no leader. */
  leaderRaftAddress(): string
  start(): void
  close(): Promise<void>
}

/** A single server is always the leader. */
const singleServerElection = (self: () => ServerInfo): Election => ({
  isLeader: true,
  isPermanent: true,
  leaderAddress: () => lanAddress(self()),
  leaderRaftAddress: () => raftAddress(self()),
  start: () => undefined,
  close: () => Promise.resolve(),
})

/**
 * Elects the server whose etcd is the Raft leader. If that agent is killed, its etcd keeps leading, and the live server
 * with the lowest node ID takes over the leader tasks. A server is live while its heartbeats maintain its leased key in
 * the catalog. A server with damaged data never runs the tasks.
 * @param formation manages this server's etcd member and knows the Raft leader
 */
export function raftElection(formation: Formation, catalog: CatalogReads, self: () => ServerInfo): Election {
  const effectiveLeader = (): ServerInfo | undefined => {
    const { address, isSelf: isLeader } = formation.leader
    if (address === '') return undefined
    if (isLeader && !formation.isDamaged(self().id)) return self()
    const raftLeader = formation.servers().find(server => raftAddress(server) === address)
    const isAlive = ({ id }: { readonly id: string }): boolean =>
      catalog.livenessMarkers.get(id) !== undefined && !formation.isDamaged(id)
    if (!catalog.loaded || (raftLeader !== undefined && isAlive(raftLeader))) return raftLeader
    return (
      formation
        .servers()
        .filter(isAlive)
        .sort((a, b) => compareText(a.id, b.id))[0] ?? raftLeader
    )
  }
  return {
    get isLeader() {
      return effectiveLeader()?.id === self().id && !formation.isDamaged(self().id)
    },
    isPermanent: false,
    leaderAddress: () => {
      const server = effectiveLeader()
      return server === undefined ? '' : lanAddress(server)
    },
    leaderRaftAddress: () => formation.leader.address,
    start: () => undefined,
    close: () => Promise.resolve(),
  }
}

/** The leader's lease TTL, which bounds the time without a leader. The leader renews it three times per TTL. */
const leaderTtl = shortestTimings.markerMs

type LeaseElectionDeps = Pick<MembershipOptions, 'self' | 'catalog' | 'clock' | 'log'>

/**
 * An election among servers that share an external etcd. The first server to write the leased leader key
 * is the leader until its lease expires.
 */
class LeaseElection implements Election {
  readonly isPermanent = false
  readonly #deps: LeaseElectionDeps
  readonly #closed = closingController()
  #lease: LeaseId | undefined
  /** The earliest time that the lease can expire, in monotonic milliseconds. */
  #expiresAt = 0
  #running: Promise<void> = Promise.resolve()

  constructor(deps: LeaseElectionDeps) {
    this.#deps = deps
  }

  get isLeader(): boolean {
    return this.#lease !== undefined && this.#deps.clock.monotonic() < this.#expiresAt
  }

  leaderAddress(): string {
    const holder = this.#holder()
    return holder === undefined ? '' : lanAddress(holder)
  }

  leaderRaftAddress(): string {
    const holder = this.#holder()
    return holder === undefined ? '' : raftAddress(holder)
  }

  start(): void {
    this.#running = this.#run()
  }

  async close(): Promise<void> {
    this.#closed.abort()
    await this.#running
    if (this.#lease === undefined) return
    try {
      await this.#deps.catalog.revoke(this.#lease, leaderTtl)
    } catch (error) {
      this.#deps.log.debug('failed to revoke the leader lease', { error: errorMessage(error) })
    }
  }

  #holder(): ServerInfo | undefined {
    const { catalog, self } = this.#deps
    const id = catalog.leaderLease.get()?.holder
    if (id === undefined) return undefined
    if (id === self().id) return self()
    const info = catalog.members.get(id)?.info
    return info === undefined ? undefined : { ...info, server: true }
  }

  async #run(): Promise<void> {
    const { catalog, clock, log } = this.#deps
    const { signal } = this.#closed
    const pacer = new PollPacer(clock, leaderTtl / 6)
    while (!signal.aborted) {
      // The index of `ends` advances when a lease ends. The pacer prevents a busy loop, since waits return immediately
      // on a closed catalog, and a lost election may not be visible yet.
      await pacer.next(String(catalog.leaderLease.topics.ends().index), signal)
      if (this.#closed.signal.aborted) return
      const at = catalog.leaderLease.topics.ends().index
      try {
        await (this.#lease === undefined ? this.#campaign() : this.#renew(this.#lease))
      } catch (error) {
        log.debug('failed to take part in the leader election', { error: errorMessage(error) })
        await pause(clock, leaderTtl / 6, signal)
      }
      // The leader renews its lease in time. Others wait until there is no leader.
      if (this.#lease !== undefined) await pause(clock, leaderTtl / 3, signal)
      else if (catalog.leaderLease.get() !== undefined)
        await catalog.wait(catalog.leaderLease.topics.ends(), at, leaderTtl, signal)
    }
  }

  async #campaign(): Promise<void> {
    const { catalog, clock, self } = this.#deps
    if (!catalog.loaded) await catalog.barrier()
    if (catalog.leaderLease.get() !== undefined) return
    const requestedAt = clock.monotonic()
    const lease = await catalog.lease(leaderTtl)
    const { result } = await catalog.execute(becomeLeader({ lease, ttl: leaderTtl, holder: self().id }))
    if (!result) {
      await catalog.revoke(lease, leaderTtl)
      return
    }
    this.#lease = lease
    this.#expiresAt = requestedAt + leaderTtl
  }

  async #renew(lease: LeaseId): Promise<void> {
    const { catalog, clock } = this.#deps
    const requestedAt = clock.monotonic()
    if (await catalog.keepAlive(lease, leaderTtl)) this.#expiresAt = requestedAt + leaderTtl
    else this.#lease = undefined
  }
}

/** Returns the kind of election that a server's store requires. */
export function electionOf(options: MembershipOptions): Election {
  const { store, self, formation, catalog } = options
  if (store === 'single-server') return singleServerElection(self)
  if (store === 'external-etcd') return new LeaseElection(options)
  if (formation === undefined) throw new TypeError('the raft store requires a formation')
  return raftElection(formation, catalog, self)
}
