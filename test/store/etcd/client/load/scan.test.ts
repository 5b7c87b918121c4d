import t from 'tap'
import { runAtOnce } from '../../../../../src/lib/async/in-slices.js'
import type { WatchBatch } from '../../../../../src/store/etcd/client/etcd-watch.js'
import { Keyspace } from '../../../../../src/store/etcd/client/keyspace.js'
import type { PageRequest } from '../../../../../src/store/etcd/client/load/pages.js'
import { Scan } from '../../../../../src/store/etcd/client/load/scan.js'
import { eventType, type EtcdKeyValue } from '../../../../../src/store/etcd/client/protocol/etcd-messages.js'
import { propertyRuns } from '../../../../support/property-runs.js'
import { newRandom } from '../../../../support/seeded.js'

const keyValue = (key: string, modRevision = 1, value = Buffer.alloc(0)): EtcdKeyValue => ({
  key: Buffer.from(key),
  value,
  createRevision: 1,
  modRevision,
  version: 1,
})

const sorted = (kvs: Iterable<EtcdKeyValue>): EtcdKeyValue[] => [...kvs].sort((a, b) => a.key.compare(b.key))

function positionOf(kvs: readonly EtcdKeyValue[], key: Buffer): number {
  let low = 0
  for (let high = kvs.length; low < high;) {
    const middle = (low + high) >>> 1
    if (kvs[middle]?.key.compare(key) === -1) low = middle + 1
    else high = middle
  }
  return low
}

/** Responds as etcd does, for which a range end of NUL is unbounded. */
function range(kvs: readonly EtcdKeyValue[], { key, rangeEnd, limit }: PageRequest) {
  const from = positionOf(kvs, key)
  const count = (rangeEnd.equals(Buffer.from([0])) ? kvs.length : positionOf(kvs, rangeEnd)) - from
  return { kvs: kvs.slice(from, from + Math.min(limit, count)), more: count > limit, count }
}

/** Scans a store that does not change. */
function costOf(kvs: readonly EtcdKeyValue[], databaseBytes = 2 ** 30) {
  const scan = new Scan(new Keyspace('m/'), 1, databaseBytes)
  const pageBytes: number[] = []
  let counted = 0
  for (let { page } = scan; page !== undefined; { page } = scan) {
    const response = range(kvs, page)
    counted += response.count
    pageBytes.push(response.kvs.reduce((sum, { value }) => sum + value.length, 0))
    scan.addPage(page, response)
  }
  return { keys: scan.keysRead, counted, pageBytes }
}

void t.test('a scan yields the exact state at its revision, whatever is written or missed meanwhile', async t => {
  const random = newRandom()
  const below = (limit: number): number => Math.floor(random() * limit)
  // UTF-16 and UTF-8 sort the last two differently.
  const letters = ['\0', 'a', 'b', '/', '\u007f', 'é', '\uffff', '😀']
  for (let run = 0; run < propertyRuns(24); run++) {
    const prefix = run % 2 === 0 ? 'm/' : ''
    const randomKey = (): string =>
      (below(20) === 0 ? 'n' : prefix) + Array.from({ length: 1 + below(6) }, () => letters[below(8)]).join('')
    const state = new Map(Array.from({ length: below(7000) }, randomKey).map(key => [key, keyValue(key)]))
    let kvs = sorted(state.values())
    let revision = 1
    const write = (): WatchBatch => {
      revision++
      const keys = new Set([randomKey(), randomKey(), kvs[below(kvs.length)]?.key.toString() ?? 'a'])
      const events = [...keys].map(key => {
        const event = { type: below(2) === 0 ? eventType.put : eventType.delete, kv: keyValue(key, revision) }
        const at = positionOf(kvs, event.kv.key)
        const isPut = event.type === eventType.put
        kvs = kvs.toSpliced(at, kvs[at]?.key.equals(event.kv.key) === true ? 1 : 0, ...(isPut ? [event.kv] : []))
        return event
      })
      return { after: revision - 1, revision, events: events.filter(({ kv }) => kv.key.indexOf(prefix) === 0) }
    }
    // The watch may lag behind the revision at which the scan starts.
    const late = [write(), write(), write()].slice(0, below(4))
    const keyspace = new Keyspace(prefix)
    const scan = new Scan(keyspace, revision, 2 ** 30)
    for (const batch of late) scan.addEvents(batch)
    for (let missed = below(3); scan.page !== undefined;) {
      const batches = Array.from({ length: below(3) }, write)
      if (batches.length === 2 && scan.keysRead > 1000 && missed-- > 0) batches.shift()
      for (const batch of batches) scan.addEvents(batch)
      scan.addPage(scan.page, range(kvs, scan.page))
    }
    const snapshot = runAtOnce(scan.snapshot())
    const expected = kvs
      .map(({ key, modRevision }) => `${key.toString()} ${modRevision}`)
      .filter(line => line.startsWith(prefix) && !line.startsWith(`${prefix}\0`))
    t.equal(snapshot.revision, revision)
    t.equal(snapshot.entries.map(({ key, modified }) => `${prefix}${key} ${modified}`).join(), expected.join())
  }
})

void t.test('the requests of a scan, and the keys that etcd counts, are proportional to the keys', async t => {
  const random = newRandom()
  const randomText = (radix: number): string => random().toString(radix).slice(2)
  const shapes: Readonly<Record<string, (at: number) => string>> = {
    'numbers': at => `kv/app/${at}`,
    'random IDs': () => `kv/${randomText(36)}`,
    'a long common prefix': () => `kv/${'long/'.repeat(40)}${randomText(16)}`,
    'small groups': at => `check/node-${at >> 3}/service:web-${at % 8}`,
    'large groups with long names': at => `kv/${at % 301}/settings/of/the/application/${at}`,
    'wide levels': at => `kv/${String.fromCharCode(33 + (at % 90), 33 + (at % 89))}${at}`,
  }
  const size = 50_000
  for (const [name, keyOf] of Object.entries(shapes)) {
    const cost = costOf(sorted(Array.from({ length: size }, (_, at) => keyValue(`m/${keyOf(at)}`))))
    t.equal(cost.keys, size)
    t.ok(cost.counted < 25 * size, `${name}: ${cost.counted} keys are counted`)
    t.ok(cost.pageBytes.length < size / 50, `${name}: ${cost.pageBytes.length} requests`)
  }
})

void t.test('pages are bounded in bytes, also where large values follow small ones', async t => {
  const large = Buffer.alloc(512 * 1024)
  const small = Array.from({ length: 6400 }, (_, at) => keyValue(`m/a/${at}`))
  const { keys, pageBytes } = costOf(
    sorted([...small, ...Array.from({ length: 884 }, (_, at) => keyValue(`m/b/${at}`, 1, large))]),
  )
  t.equal(keys, 7284)
  const [first = 0, ...others] = pageBytes.filter(bytes => bytes > 0)
  t.ok(first <= 128 * large.length, `the first page of large values has ${first} bytes`)
  t.ok(Math.max(...others) <= 8 * large.length)
  t.equal(others.at(-2), 8 * large.length)
})

void t.test('a small database is read in few pages', async t => {
  const kvs = sorted(Array.from({ length: 10_000 }, (_, at) => keyValue(`m/${at}`)))
  t.equal(costOf(kvs, 2 ** 20).pageBytes.length, 5)
})
