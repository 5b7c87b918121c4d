import type { Clock, Timer } from '../../../../lib/async/clock.js'
import type { FoundEtcd } from '../etcd-processes.js'
import type { EtcdStart, EtcdState } from '../types.js'
import type { ChildAction, Probe, Report, StartFailure } from './actions.js'
import type { ChildEvent, ExitDetails } from './events.js'
import { next } from './next.js'
import { initialState, publicState, type ChildProcess, type Phase } from './phases.js'

/** How a process exited. Both fields are unknown for an adopted process. */
export interface ProcessExit {
  readonly code?: number
  readonly signal?: string
}

export interface LaunchedProcess extends ChildProcess {
  readonly ended: Promise<ProcessExit>
}

/**
 * Performs the side effects of the etcd supervisor's state machine. Methods neither reject nor throw unless documented.
 */
export interface ChildEffects {
  readonly hasData: boolean
  /** Checks the executable, locks the directory and finds the etcd processes that use it. Rejects with a hint. */
  open(): Promise<readonly FoundEtcd[]>
  /** Adopts a running etcd if it matches the current configuration, and returns whether it did. May reject. */
  adopt(found: FoundEtcd): Promise<boolean>
  /** Stores this member's new address through an etcd that is about to be stopped. */
  announce(found: FoundEtcd): Promise<void>
  /** Rejects if nothing was started. */
  launch(start: EtcdStart): Promise<LaunchedProcess>
  /** Resolves when a process that is not our child has exited. */
  untilGone(child: ChildProcess): Promise<void>
  signal(child: ChildProcess, signal: NodeJS.Signals): void
  exitFacts(exit: ProcessExit): ExitDetails
  /** Whether etcd responds to peers or clients. May reject. */
  isUp(child: ChildProcess): Promise<boolean>
  /** Whether the directory is still the one that was locked. */
  isInPlace(): boolean
  servesClients(): Promise<boolean>
  /**
   * Reads the members and stores them if `isCurrent` returns true. Returns whether the cluster needs no further
   * updates.
   */
  readMembers(counts: () => boolean): Promise<boolean>
  /**
   * Like `readMembers`, but uses the peer port, which needs no quorum. Returns whether some members are reachable only
   * through the proxy.
   */
  readPeers(counts: () => boolean): Promise<boolean>
  release(): void
  countRestart(): void
  report(report: Report): void
  startError(failure: StartFailure): unknown
  stateChanged(state: EtcdState): void
}

interface StartCall {
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/** Performs the actions that `next` returns and feeds their results back as events, one at a time. */
export class ChildRunner {
  readonly #effects: ChildEffects
  readonly #clock: Clock
  #state = initialState
  /** Events queued while another is being handled. */
  readonly #events: ChildEvent[] = []
  #isBusy = false
  #timer: Timer | undefined
  #startCall: StartCall | undefined
  #stopCalls: (() => void)[] = []

  constructor(effects: ChildEffects, clock: Clock) {
    this.#effects = effects
    this.#clock = clock
  }

  get phase(): Phase {
    return this.#state.phase
  }

  /** Call only if `mayStart` holds for the phase. Rejects with the error from `ChildEffects.startError`. */
  start(start: EtcdStart): Promise<void> {
    if (this.phase.kind === 'ended') this.dispatch({ on: 'stop' })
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
  dispatch(event: ChildEvent): void {
    this.#events.push(event)
    if (this.#isBusy) return
    this.#isBusy = true
    try {
      for (let one = this.#events.shift(); one !== undefined; one = this.#events.shift()) this.#handle(one)
    } finally {
      this.#isBusy = false
    }
  }

  #handle(event: ChildEvent): void {
    const before = publicState(this.phase)
    const { state, actions } = next(this.#state, event)
    this.#state = state
    for (const action of actions) this.#perform(action)
    const shown = publicState(state.phase)
    if (shown !== before) this.#effects.stateChanged(shown)
  }

  #perform(action: ChildAction): void {
    const effects = this.#effects
    switch (action.do) {
      case 'open':
        this.#begin(effects.open(), found => ({ on: 'opened', found }))
        return
      case 'adopt':
        this.#begin(effects.adopt(action.found), isAdopted => ({ on: isAdopted ? 'adopted' : 'not-adopted' }))
        return
      case 'announce':
        this.#begin(effects.announce(action.found), () => ({ on: 'announced' }))
        return
      case 'launch':
        this.#begin(effects.launch(action.start), ({ ended, ...child }) => {
          this.#awaitExit(ended)
          return { on: 'launched', child, at: this.#clock.monotonic() }
        })
        return
      case 'await-exit':
        this.#awaitExit(effects.untilGone(action.child).then(() => ({})))
        return
      case 'signal':
        effects.signal(action.child, action.signal)
        return
      case 'ask':
        void this.#probe(action, action.question).then(event => {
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
      case 'release':
        effects.release()
        return
      case 'count-restart':
        effects.countRestart()
        return
      case 'report':
        effects.report(action.report)
        return
      case 'answer-start':
        this.#settleStart(action.failure)
        return
      case 'answer-stop':
        for (const resolve of this.#stopCalls.splice(0)) resolve()
    }
  }

  #begin<Outcome>(work: Promise<Outcome>, event: (outcome: Outcome) => ChildEvent): void {
    void work.then(
      outcome => {
        this.dispatch(event(outcome))
      },
      (error: unknown) => {
        this.dispatch({ on: 'failed', error, hasData: this.#effects.hasData })
      },
    )
  }

  #awaitExit(ended: Promise<ProcessExit>): void {
    void ended.then(exit => {
      this.dispatch({ on: 'exited', at: this.#clock.monotonic(), ...this.#effects.exitFacts(exit) })
    })
  }

  async #probe(about: Probe, question: number): Promise<ChildEvent> {
    const effects = this.#effects
    const { kind } = this.phase
    const counts = (): boolean => this.#state.questions === question && this.phase.kind === kind
    switch (about.about) {
      case 'rising':
        try {
          return { on: 'checked', question, isUp: await effects.isUp(about.child), at: this.#clock.monotonic() }
        } catch (error) {
          return { on: 'check-failed', question, error }
        }
      case 'serving':
        if (!effects.isInPlace()) return { on: 'displaced', question }
        return { on: 'answered', question, serves: await effects.servesClients() }
      case 'members':
        return { on: 'looked', question, isSettled: await effects.readMembers(counts) }
      case 'peers':
        return { on: 'peers-read', question, needsBridge: await effects.readPeers(counts) }
    }
  }

  #settleStart(failure: StartFailure | undefined): void {
    const call = this.#startCall
    this.#startCall = undefined
    if (failure === undefined) call?.resolve()
    else call?.reject(this.#effects.startError(failure))
  }
}
