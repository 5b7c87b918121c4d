import { MusterError, errorMessage } from '../../../lib/errors.js'
import { hostPort, parseHostPort } from '../../../lib/net/host-port.js'
import { connectError } from '../../../lib/net/connect-error.js'
import { ensureFolder } from '../../../lib/fs/folder.js'
import { milliseconds } from '../../../lib/time/duration.js'
import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import { openEtcdAdmin, type PauseWrites, type EtcdAdmin } from '../../index.js'
import { databaseFile, peerUrlOf } from './arguments.js'
import { queryPeerPort, queryPeerVersions, clusterVersion } from './http-probes.js'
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
  EtcdProcess,
  EtcdStart,
  EtcdState,
  KnownPeer,
  ReportedVersions,
  VersionCheck,
} from './types.js'
import { withStartupFallback } from './startup-fallback.js'
import type { EntryPosition } from './data/wal-records.js'
import { lastEntry } from './data/wal-recovery.js'

/** Before a planned restart: how long to wait for in-flight writes, and the maximum time that new writes are paused. */
const writePauseMs = { drain: 1000, max: 4000 } as const

/** Allows for one lost packet, which TCP repeats after a second. */
const connectTimeoutMs = 1500

/**
 * Creates the supervisor that starts, monitors and restarts a server's etcd process. Does not start etcd yet.
 * `types.ts` documents its methods.
 * @throws MusterError ETCD_FAILED if the directory is unusable
 */
export const openEtcdProcess = (options: EtcdProcessOptions): EtcdProcess => new EtcdSupervisor(options)

class EtcdSupervisor implements EtcdProcess {
  readonly endpoint: string
  readonly admin: EtcdAdmin
  readonly clusterVersion: EtcdProcess['clusterVersion']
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
    this.endpoint = `unix://${socket.path}`
    const peerUrl = (): string => this.peerUrl
    const relocation = new PeerRelocation(
      {
        name,
        listenAddress: hostPort(options.bindAddress, options.port),
        advertiseAddress: hostPort(options.advertiseAddress, options.port),
      },
      log,
    )
    const members = new KnownMembers({ directory, self: { name, peerUrl }, relocation, log })
    const credentials = new PeerCredentials({ options, localUrls: () => members.localUrls })
    const lockedDirectory = new LockedDirectory(directory, clock, log, this.#onSnapshot)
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
      socket: socket.path,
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
    this.clusterVersion = () => clusterVersion(socket.path, probeTimeoutMs)
    this.#members = members
    this.#credentials = credentials
    this.#relocation = relocation
    this.#runner = new SupervisorRunner(this.#effects, clock)
  }

  get peerUrl(): string {
    const { advertiseAddress, port } = this.#options
    return peerUrlOf(advertiseAddress, port, this.#credentials.advertisesHttps)
  }
  get security(): EtcdProcess['security'] {
    return this.#credentials
  }
  get hasData(): boolean {
    return hasEtcdData(this.#directory)
  }
  get state(): EtcdState {
    return publicState(this.#runner.phase)
  }
  get lastFailure(): EtcdProcess['lastFailure'] {
    return this.#reports.lastFailure
  }
  get pendingVersion(): string | undefined {
    const { version } = this.#effects
    return this.state === 'running' || version === '' ? undefined : version
  }
  get lastMembers(): readonly KnownPeer[] {
    return this.#members.list
  }
  get divergedCopies(): readonly string[] {
    return divergedCopies(this.#directory)
  }
  get isDamaged(): boolean {
    const { phase } = this.#runner
    return (phase.kind === 'stopped' || phase.kind === 'halted') && phase.isDamaged
  }

  onState(listener: (state: EtcdState) => void): void {
    this.#listeners.push(listener)
  }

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

  setPeerAddress(name: string, address: string): void {
    this.#relocation.setAddress(name, address)
    if (this.#relocation.needsProxy) this.#runner.dispatch({ on: 'proxy-needed' })
  }

  changePeerSecurity(next: PeerSecurity): Promise<void> {
    return (this.#securityChange ??= this.#changeSecurity(next).finally(() => {
      this.#securityChange = undefined
    }))
  }

  setWritePauser(pauser: PauseWrites): void {
    this.#writePauser = pauser
  }

  programVersion(): Promise<string> {
    return this.#effects.programVersion()
  }

  setVersionCheck(check: VersionCheck): void {
    this.#versionCheck = check
  }

  storedClusterVersion(): Promise<string | undefined> {
    return storedClusterVersion(databaseFile(this.#directory))
  }

  async peerVersions(peerUrl: string): Promise<ReportedVersions | undefined> {
    const target = parseHostPort(peerUrl.replace(/^https?:\/\//, ''), 0)
    const tls = peerUrl.startsWith('https:') ? this.#credentials.clientTls : undefined
    return target === undefined ? undefined : queryPeerVersions(target, probeTimeoutMs, tls)
  }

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

  async connectError(address: string): Promise<string | undefined> {
    const target = parseHostPort(address, 0)
    return target === undefined ? 'not a valid ip:port' : connectError(target, this.#options.clock, connectTimeoutMs)
  }

  committedEntry(index?: number): Promise<CommittedEntry | undefined> {
    return committedEntry(this.#directory, index)
  }

  async lastEntry(): Promise<EntryPosition | undefined> {
    return this.hasData ? lastEntry(this.#directory) : undefined
  }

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
