import type { Clock, Timer } from '../../../../lib/async/clock.js'
import { MachineRunner } from '../../../../lib/async/machine-runner.js'
import type { FoundEtcd } from '../etcd-processes.js'
import type { EtcdStart, EtcdState } from '../types.js'
import type { SupervisorAction, Probe, LifecycleReport, StartFailure } from './actions.js'
import type { SupervisorEvent, ExitDetails } from './events.js'
import { next } from './next.js'
import { initialState, publicState, type SupervisedProcess, type SupervisorPhase } from './phases.js'

/** How a process exited. Both fields are unknown for a process that a previous agent started. */
export interface ProcessExit {
  readonly code?: number
  readonly signal?: string
}

export interface LaunchedProcess extends SupervisedProcess {
  readonly exited: Promise<ProcessExit>
}

/**
 * Performs the side effects of the etcd supervisor's state machine. Methods neither reject nor throw unless documented.
 */
export interface SupervisorEffects {
  /** Whether etcd's directory holds a member's data. */
  readonly hasData: boolean
  /** Checks the executable, locks the directory and finds the etcd processes that use it. Rejects with a hint. */
  lockDirectory(): Promise<readonly FoundEtcd[]>
  /**
   * Takes over a previous agent's etcd if it matches the current configuration, and returns whether it did. May reject.
   */
  adopt(found: FoundEtcd): Promise<boolean>
  /** Stores this member's new peer URL in the cluster through an etcd that is about to be stopped. */
  updatePeerUrl(found: FoundEtcd): Promise<void>
  /** Rejects if nothing was started. */
  launch(start: EtcdStart): Promise<LaunchedProcess>
  /** Resolves when a process that is not our child has exited. */
  waitForExit(child: SupervisedProcess): Promise<void>
  signal(child: SupervisedProcess, signal: NodeJS.Signals): void
  /** Adds etcd's last log lines and the state of its disk and directory to an exit status. */
  exitDetails(exit: ProcessExit): ExitDetails
  /** Whether etcd responds to peers or clients. May reject. */
  isUp(child: SupervisedProcess): Promise<boolean>
  /** Whether the directory is still the one that was locked. */
  isDirectoryIntact(): boolean
  servesClients(): Promise<boolean>
  /**
   * Reads the members through the client API, persists them if `isCurrent` returns true (the phase is unchanged and no
   * newer query has started), and corrects this member's peer URL. Returns whether the cluster has a leader and no
   * stored address is known to be outdated.
   */
  syncMembers(isCurrent: () => boolean): Promise<boolean>
  /**
   * Reads and persists the members likewise, but through the peer port, which needs no quorum. Returns whether etcd
   * must restart with the agent's proxy to reach members whose addresses have changed.
   */
  readPeerPortMembers(isCurrent: () => boolean): Promise<boolean>
  /** Releases the directory lock, the log tail and that proxy. */
  release(): void
  /** Increments the `etcd.restarts` metric. */
  countRestart(): void
  /** Logs a lifecycle event, such as a crash. */
  report(report: LifecycleReport): void
  /** Returns the error with which a failed `start` call rejects. */
  startError(failure: StartFailure): unknown
  /** Called when the state that callers see has changed. */
  stateChanged(state: EtcdState): void
}

