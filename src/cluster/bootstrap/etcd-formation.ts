import type { Store } from '../../store/index.js'
import type { ClusterOperator, ServerInfo } from '../types.js'
import type { JoinFailure } from '../join-failure.js'
import { currentRejection } from './join/raft-rejection.js'
import { Admission } from './join/admission.js'
import { deferred } from '../../lib/async/deferred.js'
import type { PendingCalls, EffectDeps } from './state-machine/effect-deps.js'
import { createFormationDeps, type FormationDeps } from './formation-deps.js'
import { registerServerHandlers } from './member-rpcs.js'
import { awaitedVoters, checkFirstMajority } from './raft/first-majority.js'
import { MemberStore } from './raft/member-store.js'
import type { FormationOptions } from './options.js'
import { raftStats } from './raft/raft-stats.js'
import { FormationRunner } from './state-machine/runner.js'
import { clusterOf, reportedPhase } from './state-machine/state.js'
import type { FormationState } from './types.js'
import { jobEffects } from './state-machine/jobs.js'
import { stepEffects } from './state-machine/steps.js'
import type { Cause } from '../../model/changes.js'

/** Phases in which a server is leaving or stopping, or has done so, and its store is expected to go away. */
const leavingPhases: ReadonlySet<string> = new Set(['leaving-raft', 'leaving', 'left', 'closing', 'closed'])

/**
 * Cluster formation: how a server discovers the other servers, and bootstraps, joins, recovers or leaves their etcd
 * cluster. Connects the state machine that decides this (./state-machine) to etcd, the server-to-server RPCs and the
 * rest of the agent. Closing it stops etcd, so close the users of the store first.
 */
export class Formation {
  /**
   * Resolves once this server belongs to a cluster: immediately after a restart, even without a quorum, and otherwise
   * when enough servers have joined it.
   */
  readonly store: Promise<Store>
  /**
   * Resolves once etcd is running again (if this server was a member) and the initial joins are done. Rejects if the
   * agent cannot continue: no etcd, an unreadable `raft/peers.json`, no response to `startJoin`.
   */
  readonly started: Promise<void>
  readonly #deps: FormationDeps
  readonly #pendingCalls: PendingCalls = { start: deferred(), leave: undefined, close: undefined }
  readonly #runner: FormationRunner

