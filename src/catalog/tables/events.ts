import type { Revision } from '../../store/index.js'
import { decodeEvent } from '../events/event-codec.js'
import type { UserEvent } from '../events/types.js'
import type { Topics, TouchedTopics } from '../topics.js'
import type { Replaced } from '../bucket.js'
import { RowTable } from './row-table.js'

/** Retained user events, oldest first. */
export class EventTable extends RowTable<UserEvent> {
  constructor(registry: Topics) {
    super(registry, {
      prefix: 'event',
      topic: 'events',
      decode: decodeEvent,
      order: ({ created, id }) => `${String(created).padStart(16, '0')} ${id}`,
    })
  }

  /** Returns the events fired after a revision. */
  since(revision: Revision): readonly UserEvent[] {
    const all = this.all()
    const first = all.findIndex(({ created }) => created > revision)
    return first < 0 ? [] : all.slice(first)
  }

  protected override onReplaced(replaced: Replaced<UserEvent>, touched: TouchedTopics): void {
    // The expiry of an event wakes no readers.
    if (replaced.after !== undefined) super.onReplaced(replaced, touched)
  }
}
