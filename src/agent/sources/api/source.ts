import type { Restored } from '../../persistence/persistence.js'
import type { Registrations } from '../../registrations.js'
import type { ServiceSource } from '../source.js'
import { apiKind } from './kind.js'

/**
 * Restores what was registered through the API. Later requests change one entry at a time, and go to `Registrations`
 * directly instead of through `update`, which costs as much as the whole set.
 */
export class ApiSource implements ServiceSource {
  readonly kind = apiKind
  readonly #registrations: Registrations
  readonly #restored: Restored

  constructor(registrations: Registrations, restored: Restored) {
    this.#registrations = registrations
    this.#restored = restored
    // Services come back before any source starts, since a file may declare a check of one.
    registrations.restoreServices(restored.services)
  }

  /** Checks come back after the files have been applied, since their service may be in one. */
  start(): Promise<void> {
    this.#registrations.restoreChecks(this.#restored.checks)
    return Promise.resolve()
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}
