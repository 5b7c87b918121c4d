import type { Agent } from '../../agent/index.js'
import { systemClock } from '../../lib/async/clock.js'
import { deferred } from '../../lib/async/deferred.js'
import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'

export type StopReason = 'left' | 'stopped' | 'gave up' | 'anew'

const leaveTimeoutMs = 15_000

/**
 * Coordinates shutdown, which is awaited in one place and triggered from several. Signals are handled from the
 * beginning, including during startup.
 */
export class Lifecycle {
  readonly #ended = deferred<StopReason>()
  readonly ended: Promise<StopReason> = this.#ended.promise
  /** Aborted on a second stop request, to skip all remaining waits. */
  readonly forced = new AbortController()
  readonly #log: Logger
  readonly #signals: { close(): void }
  #agent: Agent | undefined
  /** Requests received before the agent was running. */
  #pending: { reload: boolean; stop: 'SIGINT' | 'SIGTERM' | undefined } = { reload: false, stop: undefined }

  constructor(log: Logger) {
    this.#log = log
    this.#signals = listenToSignals({
      reload: () => {
        this.#reload()
      },
      stop: signal => {
        this.#stop(signal)
      },
      abort: () => {
        // A second signal during startup: nothing needs closing yet.
        if (this.#agent === undefined) process.exit(1)
        this.forced.abort()
        this.end('gave up')
      },
    })
  }

  /** Marks the agent as running and handles the requests received during startup. */
  running(agent: Agent): void {
    this.#agent = agent
    if (this.#pending.reload) this.#reload()
    if (this.#pending.stop !== undefined) this.#stop(this.#pending.stop)
  }

  end(how: StopReason): void {
    this.#ended.resolve(how)
  }

  close(): void {
    this.#signals.close()
  }

  #reload(): void {
    if (this.#agent === undefined) {
      this.#pending.reload = true
      return
    }
    this.#agent.reload('signal').catch((error: unknown) => {
      this.#log.error('reload failed', { error: errorMessage(error) })
    })
  }

  #stop(signal: 'SIGINT' | 'SIGTERM'): void {
    const agent = this.#agent
    if (agent === undefined) {
      this.#pending.stop = signal
      return
    }
    const leaves = signal === 'SIGINT' ? !agent.settings.skipLeaveOnInterrupt : agent.settings.leaveOnTerminate
    this.#log.info(leaves ? 'leaving and stopping' : 'stopping', { signal })
    if (!leaves) {
      this.end('stopped')
      return
    }
    systemClock.after(leaveTimeoutMs, () => {
      this.end('gave up')
    })
    agent.leave().catch((error: unknown) => {
      this.#log.error('failed to leave the cluster', { error: errorMessage(error) })
      this.end('gave up')
    })
  }
}

interface SignalActions {
  /** SIGHUP */
  reload(): void
  /** The first SIGINT or SIGTERM. */
  stop(signal: 'SIGINT' | 'SIGTERM'): void
  /** A second SIGINT or SIGTERM during shutdown: stop waiting. */
  abort(): void
}

/** Handles process signals until `close` is called. */
function listenToSignals(actions: SignalActions): { close(): void } {
  let stopping = false
  const onStop = (signal: NodeJS.Signals): void => {
    if (stopping) {
      actions.abort()
      return
    }
    stopping = true
    actions.stop(signal === 'SIGINT' ? 'SIGINT' : 'SIGTERM')
  }
  const onReload = (): void => {
    actions.reload()
  }
  const ignore = (): void => undefined
  process.on('SIGINT', onStop)
  process.on('SIGTERM', onStop)
  process.on('SIGHUP', onReload)
  process.on('SIGPIPE', ignore)
  // Without a listener Node would open its debugger port for all users of the machine.
  process.on('SIGUSR1', ignore)
  return {
    close: () => {
      process.off('SIGINT', onStop)
      process.off('SIGTERM', onStop)
      process.off('SIGHUP', onReload)
      process.off('SIGPIPE', ignore)
      process.off('SIGUSR1', ignore)
    },
  }
}
