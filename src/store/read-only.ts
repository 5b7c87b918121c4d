import { MusterError } from '../lib/errors.js'
import type { Committed, Lease, Store } from './store.js'

/** Base class for stores that only replicate another store's data; rejects all writes. */
export class ReadOnlyStore implements Pick<Store, 'commit' | 'lease' | 'resumeLease'> {
  readonly #reason: string

  /** @param reason the error message for writes */
  constructor(reason: string) {
    this.#reason = reason
  }

  commit(): Promise<Committed> {
    return Promise.reject(this.#readOnlyError())
  }
  lease(): Promise<Lease> {
    return Promise.reject(this.#readOnlyError())
  }
  resumeLease(): Lease {
    throw this.#readOnlyError()
  }

  #readOnlyError(): MusterError {
    return new MusterError('STORE_INVALID', this.#reason)
  }
}
