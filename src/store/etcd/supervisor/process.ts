import { MusterError, errorMessage } from '../../../lib/errors.js'
import { hostPort, parseHostPort } from '../../../lib/net/host-port.js'
import { ensureFolder } from '../../../lib/fs/folder.js'
import { milliseconds } from '../../../lib/time/duration.js'
import { pause } from '../../../lib/async/pause.js'
import { openEtcdAdmin, type PauseWrites, type EtcdAdmin } from '../../index.js'
import { peerUrlOf } from './arguments.js'
import { queryPeerPort, clusterVersion } from './http-probes.js'
import { EtcdChildEffects } from './child-effects.js'
import { ChildReports } from './child-reports.js'
import { mayStart } from './state-machine/next.js'
import { publicState } from './state-machine/phases.js'
import { ChildRunner } from './state-machine/runner.js'
import { probeTimeoutMs } from './state-machine/timing.js'
import { discardEtcdData, etcdRunningError, hasEtcdData } from './data/data.js'
import { restartFromSnapshot } from './data/first-revision.js'
import { EtcdProbes } from './etcd-probes.js'
import { LockedDirectory } from './data/locked-directory.js'
import { EtcdCompactor } from './data/compactor.js'
import { KnownMembers } from './data/known-members.js'
import type { EtcdProcessOptions } from './options.js'
import { withStreamClosing } from './peers/close-streams.js'
import { PeerCredentials } from './peers/peer-credentials.js'
import { sameKeys, type PeerSecurity } from './peers/peer-security.js'
import { Renumbering } from './peers/renumbering.js'
import { socketPath } from './socket-path.js'
import type { EtcdProcess, EtcdStart, EtcdState, KnownPeer } from './types.js'
import { withStartupFallback } from './waiting-status.js'
import type { EntryPosition } from './data/wal-records.js'
import { lastEntry } from './data/wal-recovery.js'

/** Before a planned restart: how long to wait for in-flight writes, and the maximum time that new writes are paused. */
const writePauseMs = { drain: 1000, max: 4000 } as const

/**
 * Creates the etcd supervisor for a directory without starting etcd.
 * @throws MusterError ETCD_FAILED if the directory is unusable
 */
export const openEtcdProcess = (options: EtcdProcessOptions): EtcdProcess => new EtcdChild(options)

class EtcdChild implements EtcdProcess {
  readonly endpoint: string
  readonly admin: EtcdAdmin
  readonly programVersion: EtcdProcess['programVersion']
  readonly clusterVersion: EtcdProcess['clusterVersion']
  readonly #options: EtcdProcessOptions
  readonly #directory: string
  readonly #credentials: PeerCredentials
  readonly #members: KnownMembers
  readonly #renumbering: Renumbering
  readonly #reports: ChildReports
  readonly #runner: ChildRunner
  readonly #listeners: ((state: EtcdState) => void)[] = []
  #writePauser: PauseWrites = () => Promise.resolve(() => undefined)
  #changing: Promise<void> | undefined
  /** Resumes the writes that were paused for a restart. */
  #restarted: (() => void) | undefined

