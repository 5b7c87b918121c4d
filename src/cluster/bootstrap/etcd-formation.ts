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
import { FormationRunner, type Effects } from './state-machine/runner.js'
import { clusterOf, reportedPhase } from './state-machine/state.js'
import type { Formation, FormationState } from './types.js'
import { jobEffects } from './state-machine/jobs.js'
import { stepEffects } from './state-machine/steps.js'
import type { Cause } from '../../model/changes.js'

/** Phases in which a server is leaving or stopping, or has done so, and its store is expected to go away. */
const leavingPhases: ReadonlySet<string> = new Set(['leaving-raft', 'leaving', 'left', 'closing', 'closed'])

/** `started` resolves once etcd is running again (if this server was a member) and the initial joins are done. */
export type OpenedFormation = Formation & { readonly started: Promise<void> }

/**
 * Implements cluster formation: how a server bootstraps, joins and leaves its datacenter's etcd cluster. Connects the
 * state machine that decides this (./state-machine) to etcd, the server-to-server RPCs and the rest of the agent.
 */
export class EtcdFormation implements OpenedFormation {
  readonly store: Promise<Store>
  readonly started: Promise<void>
  readonly #expect: number
  readonly #deps: FormationDeps
  readonly #pendingCalls: PendingCalls = { start: deferred(), leave: undefined, close: undefined }
  readonly #runner: FormationRunner

  constructor(options: FormationOptions) {
    this.#expect = options.expect
    const deps = (this.#deps = createFormationDeps(options, () => {
      if (this.#cluster === undefined) return
      if (checkFirstMajority(deps.context)) store.open()
      void deps.leaderTasks.tick()
    }))
    const { context } = deps
    this.#registerHandlers(options)
    options.etcdProcess.onState(state => {
      if (state === 'removed' || state === 'running') context.member.expectChange()
    })
    const store = new MemberStore(context.openStore, context.log)
    this.store = store.promise
    this.#runner = new FormationRunner(
      formationEffects({
        ...deps,
        store,
        pendingCalls: this.#pendingCalls,
        dispatch: event => {
          this.#runner.dispatch(event)
        },
      }),
    )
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
      return { phase, expect: this.#expect, known: this.servers(), rejoinHint, ...(conflict && { conflict }) }
    return { phase }
  }
  get isLeaving(): boolean {
    return leavingPhases.has(this.#runner.state.phase)
  }
  get operator(): ClusterOperator {
    return this.#deps.raft
  }
  get leader(): { readonly address: string; readonly isSelf: boolean } {
    const { context } = this.#deps
    return awaitedVoters(context) === undefined ? context.member.leader : { address: '', isSelf: false }
  }
  failures(): readonly JoinFailure[] {
    const { serverGroup, context, portChecks } = this.#deps
    // The addresses of `retry_join` may be outdated once the server has a cluster.
    const joins = this.#cluster === undefined ? serverGroup.failures() : []
    return [...portChecks.failures, ...context.failures.list(), ...joins]
  }
  peerFailures(): readonly JoinFailure[] {
    return this.#isStuck() ? [] : this.#deps.portChecks.failures
  }
  servers(): readonly ServerInfo[] {
    return this.#deps.context.knownServers.list()
  }
  isReachable(id: string): boolean {
    return this.#deps.context.knownServers.isReachable(id)
  }
  isDamaged(id: string): boolean {
    return this.#deps.context.isDamaged(id)
  }
  peers(): readonly string[] {
    return this.#deps.context.member.peers()
  }
  join(addresses: readonly string[]): Promise<number> {
    return this.#deps.serverGroup.join(addresses)
  }
  remove(nodeId: string, cause?: Cause): Promise<boolean> {
    return this.#deps.raft.remove(nodeId, cause)
  }
  stats(): Promise<Readonly<Record<string, string>>> {
    return Promise.resolve(raftStats(this.#deps.context.member))
  }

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

  #registerHandlers(options: FormationOptions): void {
    const { serverGroup, context, search, raft, portChecks } = this.#deps
    registerServerHandlers(serverGroup, {
      context,
      admission: new Admission(context),
      catalog: options.catalog,
      rejectionOf: candidate => currentRejection(options, context, candidate),
      operator: raft,
      portChecks,
      cluster: () => this.#cluster,
      bootstrapState: () => search.state,
      updateBootstrapState: bootstrapState => {
        search.setElectionState(bootstrapState)
      },
      reportConflict: error => {
        search.reportConflict(error)
      },
      joinAttemptId: () => {
        const { state } = this.#runner
        return state.phase === 'joining' ? state.attemptId : undefined
      },
      position: () => {
        const { state } = this.#runner
        return state.phase === 'recovering' ? state.position : undefined
      },
      mayVote: () => this.#runner.state.phase === 'searching' && context.record.data.removed !== true,
    })
  }
}

/**
 * Builds the state machine's side effects: "steps" are synchronous and "jobs" asynchronous. A step starts etcd's
 * shutdown and stores its promise in `stop`, which a job later awaits.
 */
function formationEffects(deps: EffectDeps): Effects {
  const stop = { promise: Promise.resolve() }
  return { steps: stepEffects(deps, stop), jobs: jobEffects(deps, stop) }
}
