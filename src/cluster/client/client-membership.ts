import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { isUnreachable, type RpcServer } from '../rpc/index.js'
import { machineFields } from '../membership/machine-fields.js'
import { memberMethods } from '../membership/membership-messages.js'
import { clientTags } from '../member-tags.js'
import { registerProbeHandler, registerIndirectProbeHandler } from '../membership/probes/probe.js'
import { cloneCodes } from '../clone-error.js'
import { joinFailureOf } from '../join-failure.js'
import { ConnectionDiagnosis, joinHint, type DiagnosisDeps } from './connection-diagnosis.js'
import { retryJoin } from '../join.js'
import type {
  ClusterOperator,
  ClusterReadiness,
  Machine,
  Member,
  Membership,
  ServerInfo,
  ReadinessSource,
  RestartPlan,
  LostContact,
} from '../types.js'
import { ClientJoiner, type ClientJoinerDeps, type JoinReason } from './client-joiner.js'
import { HeartbeatSender } from './heartbeats.js'
import { MemberListCache } from './member-list.js'
import { ServerSearch } from './server-search.js'
import { lanMember, memberCounts } from '../member-entries.js'
import { IncomingHandshakes } from './incoming-handshakes.js'

export interface ClientMembershipOptions extends ClientJoinerDeps, DiagnosisDeps {
  /** The secret that this agent shares with the servers to authenticate their liveness probes and its responses. */
  readonly probeKey: string
  readonly machine: Machine
  /** Returns the summary of this agent's problems for a heartbeat. */
  readonly problemReport?: () => object | undefined
  /** Receives handshakes from agents that join through this one. The handler is registered in the constructor. */
  readonly server: RpcServer
  readonly startJoin: readonly string[]
  readonly retryJoin: readonly string[]
  /** In milliseconds. */
  readonly retryInterval: number
  /** 0 means unlimited. */
  readonly retryMax: number
  /** Called when a heartbeat succeeds for the first time, after failures or in another cluster. */
  readonly onConnected: () => void
  /** Called when a server has removed this agent at its request. */
  readonly onLeft?: () => void
  /** Called after each heartbeat that shows this node ID to belong to a running agent with another name. */
  readonly onCloned?: (reason: string) => void
  /** Like `onCloned`, for a running agent that has both the node ID and the name of this agent. */
  readonly onDuplicated?: (reason: string) => void
  /** Called when `retry_join` runs out of attempts. The agent exits with this error. */
  readonly onJoinExhausted: (error: MusterError) => void
  readonly clock: Clock
  /** Returns a number in [0, 1). */
  readonly random: () => number
  readonly log: Logger
}

/** Timeout in ms for a server's status, which it reports from local state. */
const statusTimeoutMs = 2000
/** Timeout in ms for a graceful leave. After it the agent exits anyway, and servers mark it as failed. */
const leaveTimeoutMs = 5000
/** Timeout in ms for announcing a restart to one server. */
const restartTimeoutMs = 2000

/** A client agent's membership: tracks the known servers, sends heartbeats to one and fetches its member list. */
export class ClientMembership implements Membership, ReadinessSource {
  readonly operator: ClusterOperator | undefined = undefined
  readonly cache: MemberListCache
  readonly #options: ClientMembershipOptions
  readonly #heartbeats: HeartbeatSender
  readonly #joiner: ClientJoiner
  readonly #diagnosis: ConnectionDiagnosis
  readonly #closing = closingController()
  #leader = ''
  #peers: readonly string[] = []
  #datacenters: readonly string[] = []
  #isLeaving = false

