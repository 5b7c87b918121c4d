import os from 'node:os'
import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../lib/async/clock.js'
import { deferred } from '../../lib/async/deferred.js'
import { pause } from '../../lib/async/pause.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { platform, supports } from '../../lib/platform/index.js'
import { failureOf, startChild, type Child, type ChildExit } from '../../lib/process/child.js'
import type { ExecSettings } from './types.js'
import { withoutIgnoredHangup } from '../../lib/process/hangup.js'

/** Passed on to the child, unless they reload or stop `muster template`. */
export const forwardedSignals = withoutIgnoredHangup([
  ...(['SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const),
  ...(['SIGALRM', 'SIGWINCH', 'SIGTTIN', 'SIGTTOU'] as const),
])

export interface ChildSpec {
  readonly exec: ExecSettings
  readonly env: NodeJS.ProcessEnv
}

/** Runs the child of `-exec`, and reloads or restarts it when its files change. */
export class Supervisor {
  readonly #clock: Clock
  readonly #log: Logger
  readonly #exited = deferred<number>()
  readonly #stopping = new AbortController()
  #desired: ChildSpec | undefined
  #running: { readonly child: Child; readonly spec: ChildSpec; isTerminating: boolean } | undefined
  #firstStartAt = Infinity
  #isStale = false
  #work = Promise.resolve()

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
  }

  /** Resolves with the exit code when the child exits without having been stopped. */
  get exited(): Promise<number> {
    return this.#exited.promise
  }

  /** Starts, replaces or stops the child. An equal spec leaves it alone. */
  update(spec: ChildSpec | undefined): void {
    this.#desired = spec
    this.#work = this.#work.then(() => this.#converge())
  }

  /** Reloads the child, unless it first started after that monotonic time. */
  changed(writtenAt: number): void {
    this.#isStale ||= writtenAt > this.#firstStartAt
    this.update(this.#desired)
  }

  forward(signal: NodeJS.Signals): void {
    this.#running?.child.signal(signal)
  }

  /**
   * Stops the child permanently. Resolves with its exit code, or undefined if it has none.
   * @param fallback the signal to send if no kill signal is configured
   */
  async stop(fallback: NodeJS.Signals): Promise<number | undefined> {
    this.#stopping.abort()
    const exit = await this.#terminate(fallback)
    await this.#work
    return exit?.type === 'exit' ? exit.code : undefined
  }

  async #converge(): Promise<void> {
    const { signal } = this.#stopping
    const isSame = (): boolean => isDeepStrictEqual(this.#running?.spec, this.#desired)
    if (isSame() && !this.#isStale) return
    const running = this.#running
    if (running !== undefined) {
      await pause(this.#clock, Math.random() * running.spec.exec.splay, signal)
      if (signal.aborted) return
      const { reloadSignal } = running.spec.exec
      if (isSame() && reloadSignal !== undefined) {
        this.#isStale = false
        this.#log.info('reloading the child process', { signal: reloadSignal })
        if (reloadSignal !== 'none') running.child.signal(reloadSignal)
        return
      }
      await this.#terminate('SIGINT')
    }
    if (!signal.aborted && this.#desired !== undefined) this.#start(this.#desired)
  }

  #start(spec: ChildSpec): void {
    const { command, killTimeout, reloadSignal } = spec.exec
    const script = command.length === 1 && /\S\s+\S/.test(command[0] ?? '') ? command[0] : undefined
    const argv = script === undefined ? command : platform.processes.shell(shieldFromSignals(script, reloadSignal))
    this.#isStale = false
    this.#firstStartAt = Math.min(this.#firstStartAt, this.#clock.monotonic())
    this.#log.info('starting the child process')
    const child = startChild(argv, {
      shell: false,
      env: spec.env,
      inheritInput: true,
      grace: killTimeout,
      supervision: script === undefined ? 'process' : 'group',
    })
    const running = (this.#running = { child, spec, isTerminating: false })
    void child.exited.then(exit => {
      this.#running = undefined
      if (running.isTerminating) return
      this.#stopping.abort()
      const error = failureOf(exit)
      if (error !== undefined) this.#log.error('the child process failed', { error })
      this.#exited.resolve(exitCodeOf(exit))
    })
  }

  async #terminate(fallback: NodeJS.Signals): Promise<ChildExit | undefined> {
    const running = this.#running
    if (running === undefined) return undefined
    const { killSignal = fallback } = running.spec.exec
    if (!running.isTerminating) void running.child.stop(killSignal === 'none' ? 0 : killSignal)
    running.isTerminating = true
    const exit = await running.child.exited
    if (exit.type === 'signal' && exit.signal === 'SIGKILL' && killSignal !== 'SIGKILL')
      this.#log.warn('the child process did not exit within kill_timeout, and was killed')
    return exit
  }
}

const shellWords = /^(?:\w+=.*|[.:!{]|cd|command|eval|exec|exit|export|read|set|source|time|trap|ulimit|umask|wait)$/

/**
 * Prevents a signal that is meant for the program from killing the shell. A simple command replaces the shell with
 * `exec`; for any other script, the shell traps the signals that do not request termination.
 */
function shieldFromSignals(script: string, reloadSignal: ExecSettings['reloadSignal']): string {
  const line = script.trim()
  if (!supports('signal')) return line
  const unquoted = line.replace(/\\.|'[^']*'|"(?:\\.|[^"\\])*"/gs, '_').replace(/[<>]&/g, '>')
  if (!/[;&|()\n#]/.test(unquoted) && !shellWords.test(unquoted.split(/\s/, 1)[0] ?? '')) return `exec ${line}`
  const signals = new Set(['SIGHUP', 'SIGUSR1', 'SIGUSR2', reloadSignal ?? 'none'])
  for (const name of ['none', 'SIGKILL', 'SIGSTOP']) signals.delete(name)
  return `trap : ${[...signals].map(name => name.slice('SIG'.length)).join(' ')}; ${line}`
}

/** Follows the convention of shells. */
function exitCodeOf(exit: ChildExit): number {
  if (exit.type === 'exit') return exit.code
  return exit.type === 'no-start' ? 127 : 128 + os.constants.signals[exit.signal as NodeJS.Signals]
}
