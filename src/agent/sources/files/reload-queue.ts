import { deferred, type Deferred } from '../../../lib/async/deferred.js'
import type { ReloadReport } from '../../api.js'

/** Requests that share one reload. */
export interface ReloadRequest {
  /** `file` unless one of the requests came from a user. */
  readonly cause: Exclude<ReloadReport['cause'], 'start'>
  /** The paths that have changed. */
  readonly changed: ReadonlySet<string>
}

/** Runs one reload at a time. The requests that arrive meanwhile share the next reload and its report. */
export class ReloadQueue {
  readonly #reload: (request: ReloadRequest) => Promise<ReloadReport>
  #waiting: (ReloadRequest & { readonly changed: Set<string>; readonly done: Deferred<ReloadReport> }) | undefined
  #current: Promise<unknown> = Promise.resolve()
  #state: 'new' | 'idle' | 'busy' | 'closed' = 'new'

  constructor(reload: (request: ReloadRequest) => Promise<ReloadReport>) {
    this.#reload = reload
  }

  /** Whether it was started and is not closed. */
  get isOpen(): boolean {
    return this.#state === 'idle' || this.#state === 'busy'
  }

  /** Resolves when the reload in progress has finished. */
  get current(): Promise<unknown> {
    return this.#current
  }

  /** Requests wait until this is called. */
  start(): void {
    this.#runNext()
  }

  add({ cause, changed }: ReloadRequest): Promise<ReloadReport> {
    const earlier = this.#waiting
    const done = earlier?.done ?? deferred<ReloadReport>()
    const allChanged = earlier?.changed ?? new Set<string>()
    for (const path of changed) allChanged.add(path)
    this.#waiting = {
      cause: earlier === undefined || earlier.cause === 'file' ? cause : earlier.cause,
      changed: allChanged,
      done,
    }
    if (this.#state === 'idle') this.#runNext()
    return done.promise
  }

  /** Starts no more reloads. The requests that are waiting get the report `last`. */
  close(last: ReloadReport): void {
    this.#state = 'closed'
    this.#waiting?.done.resolve(Promise.resolve(last))
    this.#waiting = undefined
  }

  #runNext(): void {
    if (this.#state === 'closed') return
    const next = this.#waiting
    this.#waiting = undefined
    this.#state = next === undefined ? 'idle' : 'busy'
    if (next === undefined) return
    const report = this.#reload(next)
    next.done.resolve(report)
    this.#current = report
      .catch(() => undefined)
      .then(() => {
        this.#runNext()
      })
  }
}