  constructor(options: ClientMembershipOptions) {
    this.#options = options
    const { pool, self, probeKey, machine, knownAddresses, clock, random, log } = options
    const tags = (): Readonly<Record<string, string>> => clientTags(self())
    this.cache = new MemberListCache({
      pool,
      clock,
      random,
      self: () => lanMember(self(), tags(), 'alive'),
      onChange: others => {
        knownAddresses?.setMembers(others)
      },
    })
    let hasMoved = false
    pool.clusterChange.onStart(() => {
      hasMoved = true
      this.cache.reset()
      this.#heartbeats.sendAfterDisconnect()
    })
    this.#diagnosis = new ConnectionDiagnosis(options)
    this.#joiner = new ClientJoiner(options)
    const search = new ServerSearch({ ...options, cache: this.cache, joiner: this.#joiner })
    this.#heartbeats = new HeartbeatSender({
      pool,
      message: () => ({
        info: self(),
        tags: tags(),
        probeKey,
        ...machineFields(machine),
        problemReport: options.problemReport?.(),
      }),
      clock,
      random,
      log,
      onResponse: (response, reconnected) => {
        this.#leader = response.leader
        this.#peers = response.peers
        this.#datacenters = response.datacenters
        this.cache.onHeartbeat(response)
        this.#diagnosis.reset()
        if (reconnected || hasMoved) options.onConnected()
        hasMoved = false
      },
      onFailure: (failingMs, error) => {
        this.#leader = ''
        if (errorCode(error) === cloneCodes.renamed) options.onCloned?.(errorMessage(error))
        if (errorCode(error) === cloneCodes.sameName) options.onDuplicated?.(errorMessage(error))
        if (failingMs >= pool.timings.searchMs && error !== this.#heartbeats.conflict) void search.run()
        else if (isUnreachable(error)) void search.queryOnlyServer()
      },
    })
    pool.onDisconnect(() => {
      this.#heartbeats.sendAfterDisconnect()
    })
    this.#registerHandlers()
  }

  /** See {@link HeartbeatSender.reportSoon}. */
  reportSoon(newRevisions: readonly object[]): void {
    this.#heartbeats.reportSoon(newRevisions)
  }

  members(): readonly Member[] {
    return this.cache.members
  }
  wanMembers(): readonly Member[] {
    return []
  }
  leader(): string {
    return this.#leader
  }
  peers(): readonly string[] {
    return this.#peers
  }
  datacenters(): readonly string[] {
    return this.#datacenters.length > 0 ? this.#datacenters : [this.#options.self().datacenter]
  }
  servers(): readonly ServerInfo[] {
    return this.#options.pool.servers()
  }

  /** Queries a server for whether this agent's writes would succeed. If not, `serving` is whether stale reads do. */
  async readiness(): Promise<ClusterReadiness> {
    const { pool, self } = this.#options
    const since = this.#heartbeats.lastResponseAt
    try {
      const readiness = await memberMethods.readiness.callServer(pool, {}, { timeout: statusTimeoutMs, mayRetry: true })
      const { failure, conflict } = this.#heartbeats
      if (
        !readiness.writable
        || failure === undefined
        || !(failure.isDenied || failure.isNameTaken || conflict !== undefined)
      )
        return readiness
      const reason = `the servers deny the heartbeats of this agent: ${failure.reason}`
      return { writable: false, serving: true, reachable: [self().id], reason, hint: failure.hint ?? joinHint }
    } catch (error) {
      return {
        writable: false,
        serving: false,
        reachable: [self().id],
        ...(since !== undefined && { since }),
        ...this.#diagnosis.unready(joinFailureOf(error)),
      }
    }
  }

  /** Unless connected, returns when a server last responded, and that this agent can reach only itself. */
  lostContact(): LostContact | undefined {
    if (this.connected) return undefined
    const since = this.#heartbeats.lastResponseAt
    return { ...(since !== undefined && { since }), reachable: [this.#options.self().id] }
  }

  /** Returns the cause and a remedy for the operator if the last heartbeat failed. */
  problems(): readonly Problem[] {
    const { failure, lastResponseAt: since } = this.#heartbeats
    if (failure === undefined) return []
    const subject = this.#options.self().datacenter
    const tokenKeys = failure.isDenied ? ['acl.tokens.agent'] : []
    return [{ code: 'no-servers', subject, ...this.#diagnosis.problem(failure), since, tokenKeys }]
  }

  /** Whether a server accepted the last heartbeat. */
  get connected(): boolean {
    return this.#heartbeats.connected
  }

  stats(): ReturnType<Membership['stats']> {
    return Promise.resolve({
      consul: { known_servers: String(this.servers().length) },
      serf_lan: memberCounts(this.cache.counts),
    })
  }

  async join(addresses: readonly string[], wan: boolean): Promise<number> {
    if (wan)
      throw new MusterError('CLUSTER_JOIN_FAILED', 'a client agent cannot join the WAN', {
        status: 500,
        hint: 'join -wan on a server',
      })
    const joined = await this.#joinThrough(addresses, 'request')
    this.#options.knownAddresses?.setJoined(addresses)
    return joined
  }

  async forceLeave(name: string, prune: boolean, token: string): Promise<void> {
    const options = { timeout: 10_000, mayRetry: true, token }
    await memberMethods.forceLeave.callServer(this.#options.pool, { name, prune }, options)
    void this.cache.refresh()
  }

  /**
   * Joins the cluster and starts heartbeats.
   * @throws MusterError a server's rejection of this agent, or CLUSTER_JOIN_FAILED if no `startJoin` address responded
   */
  async start(): Promise<void> {
    const { startJoin, pool, log } = this.#options
    if (startJoin.length > 0) log.info('joined', { agents: await this.#joiner.join(startJoin, 'request') })
    void this.#retryJoin()
    pool.selector.start()
    await this.#heartbeats.start()
  }

  async leave(): Promise<void> {
    this.#isLeaving = true
    const { log } = this.#options
    try {
      await this.#stopWith(memberMethods.leave.name, {}, leaveTimeoutMs)
      this.#options.onLeft?.()
    } catch (error) {
      log.warn('failed to notify a server of the leave; this agent will be marked as failed', {
        error: errorMessage(error),
      })
    }
  }

  /** Stops the heartbeats, and requests that the servers count this node as alive while its agent restarts. */
  announceRestart(plan: RestartPlan): Promise<void> {
    const { machine, pool } = this.#options
    // Connections from a lost address never respond, and waiting for them would use up the lease.
    if (machine.hasMoved?.() === true) {
      this.#heartbeats.cancel()
      pool.reconnect()
    }
    return this.#stopWith(memberMethods.restart.name, plan, restartTimeoutMs)
  }

  /** For a clone that is about to restart as another node. A further heartbeat could take over its original's node. */
  cancelHeartbeats(): void {
    this.#heartbeats.cancel()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#options.pool.selector.close()
    await this.#heartbeats.stop()
  }

  #registerHandlers(): void {
    const { server, pool, probeKey, machine, agentRpc } = this.#options
    const handshakes = new IncomingHandshakes({
      ...this.#options,
      join: addresses => this.join(addresses, false),
      retryNow: () => {
        pool.selector.checkNow()
        this.#heartbeats.sendSoon()
      },
    })
    handshakes.register(server)
    registerProbeHandler(server, {
      probeKey,
      isMember: () => !this.#isLeaving && this.#heartbeats.conflict === undefined,
      statusReport: () => (this.connected ? undefined : machine.statusReport()),
    })
    registerIndirectProbeHandler(server, { probeKey, find: ids => this.cache.find(ids), rpc: agentRpc })
  }

  /** Stops the heartbeats and tells a server why, unless the node is another agent's. */
  async #stopWith(method: string, body: object, timeout: number): Promise<void> {
    await this.#heartbeats.stop()
    const { pool, self } = this.#options
    if (this.#heartbeats.conflict === undefined)
      await pool.callAcrossFailover(method, { id: self().id, info: self(), ...body }, timeout)
  }

  async #joinThrough(addresses: readonly string[], reason: JoinReason): Promise<number> {
    const joined = await this.#joiner.join(addresses, reason)
    // Send a heartbeat now: operators check the list of members after a join.
    await this.#heartbeats.sendNow()
    return joined
  }

  async #retryJoin(): Promise<void> {
    const { retryJoin: addresses, autoJoin, retryInterval, retryMax, clock, log, onJoinExhausted } = this.#options
    if (addresses.length === 0 && autoJoin === undefined) return
    const failures = new DeduplicatingLog(log, clock)
    let reason: JoinReason = 'request'
    try {
      const joined = await retryJoin(
        { addresses, autoJoin, interval: retryInterval, maxAttempts: retryMax },
        targets => this.#diagnosis.observeJoin(this.#joinThrough(targets, reason)),
        {
          clock,
          signal: this.#closing.signal,
          onFailure: (error, attempt) => {
            reason = 'retry'
            failures.log('warn', 'retry_join failed; retrying', errorMessage(error), {
              attempt,
              error: errorMessage(error),
            })
          },
        },
      )
      if (joined > 0) log.info('joined', { agents: joined })
    } catch (error) {
      onJoinExhausted(
        error instanceof MusterError
          ? error
          : new MusterError('CLUSTER_JOIN_EXHAUSTED', errorMessage(error), { cause: error }),
      )
    }
  }
}
