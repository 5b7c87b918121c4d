import { MusterError, errorMessage } from '../../../lib/errors.js'
import { emptyClusterSteps, emptyStartFile } from '../../../store/index.js'
import { quorum } from '../autopilot/health-rules.js'
import {
  expectedServers,
  initialBootstrapState,
  planBootstrap,
  recordVote,
  withdrawVote,
  type BootstrapState,
  type BootstrapAction,
  type PeerSnapshot,
} from './bootstrap-votes.js'
import { callKnownServer, hasCatalogToImport, type MemberContext } from '../member-context.js'
import { methods } from '../../server-messages.js'
import { DeduplicatingLog } from '../../../lib/telemetry/index.js'

/** Number of rounds between log messages about what the search is waiting for. */
const roundsPerProgressLog = 200

/** The result of a search: bootstrap a cluster, or join through another server. */
export type SearchResult = Extract<BootstrapAction, { readonly do: 'bootstrap' | 'join' }>

/**
 * Runs on a server that belongs to no cluster. Contacts the other servers in rounds, until one of them belongs to a
 * cluster or enough have elected this server to bootstrap one. bootstrap-votes.ts has the election's rules; a `token`
 * is the random ID of one candidacy, not an ACL token. The vote is persisted in `record` (`servers.json`).
 */
export class ClusterSearch {
  readonly #context: MemberContext
  readonly #expect: number
  #election: BootstrapState
  #rounds = 0
  readonly #conflictLog: DeduplicatingLog
  #conflict: MusterError | undefined

  constructor(context: MemberContext, expect: number) {
    this.#context = context
    this.#expect = expect
    this.#conflictLog = new DeduplicatingLog(context.log, context.clock)
    this.#election = this.#loadElectionState()
  }

  get state(): BootstrapState {
    return this.#election
  }

  /** The last conflict of etcd versions that prevented the bootstrap. */
  get conflict(): MusterError | undefined {
    return this.#conflict
  }

  /** Set while this server may only join a cluster that exists. */
  get rejoinHint(): string | undefined {
    const { record, files } = this.#context
    if (record.data.removed !== true) return undefined
    return `start a server that has the data, such as the last one that left, and if this one does not find it, run "muster join ADDRESS" here; ${emptyClusterSteps(files.path(''))}`
  }

  reportConflict(error: MusterError): void {
    this.#conflict = error
    const { message, hint } = error
    this.#conflictLog.log('error', 'cannot bootstrap the cluster', message, { error: message, hint })
  }

  /** Reloads this server's own vote from `servers.json`, and forgets the votes that it has received. */
  reloadVote(): void {
    this.#election = this.#loadElectionState()
  }

  /** Replaces the election state. A changed vote is persisted before this returns, a victory with its `minVoters`. */
  setElectionState(state: BootstrapState): void {
    if (state.record !== this.#election.record) {
      const minVoters = quorum(expectedServers(state, { ...this.#peers(), token: '' }))
      const mustWait = state.record.decided === true && minVoters > 1
      this.#context.record.set({ bootstrap: state.record, minVoters: mustWait ? minVoters : undefined })
    }
    this.#election = state
  }

  /** Handshakes with all known servers and advances the election. Returns undefined if the search must continue. */
  async runRound(): Promise<SearchResult | undefined> {
    const { knownServers, signal, record, newId } = this.#context
    await knownServers.handshakeAll(signal)
    if (++this.#rounds % roundsPerProgressLog === 0) this.#logProgress()
    // A server that was removed from a cluster may only join one; it never takes part in an election.
    if (record.data.removed === true) {
      const clusterMember = knownServers.responding().find(({ cluster }) => cluster !== undefined)
      return clusterMember?.cluster === undefined
        ? undefined
        : { do: 'join', id: clusterMember.id, cluster: clusterMember.cluster }
    }
    const { state, actions } = planBootstrap(this.#election, { ...this.#peers(), token: newId() })
    this.setElectionState(state)
    for (const action of actions) {
      if (action.do === 'bootstrap' || action.do === 'join') return action
      if (action.do === 'verify-vote') await this.#verifyVote(action.id, action.token)
      else await Promise.all(action.ids.map(id => this.#requestVote(id, action.token)))
    }
    return undefined
  }

  #loadElectionState(): BootstrapState {
    const { self, singleServerCatalog, record } = this.#context
    return initialBootstrapState(self.id, singleServerCatalog?.summary.records ?? 0, record.data.bootstrap)
  }

  #peers(): Omit<PeerSnapshot, 'token'> {
    const { knownServers } = this.#context
    return { expect: this.#expect, reachable: knownServers.responding(), known: knownServers.list().length }
  }

  async #requestVote(id: string, token: string): Promise<void> {
    const { self, newId, etcdProcess, log } = this.#context
    const hasCatalog = hasCatalogToImport(this.#context)
    try {
      const etcd = await etcdProcess.programVersion()
      const request = { from: self.id, hasCatalog, token, etcd }
      const { granted, cluster } = await callKnownServer(this.#context, id, methods.requestVote, request)
      if (granted === true && cluster === undefined)
        this.setElectionState(recordVote(this.#election, id, token, { ...this.#peers(), token: newId() }))
    } catch (error) {
      if (error instanceof MusterError && error.code === 'ETCD_VERSION') this.reportConflict(error)
      else log.debug('bootstrap vote request failed', { id, reason: errorMessage(error) })
    }
  }

  /** Withdraws this server's vote if the candidate that holds it has abandoned that candidacy. */
  async #verifyVote(id: string, token: string): Promise<void> {
    try {
      const { isValid } = await callKnownServer(this.#context, id, methods.verifyVote, { token })
      if (!isValid) this.setElectionState(withdrawVote(this.#election, id, token))
    } catch (error) {
      this.#context.log.debug('the bootstrap server does not respond', { id, reason: errorMessage(error) })
    }
  }

  #logProgress(): void {
    const { knownServers, log, files, self } = this.#context
    const { vote } = this.#election.record
    const fields = {
      expect: this.#expect,
      known: knownServers
        .list()
        .map(({ name }) => name)
        .join(', '),
    }
    if (vote !== undefined && vote.to !== self.id) {
      log.warn('voted for a bootstrap server that is not making progress', {
        ...fields,
        founder: knownServers.get(vote.to)?.name ?? vote.to,
        hint: `if it is permanently lost, stop this server, create the empty file ${emptyStartFile(files.path(''))}, and start it again`,
      })
    } else if (this.rejoinHint !== undefined) {
      log.warn('this server previously belonged to a cluster but cannot find any of its servers', {
        ...fields,
        hint: this.rejoinHint,
      })
    } else {
      log.info('waiting for other servers', fields)
    }
  }
}
