import type { Counter, Gauge } from '../../../lib/telemetry/index.js'
import { hasSameFlags, baseArguments } from './arguments.js'
import { diskErrorOf, startError, type LifecycleLog } from './lifecycle-log.js'
import type { LifecycleReport, StartFailure } from './state-machine/actions.js'
import type { ExitDetails } from './state-machine/events.js'
import type { SupervisedProcess } from './state-machine/phases.js'
import type { SupervisorEffects, LaunchedProcess, ProcessExit } from './state-machine/runner.js'
import { hasEtcdData } from './data/data-directory.js'
import { isDiskLow } from './data/disk-space.js'
import type { EtcdProbes } from './etcd-probes.js'
import { findEtcds, signalEtcd, waitForExit, type FoundEtcd } from './etcd-processes.js'
import { launchEtcd, type LaunchDeps } from './launch.js'
import type { EtcdProcessOptions } from './options.js'
import { plaintextSecurity } from './peers/peer-security.js'
import type { EtcdStart, EtcdState } from './types.js'
import { etcdVersion } from './version.js'
import { recordWrite } from '../../../lib/fs/failed-writes.js'

/** A package upgrade can replace the program while the agent runs, so its version is cached only briefly. */
const versionTtlMs = 5000

export interface SupervisorEffectsDeps extends LaunchDeps {
  readonly options: EtcdProcessOptions
  readonly probes: EtcdProbes
  readonly reports: LifecycleLog
  /** Called with each new state, after the metrics are updated. */
  readonly stateChanged: (state: EtcdState) => void
}

/** Performs the actions of the state machine. `state-machine/runner.ts` documents each method. */
export class EtcdSupervisorEffects implements SupervisorEffects {
  readonly #deps: SupervisorEffectsDeps
  readonly #restarts: Counter
  readonly #up: Gauge
  #version = ''
  #versionReadAt = -Infinity

  constructor(deps: SupervisorEffectsDeps) {
    const { metrics } = deps.options
    this.#deps = deps
    this.#restarts = metrics.counter('etcd.restarts', 'Restarts of the local etcd after it exited on its own.')
    this.#up = metrics.gauge('etcd.up', '1 while the local etcd serves clients.')
    this.#up.set(0)
  }

  get hasData(): boolean {
    return hasEtcdData(this.#deps.options.directory)
  }

  /** The etcd version; '' before the first start. */
  get version(): string {
    return this.#version
  }

  /** Rejects like {@link etcdVersion}. */
  async programVersion(): Promise<string> {
    const { program, clock } = this.#deps.options
    if (clock.monotonic() - this.#versionReadAt >= versionTtlMs) {
      this.#version = await etcdVersion(program)
      this.#versionReadAt = clock.monotonic()
    }
    return this.#version
  }

  async lockDirectory(): Promise<readonly FoundEtcd[]> {
    const { options, lockedDirectory } = this.#deps
    await this.programVersion()
    lockedDirectory.acquire()
    return findEtcds(options.directory)
  }

  async adopt(found: FoundEtcd): Promise<boolean> {
    const { options, lockedDirectory, relocation, credentials } = this.#deps
    if (
      !hasSameFlags(found.args, baseArguments(options, plaintextSecurity, [], this.#version))
      || !(await relocation.adopt(found.proxyPort))
    )
      return false
    credentials.adopt(found.args)
    options.log.info('adopted the etcd process started by a previous agent', { pid: found.pid })
    lockedDirectory.logParser?.recoverStartupPosition()
    return true
  }

  updatePeerUrl(found: FoundEtcd): Promise<void> {
    return this.#deps.probes.updatePeerUrl(found)
  }

  async launch(start: EtcdStart): Promise<LaunchedProcess> {
    return launchEtcd(this.#deps.options, start, await this.programVersion(), this.#deps)
  }

  waitForExit(child: SupervisedProcess): Promise<void> {
    return waitForExit(child, this.#deps.options.clock)
  }

  signal(child: SupervisedProcess, signal: NodeJS.Signals): void {
    signalEtcd(child, signal)
  }

  exitDetails(exit: ProcessExit): ExitDetails {
    const { options, lockedDirectory } = this.#deps
    return {
      ...exit,
      lines: lockedDirectory.logParser?.lines ?? [],
      isDiskFull: isDiskLow(options.directory),
      isDirectoryIntact: lockedDirectory.isIntact,
    }
  }

  isUp(child: SupervisedProcess): Promise<boolean> {
    return this.#deps.probes.isUp(child)
  }

  isDirectoryIntact(): boolean {
    return this.#deps.lockedDirectory.isIntact
  }

  servesClients(): Promise<boolean> {
    // This probe runs periodically, so it also drives the renewal of etcd's peer certificate.
    this.#deps.credentials.renew()
    return this.#deps.probes.servesClients()
  }

  syncMembers(isCurrent: () => boolean): Promise<boolean> {
    return this.#deps.probes.syncMembers(isCurrent)
  }

  readPeerPortMembers(isCurrent: () => boolean): Promise<boolean> {
    return this.#deps.probes.readPeerPortMembers(isCurrent)
  }

  release(): void {
    this.#deps.relocation.close()
    this.#deps.credentials.release()
    this.#deps.lockedDirectory.release()
  }

  countRestart(): void {
    this.#restarts.add()
  }

  report(report: LifecycleReport): void {
    this.#deps.reports.report(report)
    const error = diskErrorOf(report)
    if (error !== undefined) recordWrite(this.#deps.options.directory, error)
  }

  startError(failure: StartFailure): unknown {
    return startError(failure, this.#deps.options.directory)
  }

  stateChanged(state: EtcdState): void {
    this.#up.set(state === 'running' ? 1 : 0)
    if (state === 'running') recordWrite(this.#deps.options.directory, undefined)
    this.#deps.stateChanged(state)
  }
}
