import { MusterError, errorMessage } from '../../../lib/errors.js'
import { hostPort, parseHostPort } from '../../../lib/net/host-port.js'
import { connectError } from '../../../lib/net/connect-error.js'
import { ensureFolder } from '../../../lib/fs/folder.js'
import { milliseconds } from '../../../lib/time/duration.js'
import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import { openEtcdAdmin, type PauseWrites, type EtcdAdmin } from '../../index.js'
import { databaseFile, peerUrlOf } from './arguments.js'
import { queryPeerPort, queryPeerVersions, clusterVersion } from './http-probes.js'
import { EtcdLogParser } from './logs/log-parser.js'
import { EtcdSupervisorEffects } from './supervisor-effects.js'
import { LifecycleLog } from './lifecycle-log.js'
import { mayStart } from './state-machine/next.js'
import { publicState } from './state-machine/phases.js'
import { SupervisorRunner } from './state-machine/runner.js'
import { afterSnapshotMs, probeTimeoutMs } from './state-machine/timing.js'
import { committedEntry } from './data/committed-entry.js'
import { discardEtcdData, divergedCopies, etcdRunningError, hasEtcdData } from './data/data-directory.js'
import { restartFromSnapshot } from './data/first-revision.js'
import { storedClusterVersion } from './data/read-database.js'
import { EtcdProbes } from './etcd-probes.js'
import { LockedDirectory } from './data/locked-directory.js'
import { EtcdCompactor } from './data/compactor.js'
import { KnownMembers } from './data/known-members.js'
import type { EtcdProcessOptions } from './options.js'
import { withStreamClosing } from './peers/close-streams.js'
import { PeerCredentials } from './peers/peer-credentials.js'
import { sameKeys, type PeerSecurity } from './peers/peer-security.js'
import { PeerRelocation } from './peers/peer-relocation.js'
import { socketPath } from './socket-path.js'
import type {
  CommittedEntry,
  DiscardOptions,
  EtcdStart,
  EtcdState,
  KnownPeer,
  ReportedVersions,
  VersionCheck,
  EtcdFailure,
} from './types.js'
import { withStartupFallback } from './startup-fallback.js'
import type { EntryPosition } from './data/wal-records.js'
import { lastEntry } from './data/wal-recovery.js'

/** Before a planned restart: how long to wait for in-flight writes, and the maximum time that new writes are paused. */
const writePauseMs = { drain: 1000, max: 4000 } as const

/** Allows for one lost packet, which TCP repeats after a second. */
const connectTimeoutMs = 1500

/** The supervisor's public members, so that a test can supply others. */
export type EtcdProcess = Pick<EtcdSupervisor, keyof EtcdSupervisor>

/**
 * Creates the supervisor of a server's etcd process. Does not start etcd yet.
 * @throws MusterError ETCD_FAILED if the directory is unusable
 */
export const openEtcdProcess = (options: EtcdProcessOptions): EtcdProcess => new EtcdSupervisor(options)

/**
 * Supervises a server's etcd process: starts, monitors and restarts it with backoff, takes it over if a previous agent
 * left it running, and copies its log to the agent's.
 */
class EtcdSupervisor {
  /** The `unix:///...` URL that clients connect to. */
  readonly endpoint: string
  readonly admin: EtcdAdmin
  readonly #socket: string
  readonly #options: EtcdProcessOptions
  readonly #directory: string
  /** The TLS certificate and trusted CAs for etcd's peer connections. */
  readonly #credentials: PeerCredentials
  readonly #members: KnownMembers
  /** Lets etcd reach members whose addresses have changed, through a proxy in the agent. */
  readonly #relocation: PeerRelocation
  readonly #reports: LifecycleLog
  readonly #effects: EtcdSupervisorEffects
  readonly #runner: SupervisorRunner
  readonly #listeners: ((state: EtcdState) => void)[] = []
  #writePauser: PauseWrites = () => Promise.resolve(() => undefined)
  #versionCheck: VersionCheck = () => Promise.resolve()
  #securityChange: Promise<void> | undefined
  /** Resumes the writes that were paused for a restart. */
  #resumeWrites: (() => void) | undefined
  /** Whether etcd has applied a snapshot from the leader since the last requested start. */
  #hasAppliedSnapshot = false

