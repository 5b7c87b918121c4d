import { systemClock } from '../../lib/async/clock.js'
import { deferred } from '../../lib/async/deferred.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { Daemon } from '../daemon.js'

export type StopReason = 'left' | 'stopped' | 'aborted' | 'restart'

const stopSignals = ['SIGINT', 'SIGTERM', 'SIGUSR2'] as const
type StopSignal = (typeof stopSignals)[number]

const leaveTimeoutMs = 15_000
/** How long to wait for a server to acknowledge a restart. The agent serves requests meanwhile. */
const announceTimeoutMs = 8000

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
  #pending: { reload: boolean; stop: StopSignal | undefined } = { reload: false, stop: undefined }

  constructor(log: Logger) {
    this.#log = log
    this.#signals = listenToSignals({
      reload: () => {
        this.#reload()
      },
      stop: signal => {
        this.#onStopSignal(signal)
      },
      abort: () => {
        // A second signal during startup: nothing needs closing yet.
        if (this.#daemon === undefined) process.exit(1)
        this.forced.abort()
        this.requestStop('aborted')
      },
    })
  }

  /** Marks the agent as running and handles the requests received during startup. */
  markRunning(daemon: Pick<Daemon, 'agent' | 'membership'>): void {
    this.#daemon = daemon
    if (this.#pending.reload) this.#reload()
    if (this.#pending.stop !== undefined) this.#onStopSignal(this.#pending.stop)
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

  async #stopForRestart({ agent, membership }: Pick<Daemon, 'agent' | 'membership'>): Promise<void> {
    const { restartGrace: grace, leaveAfterRestartGrace: leaves } = agent.settings
    this.#log.info('stopping for a restart', { signal: 'SIGUSR2', grace: grace / 1000 })
    const announced = membership.announceRestart({ grace, leaves }).then(() => '', errorMessage)
    const failure = (await waitAtMost(systemClock, announceTimeoutMs, announced)) ?? 'no server responded'
    if (failure !== '')
      this.#log.warn('failed to announce the restart; this node fails unless the agent is back within its lease', {
        error: failure,
      })
    else agent.prepareRestart()
    this.requestStop('stopped')
  }

  #onStopSignal(signal: StopSignal): void {
    if (this.#daemon === undefined) {
      this.#pending.stop = signal
      return
    }
    if (signal === 'SIGUSR2') {
      void this.#stopForRestart(this.#daemon)
      return
    }
    const { agent } = this.#daemon
    const leaves = signal === 'SIGINT' ? !agent.settings.skipLeaveOnInterrupt : agent.settings.leaveOnTerminate
    this.#log.info(leaves ? 'leaving and stopping' : 'stopping', { signal })
    if (!leaves) {
      this.requestStop('stopped')
      return
    }
    systemClock.after(leaveTimeoutMs, () => {
      this.requestStop('aborted')
    })
    agent.leave().catch((error: unknown) => {
      this.#log.error('failed to leave the cluster', { error: errorMessage(error) })
      this.requestStop('aborted')
    })
  }
}

interface SignalActions {
  /** SIGHUP */
  reload(): void
  /** The first SIGINT, SIGTERM or SIGUSR2. */
  stop(signal: StopSignal): void
  /** A second SIGINT or SIGTERM during shutdown: stop waiting. */
  abort(): void
}

/** Handles process signals until `close` is called. */
function listenToSignals(actions: SignalActions): { close(): void } {
  let stopping = false
  const onStop = (signal: StopSignal): void => {
    if (!stopping) {
      stopping = true
      actions.stop(signal)
    } else if (signal !== 'SIGUSR2') actions.abort()
  }
  const onReload = (): void => {
    actions.reload()
  }
  const ignore = (): void => undefined
  for (const signal of stopSignals) process.on(signal, onStop)
  process.on('SIGHUP', onReload)
  process.on('SIGPIPE', ignore)
  return {
    close: () => {
      for (const signal of stopSignals) process.off(signal, onStop)
      process.off('SIGHUP', onReload)
      process.off('SIGPIPE', ignore)
    },
  }
}
