import type { Clock, Timer } from '../async/clock.js'
import { LightSignal } from '../async/light-signal.js'
import { runProcess, type ProcessResult } from './process.js'

interface WarnLogger {
  warn(message: string, fields: Readonly<Record<string, unknown>>): void
}

/** Environment variables that a service manager such as systemd sets for sd_notify(3). */
const variables = ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID'] as const

/** Timeout for one notification, in milliseconds. */
const messageTimeout = 10_000
const statusIntervalMs = 3000

/**
 * Notifies the service manager, if it expects that: readiness once, then periodic watchdog pings and changes of the
 * agent's problems. If the event loop stalls, the pings stop and the manager restarts the process. Node.js cannot write
 * to Unix datagram sockets, so this runs `systemd-notify`.
 */
export class ServiceManager {
  readonly #env: NodeJS.ProcessEnv
  readonly #clock: Clock
  readonly #closed = new LightSignal()
  /** Milliseconds between watchdog pings; 0 disables them. */
  readonly #interval: number
  #timer: Timer | undefined
  #statusTimer: Timer | undefined
  #log: WarnLogger | undefined
  #hasStarted = false
  #problems = (): string => ''

  /**
   * Removes the sd_notify variables from `env`, so that child processes do not notify on the agent's behalf. Otherwise
   * etcd would, and the agent would count as started as soon as etcd had.
   */
  constructor(env: NodeJS.ProcessEnv, clock: Clock) {
    this.#env = { PATH: env.PATH, NOTIFY_SOCKET: env.NOTIFY_SOCKET }
    this.#clock = clock
    const isForUs = env.WATCHDOG_PID === undefined || env.WATCHDOG_PID === String(process.pid)
    // A third of the timeout, so that one late ping does not kill the agent.
    this.#interval = isForUs ? Math.floor(Number(env.WATCHDOG_USEC ?? 0) / 1000 / 3) : 0
    for (const name of variables) Reflect.deleteProperty(env, name)
  }

  get isPresent(): boolean {
    return this.#env.NOTIFY_SOCKET !== undefined
  }

  /**
   * Shows the problems in the unit's status line from now on. Call it again after an in-process restart.
   * @param problems returns a summary of the current problems, or '' if there are none
   */
  showProblems(log: WarnLogger, problems: () => string): void {
    if (!this.isPresent) return
    this.#log = log
    this.#problems = problems
    if (this.#statusTimer === undefined) this.#scheduleStatus('')
  }

  /** Reports that the process has started, whether or not other servers are up. Only the first call counts. */
  started(): void {
    if (!this.isPresent || this.#hasStarted) return
    this.#hasStarted = true
    void this.#notify('READY=1')
    if (this.#interval > 0) this.#scheduleWatchdog()
  }

  close(): void {
    this.#timer?.cancel()
    this.#statusTimer?.cancel()
    this.#closed.abort()
  }

  #scheduleWatchdog(): void {
    this.#timer = this.#clock.after(this.#interval, () => {
      void this.#notify('WATCHDOG=1')
      this.#scheduleWatchdog()
    })
  }

  #scheduleStatus(reported: string): void {
    this.#statusTimer = this.#clock.after(statusIntervalMs, () => {
      const problems = this.#problems()
      if (problems !== reported)
        void this.#notify(`STATUS=${problems === '' ? 'No problems' : `Problems: ${problems}. Run "muster doctor".`}`)
      this.#scheduleStatus(problems)
    })
  }

  async #notify(message: string): Promise<void> {
    const limits = { signal: this.#closed, timeout: messageTimeout, outputMaxSize: 1000, env: this.#env }
    const { outcome, output } = await runProcess(['systemd-notify', message], limits)
    if (this.#closed.aborted || (outcome.type === 'exit' && outcome.code === 0)) return
    this.#log?.warn('failed to notify the service manager', {
      message,
      reason: output.text().trim() || reasonOf(outcome),
      remedy: 'systemd-notify has to be installed where Type=notify is used; it comes with systemd',
    })
  }
}

function reasonOf(outcome: ProcessResult['outcome']): string {
  switch (outcome.type) {
    case 'no-start':
      return outcome.error.message
    case 'exit':
      return `exit code ${outcome.code}`
    case 'signal':
      return outcome.signal
    default:
      return outcome.type
  }
}
