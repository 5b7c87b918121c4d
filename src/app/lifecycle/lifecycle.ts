import { systemClock } from '../../lib/async/clock.js'
import { deferred } from '../../lib/async/deferred.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { platform } from '../../lib/platform/index.js'
import type { Daemon } from '../daemon.js'

export type StopReason = 'left' | 'stopped' | 'aborted' | 'restart'

const restartSignal = 'SIGUSR2'
const stopSignals: readonly NodeJS.Signals[] = [...platform.processes.stopSignals, restartSignal]

/** A signal, or `muster stop` in place of it. */
interface StopRequest {
  readonly signal: NodeJS.Signals
  readonly isCommand?: true
}

const leaveTimeoutMs = 15_000
/** How long to wait for a server to acknowledge a restart. The agent serves requests meanwhile. */
const announceTimeoutMs = 8000
/** Replaces `announceTimeoutMs` after a change of address, which may have broken every connection. */
const readdressTimeoutMs = 1000

/**
 * Coordinates shutdown, which is awaited in one place and triggered from several. Signals are handled from the
 * beginning, including during startup.
 */
export class Lifecycle {
  readonly #stopRequested = deferred<StopReason>()
  readonly stopRequested: Promise<StopReason> = this.#stopRequested.promise
  /** Aborted on a second stop request, to skip all remaining waits. */
  readonly forced = new AbortController()
  readonly #log: Logger
  readonly #signals: { close(): void }
  #daemon: Pick<Daemon, 'agent' | 'membership'> | undefined
  /** Requests received before the agent was running. */
  #pending: { reload: boolean; stop: StopRequest | undefined } = { reload: false, stop: undefined }
  #request: StopRequest | undefined
  /** Why the leave or the announcement of the restart failed. */
  #failure: string | undefined

  constructor(log: Logger) {
    this.#log = log
    this.#signals = listenToSignals({
      reload: () => {
        this.#reload()
      },
      stop: signal => {
        if (this.#request === undefined) this.#stop({ signal })
        else if (signal !== restartSignal) this.#abort()
      },
    })
  }

  /** Marks the agent as running and handles the requests received during startup. */
  markRunning(daemon: Pick<Daemon, 'agent' | 'membership'>): void {
    this.#daemon = daemon
    if (this.#pending.reload) this.#reload()
    if (this.#pending.stop !== undefined) this.#stop(this.#pending.stop)
  }

  /**
   * Does what SIGTERM does, or for a restart what SIGUSR2 does. Resolves when the shutdown begins, with the reason if
   * the cluster could not be notified.
   * @throws MusterError 409 if the agent is already stopping
   */
  stopOnCommand(isRestart: boolean): Promise<string | undefined> {
    if (this.isStopping) throw new MusterError('AGENT_STOPPING', 'the agent is already stopping', { status: 409 })
    this.#stop({ signal: isRestart ? restartSignal : 'SIGTERM', isCommand: true })
    return this.stopRequested.then(reason => this.#failure ?? (reason === 'aborted' ? 'see its log' : undefined))
  }

  /** Whether a signal or a command has asked the agent to stop. */
  get isStopping(): boolean {
    return this.#request !== undefined
  }

  /** Whether `muster stop` asked the agent to stay down, which a service manager learns from the exit code. */
  get isStoppedOnCommand(): boolean {
    return this.#request?.isCommand === true && this.#request.signal !== restartSignal
  }

  get isStoppedBySignal(): boolean {
    return this.#request !== undefined && this.#request.isCommand !== true
  }

  /** Restarts within the process. The announcement spares the servers a search for the agent at its lost address. */
  async restartAtNewAddress(): Promise<void> {
    if (this.isStopping) return
    if (this.#daemon !== undefined) {
      const { agent, membership } = this.#daemon
      const announced = membership.announceRestart({ grace: agent.settings.restartGrace, leaves: false })
      await waitAtMost(
        systemClock,
        readdressTimeoutMs,
        announced.catch(() => undefined),
      )
    }
    if (!this.isStopping) this.requestStop('restart')
  }

  requestStop(reason: StopReason): void {
    this.#stopRequested.resolve(reason)
  }

  close(): void {
    this.#signals.close()
  }

  #reload(): void {
    if (this.#daemon === undefined) {
      this.#pending.reload = true
      return
    }
    this.#daemon.agent.reload('signal').catch((error: unknown) => {
      this.#log.error('reload failed', { error: errorMessage(error) })
    })
  }

  #abort(): void {
    // A second signal during startup: nothing needs closing yet.
    if (this.#daemon === undefined) process.exit(1)
    this.forced.abort()
    this.requestStop('aborted')
  }

  async #stopForRestart({ agent, membership }: Pick<Daemon, 'agent' | 'membership'>, cause: object): Promise<void> {
    const { restartGrace: grace, leaveAfterRestartGrace: leaves } = agent.settings
    this.#log.info('stopping for a restart', { ...cause, grace: grace / 1000 })
    const announced = membership.announceRestart({ grace, leaves }).then(() => '', errorMessage)
    const failure = (await waitAtMost(systemClock, announceTimeoutMs, announced)) ?? 'no server responded'
    if (failure === '') agent.prepareRestart()
    else {
      this.#failure = failure
      this.#log.warn('failed to announce the restart; this node fails unless the agent is back within its lease', {
        error: failure,
      })
    }
    this.requestStop('stopped')
  }

  #stop(request: StopRequest): void {
    this.#request = request
    if (this.#daemon === undefined) {
      this.#pending.stop = request
      return
    }
    const { signal } = request
    const cause = request.isCommand === true ? { command: 'stop' } : { signal }
    if (signal === restartSignal) {
      void this.#stopForRestart(this.#daemon, cause)
      return
    }
    const { agent } = this.#daemon
    const leaves = signal === 'SIGINT' ? !agent.settings.skipLeaveOnInterrupt : agent.settings.leaveOnTerminate
    this.#log.info(leaves ? 'leaving and stopping' : 'stopping', cause)
    if (!leaves) {
      this.requestStop('stopped')
      return
    }
    systemClock.after(leaveTimeoutMs, () => {
      this.requestStop('aborted')
    })
    agent.leave().catch((error: unknown) => {
      this.#failure = errorMessage(error)
      this.#log.error('failed to leave the cluster', { error: this.#failure })
      this.requestStop('aborted')
    })
  }
}

/**
 * Repeats `run` while it requests a restart within the process, and resolves with the exit code. It listens to signals
 * throughout, because Node.js drops a signal that arrives just before its last listener is removed.
 */
export async function withRestarts(run: () => Promise<number | 'restart'>): Promise<number> {
  const received = new Set<NodeJS.Signals>()
  const signals = listenToSignals({ reload: () => undefined, stop: signal => received.add(signal) })
  try {
    for (;;) {
      const outcome = await run()
      if (outcome !== 'restart') return outcome
      if (received.size > 0) return 1
    }
  } finally {
    signals.close()
  }
}

interface SignalActions {
  reload(): void
  stop(signal: NodeJS.Signals): void
}

/** Handles process signals until `close` is called. */
function listenToSignals(actions: SignalActions): { close(): void } {
  const listener = (signal: NodeJS.Signals): void => {
    if (stopSignals.includes(signal)) actions.stop(signal)
    else if (signal === platform.processes.reloadSignal) actions.reload()
  }
  const signals = new Set([...stopSignals, 'SIGHUP', 'SIGPIPE'] as const)
  for (const signal of signals) process.on(signal, listener)
  return {
    close: () => {
      for (const signal of signals) process.off(signal, listener)
    },
  }
}
