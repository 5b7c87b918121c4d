import { nodeMaintenanceCheckId } from '../../model/catalog/health.js'
import type { LocalState } from '../local-state.js'

/** The IDs of the services whose checks may differ in any way, and of other checks that have run. */
export type ChangedChecks = 'all' | { readonly services: ReadonlySet<string>; readonly checks: ReadonlySet<string> }

/** Collects which checks may have changed, so that the gate need not visit thousands of others. */
export class CheckChanges {
  #changes: 'all' | { readonly services: Set<string>; readonly checks: Set<string> } = 'all'
  #listener: (() => void) | undefined

  constructor(local: Pick<LocalState, 'subscribe'>) {
    local.subscribe(({ kind, id }) => {
      if (kind === 'check' && id === nodeMaintenanceCheckId) this.addAll()
    })
  }

  /** The changes since the last {@link clear}. */
  get current(): ChangedChecks {
    return this.#changes
  }

  clear(): void {
    this.#changes = { services: new Set(), checks: new Set() }
  }

  /** Sets the only listener. It is called synchronously, possibly before the change is complete. */
  onChange(listener: () => void): void {
    this.#listener = listener
  }

  addCheck(id: string): void {
    if (this.#changes !== 'all') this.#changes.checks.add(id)
    this.#listener?.()
  }

  addAll(): void {
    this.#changes = 'all'
    this.#listener?.()
  }

  addServices(ids: Iterable<string>): void {
    if (this.#changes !== 'all') for (const id of ids) this.#changes.services.add(id)
    this.#listener?.()
  }
}
