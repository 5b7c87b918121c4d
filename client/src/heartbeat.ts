import { AgentError, withContext } from './agent-error.js'
import { pathPart, type Agent } from './agent.js'
import { toSeconds, type Duration } from './duration.js'
import { HealthProbe, isUnknownCheck, sendReport, type Health, type HealthReport } from './health.js'
import { sendHeartbeats } from './heartbeat-loop.js'
import { onAbort } from './on-abort.js'
import { Retries, type Warn } from './retries.js'

export interface HeartbeatOptions {
  /** The time between two heartbeats: at most a third of the check's `ttl`. Defaults to 1 second. */
  readonly interval?: Duration | undefined
  /** Decides the status before each heartbeat. Without it, the check passes. */
  readonly health?: Health | undefined
  /** Stops the heartbeats, as `stop()` does. */
  readonly signal?: AbortSignal | undefined
}

const minIntervalSeconds = 0.01
const maxIntervalSeconds = 24 * 3600
/** An agent that hangs must not use up the ten seconds that Docker gives a container to stop. */
const stopSeconds = 3
const stoppedReport = { Status: 'critical', Output: 'the heartbeat was stopped' } as const

/** Reports to a TTL check, and keeps the process running, until it is stopped. */
export class Heartbeat implements AsyncDisposable {
  readonly #agent: Agent
  readonly #checkId: string
  readonly #warn: Warn
  readonly #stopped = new AbortController()
  /** Aborts `stopSeconds` after the stop. */
  readonly #overdue = new AbortController()
  readonly #finished: Promise<void>

  /** @throws TypeError if an argument is invalid */
  constructor(agent: Agent, checkId: string, { interval = 1, health, signal }: HeartbeatOptions, warn: Warn) {
    if (typeof checkId !== 'string') throw new TypeError('heartbeat requires the ID of a check, such as "service:web"')
    pathPart(checkId)
    const seconds = toSeconds('interval', interval)
    if (!(seconds >= minIntervalSeconds && seconds <= maxIntervalSeconds))
      throw new TypeError('"interval" must be between 10 milliseconds and 24 hours')
    const probe = new HealthProbe(checkId, health, warn, seconds)
    this.#agent = agent
    this.#checkId = checkId
    this.#warn = warn
    const stop = (): void => {
      this.#requestStop()
    }
    if (signal?.aborted === true) stop()
    const stopListening = onAbort(signal, stop)
    this.#finished = this.#run(probe, seconds * 1000).finally(stopListening)
  }

  /**
   * Stops the heartbeats and marks the check critical. A failure is a warning, so that it never interrupts the
   * application's shutdown.
   */
  stop(): Promise<void> {
    this.#requestStop()
    return this.#finished
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  #requestStop(): void {
    this.#stopped.abort()
    setTimeout(() => {
      this.#overdue.abort(new AgentError(`the agent has not responded within ${stopSeconds} s`))
    }, stopSeconds * 1000).unref()
  }

  async #run(probe: HealthProbe, intervalMs: number): Promise<void> {
    const { signal: stopped } = this.#stopped
    const retries = new Retries(error => {
      this.#warn(withContext(`the heartbeat of ${this.#checkId} is waiting for ${awaitedAfter(error)}`, error))
    })
    // A stop waits for the response, because the agent could apply an aborted heartbeat after the final report.
    const send = async (report: HealthReport | undefined): Promise<number | undefined> =>
      report && sendReport(this.#agent, this.#checkId, report, this.#overdue.signal)
    // The caller may not have finished setting up what `health` uses.
    await Promise.resolve()
    await sendHeartbeats({ probe, intervalMs, send, retries, warn: this.#warn, stopped })
    // The other workers may still serve, so a disconnected worker leaves the status to them.
    if (stopped.aborted) await this.#reportStopped()
  }

  async #reportStopped(): Promise<void> {
    try {
      await sendReport(this.#agent, this.#checkId, stoppedReport, this.#overdue.signal)
    } catch (error) {
      if (!(error instanceof AgentError)) throw error
      this.#warn(withContext(`cannot mark ${this.#checkId} critical`, error))
    }
  }
}

function awaitedAfter(error: AgentError): string {
  if (isUnknownCheck(error)) return 'a TTL check with that ID'
  return error.status === 403 ? 'permission' : 'the agent'
}