  constructor(options: EtcdProcessOptions) {
    const { directory, name, clock, log, metrics } = options
    makeDirectory(directory)
    const socket = socketPath(directory)
    this.#options = options
    this.#directory = directory
    this.#socket = socket
    this.endpoint = `unix://${socket}`
    const peerUrl = (): string => this.peerUrl
    const listenAddress = hostPort(options.bindAddress, options.port)
    const advertiseAddress = hostPort(options.advertiseAddress, options.port)
    const relocation = new PeerRelocation({ name, listenAddress, advertiseAddress }, log)
    const members = new KnownMembers({ directory, self: { name, peerUrl }, relocation, log })
    const credentials = new PeerCredentials({ options, localUrls: () => members.localUrls })
    const lockedDirectory = new LockedDirectory(
      directory,
      () => new EtcdLogParser(directory, clock, log, this.#onSnapshot),
    )
    const connection = { endpoints: [this.endpoint] }
    const admin = withStartupFallback(openEtcdAdmin(connection), {
      isWaitingForQuorum: () => this.state === 'starting',
      startupPosition: () => lockedDirectory.logParser?.startupPosition,
      fetchPeerMembers: () => probes.fetchPeerMembers(),
      version: () => this.#effects.version,
      directory,
    })
    this.admin = withStreamClosing(admin, { credentials, clock, log })
    const compactor = new EtcdCompactor({ admin: this.admin, space: options.space, clock, log, metrics })
    const probes = new EtcdProbes({
      options,
      peerUrl,
      socket,
      admin: openEtcdAdmin(connection, { timeout: milliseconds(probeTimeoutMs) }),
      lockedDirectory,
      members,
      relocation,
      credentials,
      compactor,
    })
    this.#effects = new EtcdSupervisorEffects({
      options,
      probes,
      lockedDirectory,
      relocation,
      credentials,
      checkVersion: (start, version) => this.#versionCheck(start, version),
      reports: (this.#reports = new LifecycleLog(log, clock)),
      stateChanged: state => {
        if (state === 'running') this.#reports.lastFailure = undefined
        if (state !== 'starting') this.#resumeWrites?.()
        for (const listener of this.#listeners) listener(state)
      },
    })
    this.#members = members
    this.#credentials = credentials
    this.#relocation = relocation
    this.#runner = new SupervisorRunner(this.#effects, clock)
  }

  /** The advertised peer URL; `https` once peer traffic to it is encrypted. */
  get peerUrl(): string {
    const { advertiseAddress, port } = this.#options
    return peerUrlOf(advertiseAddress, port, this.#credentials.advertisesHttps)
  }
  /** The current peer TLS settings, and those that the agent's encryption keyring calls for. */
  get security(): Pick<PeerCredentials, 'current' | 'target'> {
    return this.#credentials
  }
  /** Whether the data directory holds a member's data already. */
  get hasData(): boolean {
    return hasEtcdData(this.#directory)
  }
  get state(): EtcdState {
    return publicState(this.#runner.phase)
  }
  /** Why etcd exited on its own or could not be started; undefined once it runs again. */
  get lastFailure(): EtcdFailure | undefined {
    return this.#reports.lastFailure
  }
  /** The version that this server is trying to start. Undefined while etcd serves clients, and before any attempt. */
  get pendingVersion(): string | undefined {
    const { version } = this.#effects
    return this.state === 'running' || version === '' ? undefined : version
  }
  /**
   * The last known members with their stored peer URLs, available before the start and without a quorum. Empty if this
   * server was never a member.
   */
  get lastMembers(): readonly KnownPeer[] {
    return this.#members.list
  }
  /** The directories to which diverged data was moved. */
  get divergedCopies(): readonly string[] {
    return divergedCopies(this.#directory)
  }
  /** Whether etcd last exited because its data is damaged. Reset by the next start. */
  get isDamaged(): boolean {
    const { phase } = this.#runner
    return (phase.kind === 'stopped' || phase.kind === 'halted') && phase.isDamaged
  }

  onState(listener: (state: EtcdState) => void): void {
    this.#listeners.push(listener)
  }

  /**
   * Resolves when the process is up, possibly still without a quorum. Rejects with ETCD_MISSING, ETCD_TOO_OLD,
   * ETCD_LOCKED (another agent uses the directory), ETCD_REMOVED, ETCD_VERSION or ETCD_FAILED. A `restart` with a
   * version conflict resolves without a process instead, and is retried: the other servers may be upgraded next.
   */
  async start(start: EtcdStart): Promise<void> {
    if (!mayStart(this.#runner.phase))
      throw new MusterError('ETCD_FAILED', 'etcd is already running', {
        hint: 'stop it before starting it in another mode',
      })
    this.#hasAppliedSnapshot = false
    await this.#runner.start(start)
    // A new cluster can continue the revisions of an earlier catalog. Other members get those only from a Raft
    // snapshot, so etcd takes one and restarts from it before any of them joins.
    if (start.how === 'bootstrap' && start.revision !== undefined)
      await restartFromSnapshot(this, this.#directory, this.#options.clock)
  }

  stop(): Promise<void> {
    return this.#runner.stop()
  }

  /**
   * Records another member's current address: `name` is its node ID and `address` its Raft `ip:port`. Safe to call at
   * any time. Has an effect only if the address differs from the stored one and there is no quorum to update it.
   */
  setPeerAddress(name: string, address: string): void {
    this.#relocation.setAddress(name, address)
    if (this.#relocation.needsProxy) this.#runner.dispatch({ on: 'proxy-needed' })
  }

  /**
   * Changes the peer TLS settings. A new certificate applies to new connections. Any other change updates the cluster
   * first and then restarts etcd, with writes paused. Resolves once the change has started. Rejects, leaving the
   * settings unchanged, if the cluster cannot be updated.
   */
  changePeerSecurity(next: PeerSecurity): Promise<void> {
    return (this.#securityChange ??= this.#changeSecurity(next).finally(() => {
      this.#securityChange = undefined
    }))
  }

  /** Registers the function that pauses the store's writes during a restart. */
  setWritePauser(pauser: PauseWrites): void {
    this.#writePauser = pauser
  }

  /** The version of the etcd program, such as `3.5.16`. Rejects ETCD_MISSING, ETCD_TOO_OLD or ETCD_FAILED. */
  programVersion(): Promise<string> {
    return this.#effects.programVersion()
  }

  /** Registers the function that must approve each launch of the program, including automatic restarts. */
  setVersionCheck(check: VersionCheck): void {
    this.#versionCheck = check
  }

  /** The minor version that the cluster runs at, such as `3.5`: the lowest of its members. Undefined if unknown. */
  clusterVersion(): Promise<string | undefined> {
    return clusterVersion(this.#socket, probeTimeoutMs)
  }

  /** The cluster's minor version according to this member's data. Works while etcd is stopped. */
  storedClusterVersion(): Promise<string | undefined> {
    return storedClusterVersion(databaseFile(this.#directory))
  }

  /** Queries the etcd at a peer URL; undefined if it does not respond. */
  async peerVersions(peerUrl: string): Promise<ReportedVersions | undefined> {
    const target = parseHostPort(peerUrl.replace(/^https?:\/\//, ''), 0)
    const tls = peerUrl.startsWith('https:') ? this.#credentials.clientTls : undefined
    return target === undefined ? undefined : queryPeerVersions(target, probeTimeoutMs, tls)
  }

  /** Whether the etcd at the Raft address `ip:port` responds to peers. */
  async isPeerReachable(address: string): Promise<boolean> {
    const target = parseHostPort(address, 0)
    if (target === undefined) return false
    const { clientTls, current } = this.#credentials
    // Anyone can respond in plaintext, so try that only while the cluster still has a plaintext member.
    const mayBePlaintext =
      !current.encrypted || this.lastMembers.some(({ peerUrls }) => peerUrls.some(url => url.startsWith('http:')))
    const responses = await Promise.all([
      ...(mayBePlaintext ? [queryPeerPort(target, probeTimeoutMs)] : []),
      ...(clientTls === undefined ? [] : [queryPeerPort(target, probeTimeoutMs, clientTls)]),
    ])
    return responses.some(response => response !== undefined)
  }

  /** Why no TCP connection to the Raft address `ip:port` can be opened; undefined if one can. */
  async connectError(address: string): Promise<string | undefined> {
    const target = parseHostPort(address, 0)
    return target === undefined ? 'not a valid ip:port' : connectError(target, this.#options.clock, connectTimeoutMs)
  }

  /** Returns the committed entry at `index`, by default the last one on disk; undefined if the log does not have it. */
  committedEntry(index?: number): Promise<CommittedEntry | undefined> {
    return committedEntry(this.#directory, index)
  }

  /** Returns the last Raft log entry on disk, committed or not; undefined if none can be read. */
  async lastEntry(): Promise<EntryPosition | undefined> {
    return this.hasData ? lastEntry(this.#directory) : undefined
  }

  /**
   * Moves the member's data aside, retaining one old copy, so that it can join a cluster as a new member. Call only
   * while stopped.
   */
  discardData(options?: DiscardOptions): void {
    if (!mayStart(this.#runner.phase)) throw etcdRunningError()
    discardEtcdData(this.#directory, options)
    this.#members.clear()
  }

  /** Reports only the first snapshot. Under load, a restart for each could make etcd fall behind again forever. */
  readonly #onSnapshot = (): void => {
    if (this.#hasAppliedSnapshot) return
    this.#hasAppliedSnapshot = true
    this.#options.clock.after(afterSnapshotMs, () => {
      this.#runner.dispatch({ on: 'snapshot-applied' })
    })
  }

  /**
   * Applies new TLS settings to etcd's peer connections. A new `signingKey`, whose CA signs this member's certificate,
   * takes effect at once. Any other change is recorded as planned, and applied by restarting etcd.
   */
  async #changeSecurity(next: PeerSecurity): Promise<void> {
    const { current } = this.#credentials
    if (next.signingKey !== current.signingKey) this.#credentials.switchSigner(next.signingKey)
    if (next.encrypted === current.encrypted && sameKeys(next.trustedKeys, current.trustedKeys)) return
    this.#credentials.plan(next)
    try {
      // Notify the other members that this one's peer URL switches between http and https.
      if (next.encrypted !== current.encrypted)
        await this.admin.update((await this.admin.status()).member, [this.peerUrl])
    } catch (error) {
      this.#credentials.cancelPlan()
      throw error
    }
    await this.#pauseWrites()
    this.#runner.dispatch({ on: 'peer-tls-changed' })
  }

  /**
   * Pauses the store's writes for a planned restart, until etcd serves clients again or the restart fails. They resume
   * after `writePauseMs.max` at the latest, so that callers get the store's error instead of waiting indefinitely.
   */
  async #pauseWrites(): Promise<void> {
    const { clock } = this.#options
    const paused = this.#writePauser()
    const release = (): void => {
      timer.cancel()
      this.#resumeWrites = undefined
      void paused.then(resume => {
        resume()
      })
    }
    const timer = clock.after(writePauseMs.max, release)
    this.#resumeWrites = release
    await waitAtMost(clock, writePauseMs.drain, paused)
  }
}

function makeDirectory(directory: string): void {
  try {
    ensureFolder(directory, 0o700)
  } catch (cause) {
    throw new MusterError('ETCD_FAILED', `cannot create the directory ${directory}: ${errorMessage(cause)}`, {
      hint: 'choose a writable data directory with -data-dir',
      cause,
    })
  }
}
