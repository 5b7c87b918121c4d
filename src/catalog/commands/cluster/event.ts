import { minutes } from '../../../lib/time/duration.js'
import type { CatalogCommand } from '../../api.js'
import { encodeEvent } from '../../events/event-codec.js'
import type { EventData } from '../../events/types.js'
import { eventKey } from '../../keys.js'

/** How long an event is retained for disconnected agents. */
const eventTtl = minutes(10)
/** Approximate number of events retained: four times an agent's buffer. */
const maxRetained = 1024
/** Beyond this many excess events, every new event prunes old ones. */
const leeway = 1024
/** One in this many events prunes old ones. If each did, concurrent events would delete the same keys and conflict. */
const pruneEvery = 64

/** Fires an event, pruning the oldest when there are too many. */
export const fireEvent =
  (event: EventData): CatalogCommand<undefined> =>
  state => {
    const retained = state.events.all()
    const tooMany = retained.length + 1 - maxRetained
    const shouldPrune = tooMany > leeway || Number.parseInt(event.id.slice(-4), 16) % pruneEvery === 0
    const pruned = shouldPrune ? retained.slice(0, Math.max(0, tooMany)) : []
    return {
      when: [],
      then: [
        { kind: 'put', key: eventKey(event.id), value: encodeEvent(event), ttl: eventTtl },
        ...pruned.map(({ id }) => ({ kind: 'delete' as const, key: eventKey(id) })),
      ],
      result: undefined,
    }
  }
