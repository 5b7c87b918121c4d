import type { ChangeBatch, Store, Subscription } from '../../../src/store/index.js'

/** A store whose watchers receive changes some event loop iterations late, like a server far from the leader. */
export function laggingStore(store: Store, turns: () => number): Store {
  return {
    load: () => store.load(),
    commit: transaction => store.commit(transaction),
    barrier: () => store.barrier(),
    lease: ttl => store.lease(ttl),
    resumeLease: (id, ttl) => store.resumeLease(id, ttl),
    status: () => store.status(),
    close: () => store.close(),
    watch: (after, on): Subscription => {
      let tail = Promise.resolve()
      let closed = false
      const deliver = async (batch: ChangeBatch): Promise<void> => {
        for (let left = turns(); left > 0; left--)
          await new Promise(resolve => {
            setImmediate(resolve)
          })
        if (!closed) on(batch)
      }
      const subscription = store.watch(after, batch => {
        tail = tail.then(() => deliver(batch))
      })
      return {
        close: () => {
          closed = true
          subscription.close()
        },
      }
    },
  }
}
