import { MusterError, errorMessage } from '../../../lib/errors.js'
import type { Store } from '../../../store/index.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import { deferred } from '../../../lib/async/deferred.js'

/**
 * A promise of the key-value store on the local etcd, which callers can wait on before the cluster exists. The store is
 * opened once, when this server first becomes a voter.
 */
export class MemberStore {
  readonly #store = deferred<Store>()
  readonly #open: () => Promise<Store>
  readonly #log: Logger
  #opened = false

  constructor(open: () => Promise<Store>, log: Logger) {
    this.#open = open
    this.#log = log
  }

  get promise(): Promise<Store> {
    return this.#store.promise
  }

  open(): void {
    if (this.#opened) return
    this.#opened = true
    this.#open().then(
      store => {
        this.#store.resolve(store)
      },
      (error: unknown) => {
        this.#log.error('cannot open the store on the local etcd', { error: errorMessage(error) })
        this.#store.reject(error)
      },
    )
  }

  /** Rejects the promise at shutdown, unless the store is already open. */
  rejectWaiters(): void {
    this.#store.reject(
      new MusterError('CLUSTER_CLOSED', 'the server stopped before it was part of a cluster', { status: 503 }),
    )
  }
}
