import { compareText } from '../lib/text/text-order.js'
import { EmbeddedStore, type EmbeddedOptions, type Engine } from './embedded.js'
import { revision, type Entry, type Store } from './store.js'

/**
 * Opens an in-memory store, used by `agent -dev` and in tests. The store takes ownership of committed values; the
 * caller must not modify them.
 */
export function openMemoryStore(options: EmbeddedOptions = {}): Store {
  // Revision 1 is the empty store, as in etcd: an index is never 0.
  return new EmbeddedStore({ engine: memoryEngine(), revision: revision(1), keys: [], leases: new Map() }, options)
}

function memoryEngine(): Engine {
  const held = new Map<string, Entry>()
  return {
    name: 'memory',
    entries: after =>
      [...held.values()].filter(entry => entry.modified > after).sort((a, b) => compareText(a.key, b.key)),
    write: finals => {
      for (const [key, final] of finals) {
        if (final === undefined) held.delete(key)
        else held.set(key, { key, value: final.value, created: final.state.created, modified: final.state.modified })
      }
      return Promise.resolve()
    },
    fault: () => undefined,
    close: () => {
      held.clear()
      return Promise.resolve()
    },
  }
}
