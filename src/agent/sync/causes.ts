import type { EntryCauses } from '../../catalog/index.js'
import type { Cause } from '../../model/changes.js'
import type { LocalState } from '../local-state.js'
import { originText } from '../sources/source.js'

type ByEntry = Readonly<Record<'service' | 'check', Map<string, Cause | undefined>>>

const empty = (): ByEntry => ({ service: new Map(), check: new Map() })

/** Remembers why entries have changed locally, until a sync has reported that for the servers' change log. */
export class SyncCauses {
  readonly #local: LocalState
  #unsent = empty()

  constructor(local: LocalState) {
    this.#local = local
    local.subscribe(({ kind, id, op }) => {
      if (op !== 'output') this.#unsent[kind].set(id, local.cause)
    })
  }

  /** Runs a write of the current local state. If it fails, the causes remain for the next one. */
  async send<Result>(write: (causes: EntryCauses) => Promise<Result>): Promise<Result> {
    const sent = this.#unsent
    this.#unsent = empty()
    try {
      return await write((kind, id) => (sent[kind].has(id) ? sent[kind].get(id) : this.#correctionOf(kind, id)))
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
