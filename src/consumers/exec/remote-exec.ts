import type { UserEvent } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { errorMessage } from '../../lib/errors.js'
import { jobEvent, type JobLocation } from '../../model/consumers/exec-job.js'
import { evictOldest } from '../../lib/data/evict-oldest.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { startJob } from './job-process.js'
import { JobReports, type InProcessApi } from './job-reports.js'
import { readJob, readJobLocation } from './job.js'

export interface RemoteExecDeps {
  readonly api: InProcessApi
  readonly node: string
  readonly clock: Clock
  readonly log: Logger
}

const maxJobs = 16
/** Number of recent jobs remembered, so that a duplicate event does not run a job twice. */
const maxRememberedJobs = 256

/**
 * Runs the jobs that `muster exec` submits: reads each from the KV store and writes its output and exit code back. When
 * a job's session ends, its process group is killed, since nothing reads the output anymore.
 */
export class RemoteExec {
  readonly #deps: RemoteExecDeps
  readonly #closed = closingController()
  readonly #running = new Map<string, Promise<void>>()
  readonly #seenSessions = new Set<string>()

  constructor(deps: RemoteExecDeps) {
    this.#deps = deps
  }

  /** Handles an event that this agent accepted. Events of other names are ignored. */
  handleEvent(event: UserEvent): void {
    if (event.name !== jobEvent || this.#closed.signal.aborted) return
    const location = readJobLocation(event.payload)
    const { log } = this.#deps
    if (location === undefined) {
      log.warn('remote exec event does not specify a valid job location', { event: event.id })
      return
    }
    if (this.#seenSessions.has(location.session)) return
    if (this.#running.size >= maxJobs) {
      log.warn('skipping remote exec job: too many jobs are running', {
        session: location.session,
        running: this.#running.size,
      })
      return
    }
    this.#seenSessions.add(location.session)
    evictOldest(this.#seenSessions, maxRememberedJobs)
    this.#running.set(
      location.session,
      this.#run(location).finally(() => {
        this.#running.delete(location.session)
      }),
    )
  }

  async close(): Promise<void> {
    this.#closed.abort()
    await Promise.all(this.#running.values())
  }

  async #run(location: JobLocation): Promise<void> {
    const { api, node, clock, log } = this.#deps
    const { signal } = this.#closed
    try {
      const reports = new JobReports({ api, clock, location, node, signal })
      const value = await reports.job()
      const job = value && readJob(value)
      if (job === undefined) {
        log.warn('remote exec job not found at the location in the event', { session: location.session })
        return
      }
      await reports.acknowledge()
      log.info('running remote exec job', { session: location.session, kind: job.work.type })
      const startedAt = clock.monotonic()
      const code = await this.#streamOutput(await startJob(job.work, clock), reports, job.wait)
      log.info('remote exec job finished', {
        session: location.session,
        code,
        seconds: (clock.monotonic() - startedAt) / 1000,
      })
    } catch (error) {
      if (signal.aborted) return
      log.warn('remote exec job aborted', { session: location.session, error: errorMessage(error) })
    }
  }

  /**
   * Writes the process's output and exit code. While it is silent, sends a heartbeat twice per `wait` period of the
   * caller.
   */
  async #streamOutput(
    program: Awaited<ReturnType<typeof startJob>>,
    reports: JobReports,
    wait: number,
  ): Promise<number> {
    const { signal } = this.#closed
    const kill = (): void => {
      void program.kill()
    }
    signal.addEventListener('abort', kill)
    try {
      for (let chunk = await program.next(wait / 2); chunk !== undefined; chunk = await program.next(wait / 2)) {
        signal.throwIfAborted()
        await reports.output(chunk)
      }
      signal.throwIfAborted()
      const code = await program.exitCode
      await reports.exit(code)
      return code
    } catch (error) {
      await program.kill()
      throw error
    } finally {
      signal.removeEventListener('abort', kill)
    }
  }
}