interface StartCall {
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/** Performs the actions that `next` returns and feeds their results back as events, one at a time. */
export class SupervisorRunner {
  readonly #effects: SupervisorEffects
  readonly #clock: Clock
  readonly #machine = new MachineRunner(initialState, {
    next,
    perform: (actions, previous) => {
      for (const action of actions) this.#perform(action)
      const reportedState = publicState(this.phase)
      if (reportedState !== publicState(previous.phase)) this.#effects.stateChanged(reportedState)
    },
  })
  #timer: Timer | undefined
  #startCall: StartCall | undefined
  #stopCalls: (() => void)[] = []

  constructor(effects: SupervisorEffects, clock: Clock) {
    this.#effects = effects
    this.#clock = clock
  }

  get phase(): SupervisorPhase {
    return this.#machine.state.phase
  }

  /** Call only if `mayStart` holds for the phase. Rejects with the error from `SupervisorEffects.startError`. */
  start(start: EtcdStart): Promise<void> {
    if (this.phase.kind === 'halted') this.dispatch({ on: 'stop' })
    return new Promise((resolve, reject) => {
      this.#startCall = { resolve, reject }
      this.dispatch({ on: 'start', start })
    })
  }

  /** Resolves once no process runs and all resources are released. */
  stop(): Promise<void> {
    return new Promise(resolve => {
      this.#stopCalls.push(resolve)
      this.dispatch({ on: 'stop' })
    })
  }

  /** Handles an event after any that are already queued. */
  dispatch(event: SupervisorEvent): void {
    this.#machine.dispatch(event)
  }

  #perform(action: SupervisorAction): void {
    const effects = this.#effects
    switch (action.do) {
      case 'lock-directory':
        this.#dispatchResult(effects.lockDirectory(), found => ({ on: 'directory-locked', found }))
        return
      case 'adopt':
        this.#dispatchResult(effects.adopt(action.found), isAdopted => ({ on: isAdopted ? 'adopted' : 'not-adopted' }))
        return
      case 'update-peer-url':
        this.#dispatchResult(effects.updatePeerUrl(action.found), () => ({ on: 'peer-url-update-finished' }))
        return
      case 'launch':
        this.#dispatchResult(effects.launch(action.start), ({ exited, ...child }) => {
          this.#awaitExit(exited)
          return { on: 'launched', child, at: this.#clock.monotonic() }
        })
        return
      case 'await-exit':
        this.#awaitExit(effects.waitForExit(action.child).then(() => ({})))
        return
      case 'signal':
        effects.signal(action.child, action.signal)
        return
      case 'probe':
        void this.#probe(action, action.probeId).then(event => {
          this.dispatch(event)
        })
        return
      case 'start-timer':
        this.#timer?.cancel()
        this.#timer = this.#clock.after(action.ms, () => {
          this.dispatch({ on: 'timer' })
        })
        return
      case 'cancel-timer':
        this.#timer?.cancel()
        return
      case 'release-resources':
        effects.release()
        return
      case 'count-restart':
        effects.countRestart()
        return
      case 'report':
        effects.report(action.report)
        return
      case 'finish-start-call':
        this.#settleStart(action.failure)
        return
      case 'resolve-stop-calls':
        for (const resolve of this.#stopCalls.splice(0)) resolve()
    }
  }

  #dispatchResult<Outcome>(work: Promise<Outcome>, event: (outcome: Outcome) => SupervisorEvent): void {
    void work.then(
      outcome => {
        this.dispatch(event(outcome))
      },
      (error: unknown) => {
        this.dispatch({ on: 'action-failed', error, hasData: this.#effects.hasData })
      },
    )
  }

  #awaitExit(exited: Promise<ProcessExit>): void {
    void exited.then(exit => {
      this.dispatch({ on: 'exited', at: this.#clock.monotonic(), ...this.#effects.exitDetails(exit) })
    })
  }

  async #probe(probe: Probe, probeId: number): Promise<SupervisorEvent> {
    const effects = this.#effects
    const { kind } = this.phase
    const isCurrent = (): boolean => this.#machine.state.lastProbeId === probeId && this.phase.kind === kind
    switch (probe.about) {
      case 'booting':
        try {
          return { on: 'boot-probed', probeId, isUp: await effects.isUp(probe.child), at: this.#clock.monotonic() }
        } catch (error) {
          return { on: 'boot-probe-failed', probeId, error }
        }
      case 'serving':
        if (!effects.isDirectoryIntact()) return { on: 'directory-lost', probeId }
        return { on: 'clients-probed', probeId, servesClients: await effects.servesClients() }
      case 'client-api-members':
        return { on: 'client-api-members-read', probeId, areAddressesCurrent: await effects.syncMembers(isCurrent) }
      case 'peer-port-members':
        return { on: 'peer-port-members-read', probeId, needsProxy: await effects.readPeerPortMembers(isCurrent) }
    }
  }

  #settleStart(failure: StartFailure | undefined): void {
    const call = this.#startCall
    this.#startCall = undefined
    if (failure === undefined) call?.resolve()
    else if (call !== undefined) call.reject(this.#effects.startError(failure))
    // A start that has waited for the disk has no caller anymore.
    else if (this.phase.kind === 'halted')
      this.#effects.report({ what: 'relaunch-failed', error: this.#effects.startError(failure) })
  }
}
