import type { Clock, Timer } from '../common/clock.js'
import { End } from '../common/end-signal.js'
import { runProcess, type ProcessEnd } from '../common/process.js'
import type { Logger } from '../telemetry/index.js'

/** What a service manager such as systemd gives a process that is to report to it (sd_notify(3)). */
const variables = ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID'] as const

/** How long a message may take. Milliseconds. */
const messageTimeout = 10_000

/**
 * Reports to the service manager that started this process, if one did and wants to know: once, that the agent has
 * started, and from then on that it still runs. A process whose event loop stands still reports nothing, and is started
 * again. Node.js cannot send to the kind of socket that this needs, so `systemd-notify` does.
 */
export class ServiceManager {
  readonly #env: NodeJS.ProcessEnv
  readonly #clock: Clock
  readonly #closed = new End()
  /** Milliseconds between two signs of life; 0: none are wanted. */
  readonly #interval: number
  #timer: Timer | undefined
  #log: Logger | undefined

  /**
   * Takes what it needs out of `env`, so that no program started later reports in our place: etcd would, and the agent
   * would count as started when etcd is.
   */
  constructor(env: NodeJS.ProcessEnv, clock: Clock) {
    this.#env = { PATH: env.PATH, NOTIFY_SOCKET: env.NOTIFY_SOCKET }
    this.#clock = clock
    const isForUs = env.WATCHDOG_PID === undefined || env.WATCHDOG_PID === String(process.pid)
    // A third, so that one late sign of life is no reason to end the agent.
    this.#interval = isForUs ? Math.floor(Number(env.WATCHDOG_USEC ?? 0) / 1000 / 3) : 0
    for (const name of variables) Reflect.deleteProperty(env, name)
  }

  /**
   * The agent has started, whether the other servers are there or not. One that starts again as something else calls
   * this again, for its new log.
   */
  started(log: Logger): void {
    if (this.#env.NOTIFY_SOCKET === undefined) return
    const isFirst = this.#log === undefined
    this.#log = log
    if (!isFirst) return
    void this.#tell('READY=1')
    if (this.#interval > 0) this.#showLife()
  }

  close(): void {
    this.#timer?.cancel()
    this.#closed.abort()
  }

  #showLife(): void {
    this.#timer = this.#clock.after(this.#interval, () => {
      void this.#tell('WATCHDOG=1')
      this.#showLife()
    })
  }

  async #tell(message: string): Promise<void> {
    const limits = { signal: this.#closed, timeout: messageTimeout, outputMaxSize: 1000, env: this.#env }
    const { how, output } = await runProcess(['systemd-notify', message], limits)
    if (this.#closed.aborted || (how.type === 'exit' && how.code === 0)) return
    this.#log?.warn('failed to notify the service manager', {
      message,
      reason: output.text().trim() || reasonOf(how),
      remedy: 'systemd-notify has to be installed where Type=notify is used; it comes with systemd',
    })
  }
}

function reasonOf(how: ProcessEnd['how']): string {
  switch (how.type) {
    case 'no-start':
      return how.error.message
    case 'exit':
      return `exit code ${how.code}`
    case 'signal':
      return how.signal
    default:
      return how.type
  }
}
