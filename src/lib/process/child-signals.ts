import { commandClock } from '../async/clock.js'
import { pause } from '../async/pause.js'
import { platform, supports } from '../platform/index.js'
import type { spawn } from './spawn.js'
import { withoutIgnoredHangup } from './hangup.js'

type ChildProcess = ReturnType<typeof spawn>

const forwardedSignals = withoutIgnoredHangup(['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'])
/** The forwarded signals that request termination. SIGHUP is excluded because it usually requests a reload. */
const terminationSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGQUIT']
/** Without signals, a child can stop cleanly only on the Ctrl-C of the console that it shares with this process. */
const consoleEvents = supports('signal') ? [] : platform.processes.stopSignals

/** The OS has no notification for the exit of a process group, so it is polled. */
const groupPollMs = 20

interface SignalOptions {
  /** Whether the child has its own process group. */
  readonly grouped: boolean
  /** Whether signals other than the final SIGKILL go to that group. */
  readonly reachesGroup: boolean
  /** Whether the child receives the signals of this process. */
  readonly forwards: boolean
  /** Milliseconds between a termination signal and SIGKILL. */
  readonly grace: number
}

/** Sends signals to a child process, and kills it if it outlasts the grace period. */
export class ChildSignals {
  /** Stands in for the signal that Windows does not report: it gives a terminated process an exit code. */
  endedBy: NodeJS.Signals | undefined
  readonly child: ChildProcess
  readonly #options: SignalOptions
  #timer: NodeJS.Timeout | undefined
  #wasTerminated = false
  #wasKilled = false
  #wasInterrupted = false

  /** Listens before it calls `start`, so that no signal ends this process while the child runs. */
  constructor(start: () => ChildProcess, options: SignalOptions) {
    this.#options = options
    for (const signal of consoleEvents) process.prependListener(signal, this.#onConsoleEvent)
    if (options.forwards) for (const signal of forwardedSignals) process.on(signal, this.#forward)
    try {
      this.child = start()
    } catch (error) {
      this.close()
      throw error
    }
  }

  get wasTerminated(): boolean {
    return this.#wasTerminated
  }

  send(signal: NodeJS.Signals | 0, terminates: boolean): void {
    const { reachesGroup } = this.#options
    if (supports('signal') || (terminates && !this.#wasInterrupted)) this.#deliver(signal, reachesGroup)
    if (!terminates) return
    this.#wasTerminated = true
    this.#killAfterGrace()
  }

  /** Terminates the processes that remain in the group of a child that has exited, unless they have got a signal. */
  terminateOrphans(): void {
    if (this.#timer === undefined && supports('signal') && this.#deliver('SIGTERM', true)) this.#killAfterGrace()
  }

  /** After a termination signal, waits for the rest of the process group. */
  async waitForGroup(): Promise<void> {
    while (this.#timer !== undefined && !this.#wasKilled && this.#deliver(0, true))
      await pause(commandClock, groupPollMs)
  }

  close(): void {
    clearTimeout(this.#timer)
    for (const signal of forwardedSignals) process.off(signal, this.#forward)
    for (const signal of consoleEvents) process.off(signal, this.#onConsoleEvent)
  }

  #killAfterGrace(): void {
    const { grouped, grace } = this.#options
    this.#timer ??= setTimeout(() => {
      this.#wasKilled = this.#deliver('SIGKILL', grouped)
    }, grace)
  }

  #deliver(signal: NodeJS.Signals | 0, reachesTree: boolean): boolean {
    if (signal !== 0 && !supports('signal')) this.endedBy ??= signal
    return platform.processes.signal(this.child, signal, reachesTree)
  }

  readonly #forward = (signal: NodeJS.Signals): void => {
    this.send(signal, terminationSignals.includes(signal))
  }

  readonly #onConsoleEvent = (): void => {
    this.#wasInterrupted = true
    if (this.#options.forwards) this.send(0, true)
  }
}
