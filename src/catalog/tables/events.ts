import type { StoreChange, Revision } from '../../store/index.js'
import { decodeEvent } from '../events/event-codec.js'
import type { UserEvent } from '../events/types.js'
import type { Topic, Topics, TouchedTopics } from '../topics.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

/** Retained user events, oldest first. */
export interface EventReads {
  all(): readonly UserEvent[]
  /** Returns the events fired after a revision. */
  since(revision: Revision): readonly UserEvent[]
  readonly topics: {
    /** Advances when an event is fired. */
    all(): Topic
  }
}

export class EventTable implements Table<EventReads>, EventReads {
  readonly prefix = 'event'
  readonly reads: EventReads = this
  readonly topics: EventReads['topics'] = { all: () => this.#registry.table('events') }
  readonly #rows = new RowStore<UserEvent>(
    decodeEvent,
    ({ created, id }) => `${String(created).padStart(16, '0')} ${id}`,
  )
  readonly #registry: Topics

  constructor(registry: Topics) {
    this.#registry = registry
  }

  all(): readonly UserEvent[] {
    return this.#rows.all()
  }

  since(revision: Revision): readonly UserEvent[] {
    const all = this.all()
    const first = all.findIndex(({ created }) => created > revision)
    return first < 0 ? [] : all.slice(first)
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, ({ after }) => {
      if (after === undefined) return
      // The expiry of an event (no `after`) wakes no readers.
      touched.add(this.#registry.tables, 'events')
    })
  }
}
