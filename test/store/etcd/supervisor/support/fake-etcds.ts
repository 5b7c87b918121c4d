import type { LifecycleReport, StartFailure } from '../../../../../src/store/etcd/supervisor/state-machine/actions.js'
import type { ExitDetails } from '../../../../../src/store/etcd/supervisor/state-machine/events.js'
import type { SupervisedProcess } from '../../../../../src/store/etcd/supervisor/state-machine/phases.js'
import type {
  SupervisorEffects,
  LaunchedProcess,
  ProcessExit,
} from '../../../../../src/store/etcd/supervisor/state-machine/runner.js'
import type { FoundEtcd } from '../../../../../src/store/etcd/supervisor/etcd-processes.js'
import type { EtcdStart, EtcdState } from '../../../../../src/store/etcd/supervisor/types.js'

/** An effect that stays pending until the test completes or fails it. */
export interface Pending {
  readonly what: 'open' | 'adopt' | 'announce' | 'launch' | 'isUp' | 'servesClients' | 'readMembers' | 'readPeers'
  /** `yes` is the result of effects that return a boolean. */
  readonly succeed: (yes: boolean) => void
  /** Undefined for an effect that cannot fail. */
  readonly fail: (() => void) | undefined
}

interface Process {
  readonly isOurs: boolean
  readonly end: (exit: ProcessExit) => void
  readonly exited: Promise<ProcessExit>
}

/** Fake etcd processes that record the supervisor's effects and let the test decide their results. */
export class FakeEtcds implements SupervisorEffects {
  readonly pending: Pending[] = []
  readonly signals: NodeJS.Signals[] = []
  readonly reports: LifecycleReport[] = []
  readonly states: EtcdState[] = []
  readonly launches: EtcdStart['how'][] = []
  /** Invariants that the supervisor has violated. */
  readonly violations: string[] = []
  hasData = true
  isHeld = false
  directoryIntact = true
  restarts = 0
  readonly #processes = new Map<number, Process>()
  #lastPid = 0

  /** @param left the number of processes that a previous agent left running */
  constructor(left = 0) {
    for (let i = 0; i < left; i++) this.#add(false)
  }

  /** The PIDs of the running processes. */
  get alive(): readonly number[] {
    return [...this.#processes.keys()]
  }

  /** The PIDs of the running processes that the supervisor has started or adopted. */
  get ours(): readonly number[] {
    return this.alive.filter(pid => this.#processes.get(pid)?.isOurs)
  }

  /** Makes a process exit on its own. */
  crash(pid: number, exit: ProcessExit = { code: 1 }): void {
    const process = this.#processes.get(pid)
    this.#processes.delete(pid)
    process?.end(exit)
  }

  /** Completes the oldest pending effect of this kind. */
  complete(what: Pending['what'], yes = true): void {
    const at = this.pending.findIndex(one => one.what === what)
    const [found] = at === -1 ? [] : this.pending.splice(at, 1)
    if (found === undefined) throw new Error(`${what} is not pending; pending: ${this.waits}`)
    found.succeed(yes)
  }

  /** The names of the pending effects. */
  get waits(): string {
    return this.pending.map(({ what }) => what).join(' ')
  }

  lockDirectory(): Promise<readonly FoundEtcd[]> {
    return this.#pend('open', true, () => {
      this.isHeld = true
      return this.alive.map(pid => ({ pid, started: '', args: [], proxyPort: undefined }))
    })
  }
  adopt({ pid }: FoundEtcd): Promise<boolean> {
    return this.#pend('adopt', true, yes => {
      const process = this.#processes.get(pid)
      if (yes && process !== undefined) this.#processes.set(pid, { ...process, isOurs: true })
      return yes
    })
  }
  updatePeerUrl(): Promise<void> {
    return this.#pend('announce', false, () => undefined)
  }
  launch({ how }: EtcdStart): Promise<LaunchedProcess> {
    this.launches.push(how)
    if (this.pending.some(({ what }) => what === 'launch')) this.violations.push('launched twice at once')
    return this.#pend('launch', true, () => {
      if (this.alive.length > 0) this.violations.push('launched while another etcd runs')
      if (!this.isHeld) this.violations.push('launched without the lock')
      const { pid, exited } = this.#add(true)
      return { pid, started: '', isFromPreviousAgent: false, exited }
    })
  }
  async waitForExit({ pid }: SupervisedProcess): Promise<void> {
    await this.#processes.get(pid)?.exited
  }
  signal({ pid }: SupervisedProcess, signal: NodeJS.Signals): void {
    this.signals.push(signal)
    if (signal === 'SIGKILL') this.crash(pid, { signal })
  }
  exitDetails(exit: ProcessExit): ExitDetails {
    return { ...exit, lines: [], isDiskFull: false, isDirectoryIntact: this.directoryIntact }
  }
  isUp(): Promise<boolean> {
    return this.#pend('isUp', true, yes => yes)
  }
  isDirectoryIntact(): boolean {
    return this.directoryIntact
  }
  servesClients(): Promise<boolean> {
    return this.#pend('servesClients', false, yes => yes)
  }
  syncMembers(counts: () => boolean): Promise<boolean> {
    return this.#pend('readMembers', false, yes => {
      if (counts() && !this.isHeld) this.violations.push('saved members without the lock')
      return yes
    })
  }
  readPeerPortMembers(counts: () => boolean): Promise<boolean> {
    return this.#pend('readPeers', false, yes => {
      if (counts() && !this.isHeld) this.violations.push('saved members without the lock')
      return yes
    })
  }
  release(): void {
    if (this.ours.length > 0) this.violations.push('released the lock while its etcd runs')
    this.isHeld = false
  }
  countRestart(): void {
    this.restarts++
  }
  report(report: LifecycleReport): void {
    this.reports.push(report)
  }
  startError(failure: StartFailure): unknown {
    return failure
  }
  stateChanged(state: EtcdState): void {
    this.states.push(state)
  }

  #add(isOurs: boolean): Process & { readonly pid: number } {
    const pid = ++this.#lastPid
    let end: Process['end'] = () => undefined
    const exited = new Promise<ProcessExit>(resolve => {
      end = resolve
    })
    const process = { isOurs, end, exited }
    this.#processes.set(pid, process)
    return { pid, ...process }
  }

  #pend<Outcome>(what: Pending['what'], mayFail: boolean, outcome: (yes: boolean) => Outcome): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      this.pending.push({
        what,
        succeed: yes => {
          resolve(outcome(yes))
        },
        fail: mayFail
          ? () => {
              reject(new Error(`${what} failed`))
            }
          : undefined,
      })
    })
  }
}
