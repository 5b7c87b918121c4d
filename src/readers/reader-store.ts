import { deferred } from '../common/deferred.js'
import { MusterError } from '../common/errors.js'
import {
  ReadOnlyStore,
  type Batch,
  type Entry,
  type Revision,
  type Snapshot,
  type Store,
  type StoreStatus,
  type Subscription,
} from '../store/index.js'
import type { FromReader, ToReader } from './reader-messages.js'

/** The store of another process, as a reader follows it. Nothing can be written to it. */
export class ReaderStore extends ReadOnlyStore implements Store {
  readonly #tell: (message: FromReader) => void
  readonly #loaded = deferred<Snapshot>()
  readonly #barriers = new Map<number, (outcome: Extract<ToReader, { kind: 'barrier' }>['outcome']) => void>()
  #entries: Entry[] = []
  #early: Batch[] | undefined = []
  #watcher: (batch: Batch) => void = batch => this.#early?.push(batch)
  #lastId = 0

  constructor(tell: (message: FromReader) => void) {
    super('a reader writes nothing')
    this.#tell = tell
  }

  /** Takes what the other process says of the store. */
  take(message: Extract<ToReader, { kind: 'entries' | 'batch' | 'barrier' }>): void {
    switch (message.kind) {
      case 'entries':
        for (const entry of message.entries) this.#entries.push(entry)
        if (message.revision === undefined) return
        this.#loaded.resolve({ revision: message.revision, entries: this.#entries })
        this.#entries = []
        return
      case 'batch':
        this.#watcher(message.batch)
        this.#tell({ kind: 'applied' })
        return
      case 'barrier':
        this.#barriers.get(message.id)?.(message.outcome)
        this.#barriers.delete(message.id)
    }
  }

  load(): Promise<Snapshot> {
    return this.#loaded.promise
  }

  /** There is one watcher, which begins at the revision that was loaded. */
  watch(_after: Revision, on: (batch: Batch) => void): Subscription {
    this.#watcher = on
    for (const batch of this.#early ?? []) on(batch)
    this.#early = undefined
    return {
      close: () => {
        this.#watcher = () => undefined
      },
    }
  }

  async barrier({ ofMajority = false }: { readonly ofMajority?: boolean } = {}): Promise<Revision> {
    const id = ++this.#lastId
    const outcome = await new Promise<Extract<ToReader, { kind: 'barrier' }>['outcome']>(resolve => {
      this.#barriers.set(id, resolve)
      this.#tell({ kind: 'barrier', id, ofMajority })
    })
    if (typeof outcome === 'object') throw new MusterError('STORE_FAILED', outcome.failed, { status: 500 })
    return outcome
  }

  status(): Promise<StoreStatus> {
    return Promise.reject(new MusterError('STORE_INVALID', 'a reader does not know how the store is'))
  }
  close(): Promise<void> {
    return Promise.resolve()
  }
}
