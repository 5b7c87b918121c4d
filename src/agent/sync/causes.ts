import type { DeniedSyncEntry, EntryCauses } from '../../catalog/index.js'
import type { Cause } from '../../model/changes.js'
import type { WatchedHealth } from '../health-state.js'
import { originText } from '../sources/source.js'

type ByEntry = Readonly<Record<'service' | 'check', Map<string, Cause | undefined>>>

const empty = (): ByEntry => ({ service: new Map(), check: new Map() })

/** Remembers why entries have changed locally, until a sync has reported that for the servers' change log. */
export class SyncCauses {
  readonly #local: WatchedHealth
  #unsent = empty()

  constructor(local: WatchedHealth) {
    this.#local = local
    local.subscribe(({ kind, id, op }) => {
      if (op !== 'output') this.#unsent[kind].set(id, local.cause)
    })
  }

  /**
   * Runs a write of the current local state, which resolves to the denied entries. Their causes remain for the next
   * write, as all causes do if this one fails.
   * @param untried the entries that were denied earlier, and that this write does not include
   */
  async send<Entry extends Pick<DeniedSyncEntry, 'kind' | 'id'>>(
    write: (causes: EntryCauses) => Promise<readonly Entry[]>,
    untried: readonly Entry[] = [],
  ): Promise<readonly Entry[]> {
    const sent = this.#unsent
    this.#unsent = empty()
    try {
      const denied = await write((kind, id) => (sent[kind].has(id) ? sent[kind].get(id) : this.#correctionOf(kind, id)))
      for (const { kind, id } of [...denied, ...untried])
        if (kind !== 'node' && sent[kind].has(id) && !this.#unsent[kind].has(id))
          this.#unsent[kind].set(id, sent[kind].get(id))
      return denied
    } catch (error) {
      for (const kind of ['service', 'check'] as const)
        for (const [id, cause] of this.#unsent[kind]) sent[kind].set(id, cause)
      this.#unsent = sent
      throw error
    }
  }

  /** An entry that is written without a local change differs in the catalog. */
  #correctionOf(kind: 'service' | 'check', id: string): Cause {
    const origin = (kind === 'service' ? this.#local.services() : this.#local.checks()).get(id)?.origin
    if (origin === undefined) return { reason: 'its agent does not have it' }
    return { reason: `restored by its agent${origin.source.isDeclarative ? ` from ${originText(origin)}` : ''}` }
  }
}