  constructor(options: EtcdProcessOptions) {
    const { directory, name, clock, log, metrics } = options
    makeDirectory(directory)
    const socket = socketPath(directory)
    this.#options = options
    this.#directory = directory
    this.endpoint = `unix://${socket.path}`
    const peerUrl = (): string => this.peerUrl
    const renumbering = new Renumbering(
      {
        name,
        listens: hostPort(options.bindAddress, options.port),
        reached: hostPort(options.advertiseAddress, options.port),
      },
      log,
    )
    const members = new KnownMembers({ directory, own: { name, peerUrl }, renumbering, log })
    const credentials = new PeerCredentials({ options, ownUrls: () => members.ownUrls })
    const held = new LockedDirectory(directory, clock, log)
    const connection = { endpoints: [this.endpoint] }
    const admin = withStartupFallback(openEtcdAdmin(connection), {
      isWaiting: () => this.state === 'starting',
      restored: () => held.heard?.restored,
      peerAnswer: () => probes.askPeerPort(),
      version: () => effects.version,
      directory,
    })
    this.admin = withStreamClosing(admin, credentials)
    const compactor = new EtcdCompactor({ admin: this.admin, quota: options.quotaBytes, clock, log, metrics })
    const probes = new EtcdProbes({
      options,
      peerUrl,
      socket: socket.path,
      admin: openEtcdAdmin(connection, { timeout: milliseconds(probeTimeoutMs) }),
      held,
      members,
      renumbering,
      credentials,
      compactor,
    })
    const effects = new EtcdChildEffects({
      options,
      probes,
      held,
      renumbering,
      credentials,
      reports: (this.#reports = new ChildReports(log, clock)),
      stateChanged: state => {
        if (state === 'running') this.#reports.lastFailure = undefined
        if (state !== 'starting') this.#restarted?.()
        for (const run of this.#listeners) run(state)
      },
    })
    this.programVersion = () => effects.programVersion()
    this.clusterVersion = () => clusterVersion(socket.path, probeTimeoutMs)
    this.#members = members
    this.#credentials = credentials
    this.#renumbering = renumbering
    this.#runner = new ChildRunner(effects, clock)
  }

  get peerUrl(): string {
    const { advertiseAddress, port } = this.#options
    return peerUrlOf(advertiseAddress, port, this.#credentials.isReachedEncrypted)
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
  get lastMembers(): readonly KnownPeer[] {
    return this.#members.list
  }
  get isDamaged(): boolean {
    const { phase } = this.#runner
    return (phase.kind === 'stopped' || phase.kind === 'ended') && phase.isDamaged
  }

  onState(run: (state: EtcdState) => void): void {
    this.#listeners.push(run)
  }

  async start(start: EtcdStart): Promise<void> {
    if (!mayStart(this.#runner.phase))
      throw new MusterError('ETCD_FAILED', 'etcd is already running', {
        hint: 'stop it before starting it in another mode',
      })
    await this.#runner.start(start)
    if (start.how === 'found' && start.revision !== undefined)
      await restartFromSnapshot(this, this.#directory, this.#options.clock)
  }

  stop(): Promise<void> {
    return this.#runner.stop()
  }

  relocate(name: string, address: string): void {
    this.#renumbering.move(name, address)
    if (this.#renumbering.needsProxy) this.#runner.dispatch({ on: 'bridge-needed' })
  }

  secure(next: PeerSecurity): Promise<void> {
    return (this.#changing ??= this.#change(next).finally(() => {
      this.#changing = undefined
    }))
  }

  setWritePauser(pauser: PauseWrites): void {
    this.#writePauser = pauser
  }

  async answersAt(address: string): Promise<boolean> {
    const place = parseHostPort(address, 0)
    if (place === undefined) return false
    const { forCalls, now } = this.#credentials
    // Anyone can respond in plaintext, so try that only while the cluster still has a plaintext member.
    const mayBeClear =
      !now.encrypted || this.lastMembers.some(({ peerUrls }) => peerUrls.some(url => url.startsWith('http:')))
    const answers = await Promise.all([
      ...(mayBeClear ? [queryPeerPort(place, probeTimeoutMs)] : []),
      ...(forCalls === undefined ? [] : [queryPeerPort(place, probeTimeoutMs, forCalls)]),
    ])
    return answers.some(response => response !== undefined)
  }

  async lastEntry(): Promise<EntryPosition | undefined> {
    return this.hasData ? lastEntry(this.#directory) : undefined
  }

  discard(options?: { readonly erase: boolean }): void {
    if (!mayStart(this.#runner.phase)) throw etcdRunningError()
    discardEtcdData(this.#directory, options)
    this.#members.forget()
  }

  async #change(next: PeerSecurity): Promise<void> {
    const { now } = this.#credentials
    if (next.proves !== now.proves) this.#credentials.setIdentity(next.proves)
    if (next.encrypted === now.encrypted && sameKeys(next.trusts, now.trusts)) return
    this.#credentials.plan(next)
    try {
      if (next.encrypted !== now.encrypted) await this.admin.update((await this.admin.status()).member, [this.peerUrl])
    } catch (error) {
      this.#credentials.cancelPlan()
      throw error
    }
    await this.#pauseWrites()
    this.#runner.dispatch({ on: 'change-planned' })
  }

  /**
   * Pauses writes until etcd serves again or has exited for good. After a timeout they resume and get the actual error.
   */
  async #pauseWrites(): Promise<void> {
    const { clock } = this.#options
    const paused = this.#writePauser()
    const release = (): void => {
      timer.cancel()
      this.#restarted = undefined
      void paused.then(resume => {
        resume()
      })
    }
    const timer = clock.after(writePauseMs.max, release)
    this.#restarted = release
    await Promise.race([paused, pause(clock, writePauseMs.drain)])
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
