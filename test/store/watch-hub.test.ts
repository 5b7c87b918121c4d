import t from 'tap'
import { deferred } from '../../src/lib/async/deferred.js'
import { revision } from '../../src/store/index.js'
import type { ChangeBatch, StoreChange, StoreEntry } from '../../src/store/index.js'
import { WatchHub } from '../../src/store/watch-hub.js'

/** A WatchHub over a map. Each put or remove publishes one revision. */
function hubOver(limits: { changes: number; bytes: number; deletions: number }) {
  const entries = new Map<string, StoreEntry>()
  let present = 1
  let differences = 0
  const hub = new WatchHub(
    revision(present),
    after => {
      differences++
      return [...entries.values()].filter(({ modified }) => modified > after)
    },
    limits,
  )
  const publish = (change: StoreChange): void => {
    hub.publish({ revision: revision(present), changes: [change] })
  }
  return {
    hub,
    differences: () => differences,
    put: (key: string, size = 1) => {
      const at = revision(++present)
      const entry = { key, value: Buffer.alloc(size), created: entries.get(key)?.created ?? at, modified: at }
      entries.set(key, entry)
      publish({ kind: 'put', entry })
    },
    remove: (key: string) => {
      entries.delete(key)
      publish({ kind: 'delete', key, revision: revision(++present) })
    },
  }
}

const summarize = (batches: readonly ChangeBatch[]): string[] =>
  batches.flatMap(({ changes }) =>
    changes.map(change => (change.kind === 'put' ? `+${change.entry.key}` : `-${change.key}`)),
  )

void t.test(
  'a store watch from a past revision gets each missed change, or their net effect if they are no longer retained',
  t => {
    for (const limits of [
      { changes: 3, bytes: 1e6, deletions: 100 },
      { changes: 100, bytes: 2, deletions: 100 },
    ]) {
      const { hub, put, remove, differences } = hubOver(limits)
      put('a')
      put('b')
      remove('a')
      put('b')
      put('c')
      const late: ChangeBatch[] = []
      hub
        .add(revision(4), batch => {
          late.push(batch)
        })
        .catchUp()
      t.strictSame(summarize(late), ['+b', '+c'])
      t.equal(differences(), 0)
      const later: ChangeBatch[] = []
      const watcher = hub.add(revision(2), batch => {
        later.push(batch)
      })
      t.equal(watcher.behind, true)
      watcher.catchUp()
      watcher.catchUp()
      t.strictSame(summarize(later), ['-a', '+b', '+c'])
      t.equal(later.length, 1)
      t.equal(differences(), 1)
      put('d')
      t.strictSame(summarize(later).at(-1), '+d')
    }
    t.end()
  },
)

void t.test(
  'a store watch from before a compacted deletion is rejected, unless the store was empty at its start revision',
  t => {
    const { hub, put, remove } = hubOver({ changes: 1, bytes: 1e6, deletions: 2 })
    for (const key of ['a', 'b', 'c']) put(key)
    for (const key of ['a', 'b', 'c']) remove(key)
    put('d')
    t.throws(() => hub.add(revision(3), () => undefined), {
      code: 'STORE_COMPACTED',
      message: /after revision 3 .* after 5/,
    })
    const known: ChangeBatch[] = []
    hub
      .add(revision(5), batch => {
        known.push(batch)
      })
      .catchUp()
    t.strictSame(summarize(known), ['-b', '-c', '+d'])
    const whole: ChangeBatch[] = []
    hub
      .add(revision(1), batch => {
        whole.push(batch)
      })
      .catchUp()
    t.strictSame(summarize(whole).at(-1), '+d')
    t.end()
  },
)

void t.test(
  'a key that was deleted and put again is not reported as deleted to a watch from an earlier revision',
  t => {
    const { hub, put, remove } = hubOver({ changes: 1, bytes: 1e6, deletions: 10 })
    put('a')
    remove('a')
    put('a')
    put('b')
    const batches: ChangeBatch[] = []
    hub
      .add(revision(2), batch => {
        batches.push(batch)
      })
      .catchUp()
    t.strictSame(summarize(batches), ['+a', '+b'])
    t.end()
  },
)

void t.test('a store watcher that throws does not prevent delivery to other watchers', async t => {
  const { hub, put } = hubOver({ changes: 10, bytes: 1e6, deletions: 10 })
  const surfaced = new Promise(resolve => {
    process.once('uncaughtException', resolve)
  })
  const seen: ChangeBatch[] = []
  hub.add(revision(1), () => {
    throw new Error('a defect above')
  })
  hub.add(revision(1), batch => {
    seen.push(batch)
  })
  put('a')
  t.strictSame(summarize(seen), ['+a'])
  t.match(await surfaced, { message: 'a defect above' })
})

void t.test('a store watcher that is closed during a delivery receives nothing more', t => {
  const { hub, put } = hubOver({ changes: 10, bytes: 1e6, deletions: 10 })
  const seen: string[] = []
  const first = hub.add(revision(1), () => {
    seen.push('first')
    first.close()
    second.close()
  })
  const second = hub.add(revision(1), () => {
    seen.push('second')
  })
  put('a')
  put('b')
  t.strictSame(seen, ['first'])
  t.end()
})

void t.test('a difference that loads slowly includes the changes that were published meanwhile', async t => {
  const entry = (key: string, at: number): StoreEntry => ({
    key,
    value: Buffer.alloc(1),
    created: revision(at),
    modified: revision(at),
  })
  const loaded = deferred<readonly StoreEntry[]>()
  const hub = new WatchHub(revision(4), () => loaded.promise, { changes: 0, bytes: 0, deletions: 10 })
  const seen: ChangeBatch[] = []
  hub.add(revision(1), batch => seen.push(batch)).catchUp()
  hub.publish({ revision: revision(5), changes: [{ kind: 'put', entry: entry('rewritten', 5) }] })
  hub.publish({ revision: revision(6), changes: [{ kind: 'delete', key: 'deleted', revision: revision(6) }] })
  loaded.resolve([entry('deleted', 2), entry('unchanged', 3)])
  await loaded.promise
  t.strictSame(summarize(seen), ['+unchanged', '+rewritten', '-deleted'])
  t.strictSame(
    seen.map(batch => batch.revision),
    [6],
  )
})
