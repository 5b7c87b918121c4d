import { deferred } from '../../lib/async/deferred.js'
import { MusterError } from '../../lib/errors.js'
import type { TurnQueue } from '../../lib/async/turn-queue.js'

export interface QueryFailure {
  /** Contains no data, unlike `detail`. */
  readonly reason: string
  readonly detail: string
  readonly isTransient: boolean
  /** Whether the cause is outside this machine's files: in another datacenter, or a token that is no longer valid. */
  readonly isRemote?: boolean
  readonly isTokenUnknown?: boolean
}

export interface TemplateQueryResult {
  readonly value: unknown
  /** Whether ACLs hid some entries. */
  readonly isFiltered: boolean
  /** The response to a prepared query, which shows how its failover went. */
  readonly failover?: { readonly body: string; readonly warning: string }
}

/** One reason for all queries, since creating thousands of errors is slow. */
const stopped = new MusterError('TEMPLATE_QUERY', 'the query was stopped')

/** The current state of a query. It keeps its last result while it fails. */
export class Input {
  result: TemplateQueryResult | undefined
  failure: QueryFailure | undefined
  readonly listeners = new Set<() => void>()
  readonly #watch: (input: Input, signal: AbortSignal) => void
  #stop = new AbortController()
  #loaded = deferred()
  #isLoading = true
  readonly #stops: TurnQueue
  /** While the query waits to be stopped, its results are ignored. */
  #pendingStops = 0

  /**
   * @param watch updates the input until `signal` aborts
   * @param stops spreads out the work of a reload, which stops all queries at once
   */
  constructor(watch: (input: Input, signal: AbortSignal) => void, stops: TurnQueue) {
    this.#stops = stops
    this.#watch = watch
    watch(this, this.#stop.signal)
  }

  get isLoading(): boolean {
    return this.#isLoading
  }

  /** Resolves at the first result or failure, which listeners are not notified of, or once the input is stopped. */
  get loaded(): Promise<void> {
    return this.#loaded.promise
  }

  update(result: Input['result'], failure: QueryFailure | undefined): void {
    if (this.#pendingStops > 0) return
    const isSame =
      result === this.result
      && failure?.reason === this.failure?.reason
      && failure?.isTransient === this.failure?.isTransient
    const { isLoading } = this
    this.result = result
    this.failure = failure
    this.#isLoading = false
    if (isLoading) this.#loaded.resolve()
    else if (!isSame) for (const listener of this.listeners) listener()
  }

  /** Starts the query again. It counts as loading, so that nothing is rendered from the old result unless it fails. */
  restart(): void {
    if (!this.#isLoading) this.#loaded = deferred()
    this.#isLoading = true
    void this.#stopQuery(() => {
      this.#stop = new AbortController()
      this.#watch(this, this.#stop.signal)
    })
  }

  close(): void {
    this.#loaded.resolve()
    void this.#stopQuery()
  }

  async #stopQuery(then?: () => void): Promise<void> {
    this.#pendingStops++
    await this.#stops.wait()
    this.#stop.abort(stopped)
    if (--this.#pendingStops === 0) then?.()
  }
}