  /**
   * Registers the RPC handlers immediately. The work starts asynchronously.
   * @throws MusterError CLUSTER_RECORD if `<data-dir>/servers.json` cannot be read
   */
  constructor(options: FormationOptions) {
    const deps = (this.#deps = createFormationDeps(options, () => {
      if (this.#cluster === undefined) return
      if (checkFirstMajority(deps.context)) store.open()
      void deps.leaderTasks.tick()
    }))
    const { context } = deps
    registerServerHandlers(deps.serverGroup, {
      ...deps,
      admission: new Admission(context),
      rejectionOf: candidate => currentRejection(context, candidate),
      cluster: () => this.#cluster,
      state: () => this.#runner.state,
    })
    options.etcdProcess.onState(state => {
      if (state === 'removed' || state === 'running') context.member.expectChange()
    })
    const store = new MemberStore(context.openStore, context.log)
    this.store = store.promise
    const effectDeps: EffectDeps = {
      ...deps,
      store,
      pendingCalls: this.#pendingCalls,
      etcdStop: { promise: Promise.resolve() },
      dispatch: event => {
        this.#runner.dispatch(event)
      },
    }
    this.#runner = new FormationRunner({ steps: stepEffects(effectDeps), jobs: jobEffects(effectDeps) })
    this.started = this.#start()
    this.started.catch(() => undefined)
  }

  get state(): FormationState {
    const { state } = this.#runner
    const phase = reportedPhase(state)
    const needed = phase === 'member' ? awaitedVoters(this.#deps.context) : undefined
    if (needed !== undefined) return { phase: 'forming', voters: { count: this.peers().length, needed } }
    if (phase === 'member') return { phase, cluster: clusterOf(state) ?? '' }
    const { conflict, rejoinHint } = this.#deps.search
    if (phase === 'waiting')
      return {
        phase,
        expect: this.#deps.context.expect,
        known: this.servers(),
        rejoinHint,
        ...(conflict && { conflict }),
      }
    return { phase }
  }
  /** Whether the server is leaving or stopping, or has done so. Its etcd and store stop with it. */
  get isLeaving(): boolean {
    return leavingPhases.has(this.#runner.state.phase)
  }
  get operator(): ClusterOperator {
    return this.#deps.raft
  }
  /**
   * The leader's Raft address (`ip:port`, or '' if there is none) and whether it is this server. Cached, so it never
   * blocks.
   */
  get leader(): { readonly address: string; readonly isSelf: boolean } {
    const { context } = this.#deps
    return awaitedVoters(context) === undefined ? context.member.leader : { address: '', isSelf: false }
  }
  /** What prevents this server from joining its cluster or from reaching a leader. */
  failures(): readonly JoinFailure[] {
    const { serverGroup, context, portChecks } = this.#deps
    // The addresses of `retry_join` may be outdated once the server has a cluster.
    const joins = this.#cluster === undefined ? serverGroup.failures() : []
    return [...portChecks.failures, ...context.failures.list(), ...joins]
  }
  /** What prevents other servers, which have reported that they are stuck, from working with this one. */
  peerFailures(): readonly JoinFailure[] {
    return this.#isStuck() ? [] : this.#deps.portChecks.failures
  }
  /** Returns all known servers, including this one, with their latest addresses. */
  servers(): readonly ServerInfo[] {
    return this.#deps.context.knownServers.list()
  }
  /** Whether a known server responded recently. Used for the member list before the catalog is loaded. */
  isReachable(id: string): boolean {
    return this.#deps.context.knownServers.isReachable(id)
  }
  /** Whether a server's copy of the data is known to be damaged. Such a server votes, but neither leads nor serves. */
  isDamaged(id: string): boolean {
    return this.#deps.context.isDamaged(id)
  }
  /** Raft addresses of the voters as last seen. */
  peers(): readonly string[] {
    return this.#deps.context.member.peers()
  }
  /**
   * Contacts the agents at these addresses, as `muster join` does, and resolves with the number that responded. Each is
   * `host[:port]`, and a host may resolve to several. Rejects with CLUSTER_JOIN_FAILED, listing each failure.
   */
  join(addresses: readonly string[]): Promise<number> {
    return this.#deps.serverGroup.join(addresses)
  }
  /** Removes another server from Raft. Returns false if it is not a member. */
  remove(nodeId: string, cause?: Cause): Promise<boolean> {
    return this.#deps.raft.remove(nodeId, cause)
  }
  /** Returns the `raft` section of `muster info`. */
  stats(): Promise<Readonly<Record<string, string>>> {
    return Promise.resolve(raftStats(this.#deps.context.member))
  }

  /** Leaves Raft and moves the data aside. The other servers keep their quorum. The last voter retains both. */
  async leave(): Promise<void> {
    this.#pendingCalls.leave ??= deferred()
    const { promise } = this.#pendingCalls.leave
    this.#runner.dispatch({ type: 'leave' })
    try {
      await promise
    } finally {
      this.#pendingCalls.leave = undefined
    }
  }

  async close(): Promise<void> {
    this.#pendingCalls.close ??= deferred()
    this.#runner.dispatch({ type: 'close' })
    await this.#pendingCalls.close.promise
  }

  get #cluster(): string | undefined {
    return clusterOf(this.#runner.state)
  }

  #isStuck(): boolean {
    return !this.isLeaving && (this.#cluster === undefined || this.leader.address === '')
  }

  async #start(): Promise<void> {
    // Let the caller register its handlers first.
    await Promise.resolve()
    const joined = this.#deps.serverGroup.joinAtStart()
    joined.catch(() => undefined)
    void this.#deps.serverGroup.rejoinWhile(() => this.leader.address === '' && !this.isLeaving)
    void this.#deps.serverGroup.retryFailedJoins(() => this.#runner.state.phase === 'searching')
    void this.#deps.portChecks.run(() => this.#isStuck())
    await this.#pendingCalls.start.promise
    await joined
  }
}
