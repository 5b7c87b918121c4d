// @requires coreutils
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { open } from 'lmdb'
import t from 'tap'
import { encodeRecord } from '../../../src/store/lmdb/record.js'
import { revision as toRevision } from '../../../src/store/store.js'
import { MusterError } from '../../../src/lib/errors.js'
import { openLmdbStore } from '../../../src/store/index.js'
import { pageSize } from '../../../src/store/lmdb/file.js'
import { findDamage } from '../../../src/store/lmdb/scan.js'
import type { Store } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { propertyRuns } from '../../support/property-runs.js'
import { newRandom } from '../../support/seeded.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { always, put } from '../suite.js'

/**
 * Creates a store that uses every structure of the data file: a B-tree with several levels, long keys, overflow pages
 * and freed pages.
 */
async function fill(directory: string): Promise<void> {
  const store = await openLmdbStore({ directory })
  const value = (i: number): string => `${i}`.repeat(i % 50 === 0 ? 3000 : i % 20)
  await Promise.all(
    Array.from({ length: 400 }, (_, i) =>
      store.commit(always(put(`key/${i}${'x'.repeat(i % 3 === 0 ? 150 : 0)}`, value(i)))),
    ),
  )
  await store.commit(always(put('long'.repeat(600), 'kept by the hash of its key')))
  for (let i = 0; i < 400; i += 5) await store.commit(always({ kind: 'delete', key: `key/${i}` }))
  await store.close()
}

const contentOf = async (store: Store): Promise<readonly string[]> =>
  (await store.load()).entries.map(({ key, value, created, modified }) =>
    [key, Buffer.from(value).toString('hex'), created, modified].join(),
  )

void t.test('an overwritten LMDB page is reported as damage unless no data is affected', async t => {
  const directory = temporaryDirectory(t)
  await fill(directory)
  const file = join(directory, 'data.mdb')
  const read = async (): Promise<string> => {
    const store = await openLmdbStore({ directory })
    const content = await contentOf(store)
    await store.close()
    return content.join()
  }
  const content = await read()
  const sound = readFileSync(file)
  const random = newRandom()
  let reported = 0
  for (let round = 0; round < propertyRuns(48); round++) {
    const page = Math.floor((random() * sound.length) / pageSize)
    const damaged = Buffer.from(sound)
    for (let at = page * pageSize; at < (page + 1) * pageSize; at++) damaged[at] = round % 2 === 0 ? 0 : random() * 256
    writeFileSync(file, damaged)
    rmSync(join(directory, 'closed'), { force: true })
    const outcome = await read().catch((error: unknown) => error)
    if (outcome instanceof MusterError && outcome.message.includes('is damaged')) reported++
    else t.ok(outcome === content, `page ${page} is unused: ${String(outcome).slice(0, 200)}`)
  }
  t.ok(reported > 0, `${reported} reported`)
})

/** Each of the two meta pages has the root of the free list at byte 88, and its transaction's ID at byte 152. */
function freeListRoot(bytes: Buffer): number {
  const meta = bytes.readBigUInt64LE(152) > bytes.readBigUInt64LE(pageSize + 152) ? 0 : pageSize
  return Number(bytes.readBigUInt64LE(meta + 88))
}

void t.test('a damaged list of free pages is reported before the first write can crash the process', async t => {
  const directory = temporaryDirectory(t)
  await fill(directory)
  const file = join(directory, 'data.mdb')
  const sound = readFileSync(file)
  const start = freeListRoot(sound) * pageSize
  const random = newRandom()
  const overwritten = Array.from({ length: propertyRuns(64) }, () =>
    Buffer.from(sound).fill(
      Buffer.from(Array.from({ length: pageSize }, () => random() * 256)),
      start,
      start + pageSize,
    ),
  )
  // A trial write succeeds with the first of these, and the second has an intact header.
  const wrongNumber = Buffer.from(sound).fill(0x71, start, start + 8)
  const zeroedRecords = Buffer.from(sound).fill(0, start + 24, start + pageSize)
  for (const damaged of [wrongNumber, zeroedRecords, ...overwritten]) {
    writeFileSync(file, damaged)
    await t.rejects(openLmdbStore({ directory }), { code: 'STORE_FAILED', message: /is damaged: / })
    t.ok(readFileSync(file).equals(damaged), 'the file is unchanged')
  }
  writeFileSync(file, sound)
  t.equal(await findDamage(directory), undefined)
  t.ok(readFileSync(file).equals(sound), 'the scan does not change an intact file')
})

void t.test('an empty, truncated or missing data.mdb is reported as damage, not opened as a new store', async t => {
  const cases: readonly [string, RegExp, (directory: string) => void][] = [
    [
      'emptied',
      /damaged: data\.mdb is empty \(0 bytes\)/,
      directory => {
        truncateSync(join(directory, 'data.mdb'), 0)
      },
    ],
    [
      'cut short',
      /is damaged: /,
      directory => {
        truncateSync(join(directory, 'data.mdb'), 3 * pageSize)
      },
    ],
    [
      'cut within a page',
      /is damaged: /,
      directory => {
        truncateSync(join(directory, 'data.mdb'), 100)
      },
    ],
    [
      'data.mdb is missing',
      /damaged: data\.mdb is missing, and lock\.mdb/,
      directory => {
        rmSync(join(directory, 'data.mdb'))
      },
    ],
    [
      'data.mdb is a pipe',
      /damaged: data\.mdb is a pipe \(FIFO\) and not a file/,
      directory => {
        pipe(join(directory, 'data.mdb'))
      },
    ],
    [
      'lock.mdb is a pipe',
      /damaged: lock\.mdb is a pipe/,
      directory => {
        pipe(join(directory, 'lock.mdb'))
      },
    ],
    [
      'data.mdb is a directory',
      /damaged: data\.mdb is a directory/,
      directory => {
        rmSync(join(directory, 'data.mdb'))
        mkdirSync(join(directory, 'data.mdb'))
      },
    ],
  ]
  for (const [name, message, damage] of cases) {
    const directory = temporaryDirectory(t)
    await fill(directory)
    damage(directory)
    await t.rejects(
      openLmdbStore({ directory }),
      { code: 'STORE_FAILED', message, hint: /move it away.*muster snapshot restore FILE/ },
      name,
    )
  }
})

const pipe = (file: string): void => {
  rmSync(file, { force: true })
  spawnSync('mkfifo', [file])
}

void t.test('a corrupt lock.mdb or leftover temporary files do not prevent opening the LMDB store', async t => {
  const directory = temporaryDirectory(t)
  await fill(directory)
  writeFileSync(join(directory, 'lock.mdb'), Buffer.alloc(8192, 0xa5))
  let store = await openLmdbStore({ directory })
  t.equal((await store.load()).entries.length, 348)
  await store.close()
  const fresh = temporaryDirectory(t)
  mkdirSync(join(fresh, 'killed-while-it-was-made.new.tmp'))
  writeFileSync(join(fresh, 'room.tmp'), 'x')
  store = await openLmdbStore({ directory: fresh })
  t.strictSame(readdirSync(fresh).sort(), ['data.mdb', 'lock.mdb'], 'the temporary files are removed')
  await store.close()
})

/** Overwrites the start of each occurrence of `whole` with `spoilt`, and returns the number of occurrences. */
function spoil(bytes: Buffer, whole: string, spoilt: string): number {
  let count = 0
  for (let at = bytes.indexOf(whole); at >= 0; at = bytes.indexOf(whole, at + 1)) {
    bytes.write(spoilt, at)
    count++
  }
  return count
}

void t.test(
  'an LMDB record with a bad checksum is reported by key, and dropped if a file named drop-damaged exists',
  async t => {
    const directory = temporaryDirectory(t)
    await fill(directory)
    const file = join(directory, 'data.mdb')
    const bytes = readFileSync(file)
    for (const [whole, spoilt] of [
      ['kept by the hash', 'KEPT'],
      ['151515151515151', '16'],
    ] as const) {
      t.ok(spoil(bytes, whole, spoilt) > 0)
    }
    writeFileSync(file, bytes)
    const damaged = {
      code: 'STORE_FAILED',
      message: /damaged: the record of key "key\/\d*151?\d*x*" has a bad checksum/,
      hint: /create the empty file \S+drop-damaged and restart/,
    }
    await t.rejects(openLmdbStore({ directory }), damaged)
    await t.rejects(openLmdbStore({ directory }), damaged, 'trying again changes nothing')

    writeFileSync(join(directory, 'drop-damaged'), '')
    let dropped: readonly string[] = []
    const store = await openLmdbStore({
      directory,
      onRecordsDropped: keys => {
        dropped = keys
      },
    })
    t.match(dropped.at(-1), /^with the long name of hash [0-9a-f]{64}$/)
    t.equal((await store.load()).entries.length, 348 - dropped.length)
    await store.close()
    t.equal(readdirSync(directory).includes('drop-damaged'), false, 'the drop-damaged file is removed')
    const again = await openLmdbStore({ directory })
    t.equal((await again.load()).entries.length, 348 - dropped.length)
    await again.close()
  },
)

/** Encodes a record in format 1, which has no checksum. */
function format1Record(
  created: number,
  modified: number,
  value: string,
  lease?: { readonly id: string; readonly ttl: number },
): Buffer {
  const head = Buffer.alloc(13)
  head[0] = 0x10 | (lease === undefined ? 0 : 1)
  head.writeUIntBE(created, 1, 6)
  head.writeUIntBE(modified, 7, 6)
  if (lease === undefined) return Buffer.concat([head, Buffer.from(value)])
  const ttl = Buffer.alloc(8)
  ttl.writeDoubleBE(lease.ttl)
  return Buffer.concat([head, Buffer.from([lease.id.length]), Buffer.from(lease.id), ttl, Buffer.from(value)])
}

const openRaw = (directory: string) =>
  open<Buffer, Buffer>({
    path: directory,
    noSubdir: false,
    encoding: 'binary',
    keyEncoding: 'binary',
    pageSize,
    overlappingSync: false,
    eventTurnBatching: false,
  })

async function writeFormat1Store(directory: string, records: number): Promise<void> {
  const database = openRaw(directory)
  await database.batch(() => {
    void database.put(Buffer.from('mformat'), Buffer.from('muster-store-1'))
    void database.put(Buffer.from('mrevision'), Buffer.from([0, 0, 0, 0, 0xff, 0xff]))
    for (let i = 0; i < records; i++)
      void database.put(Buffer.from(`kold/${i}`), format1Record(2 + i, 2 + i, `value ${i}`))
    void database.put(Buffer.from('kleased'), format1Record(7, 9, 'with a lease', { id: 'the-lease', ttl: 15_000 }))
  })
  await database.close()
}

void t.test('an interrupted migration of an LMDB store from format 1 resumes', async t => {
  const directory = temporaryDirectory(t)
  await writeFormat1Store(directory, 3)
  const database = openRaw(directory)
  const key = Buffer.from('kold/0')
  const state = { created: toRevision(2), modified: toRevision(2), lease: undefined }
  await database.put(key, encodeRecord(key, 'old/0', state, undefined, Buffer.from('value 0')))
  await database.close()
  const store = await openLmdbStore({ directory })
  const values = (await store.load()).entries.map(({ value }) => Buffer.from(value).toString())
  t.strictSame(values, ['with a lease', 'value 0', 'value 1', 'value 2'])
  await store.close()
})

void t.test('opening a format 1 LMDB store adds checksums and changes no entries', async t => {
  const directory = temporaryDirectory(t)
  await writeFormat1Store(directory, 12_000)
  const clock = new FakeClock()
  for (const time of ['first', 'second']) {
    const store = await openLmdbStore({ directory, clock })
    const { revision, entries } = await store.load()
    t.equal(revision, 0xffff, time)
    t.equal(entries.length, 12_001)
    const leased = entries.find(({ key }) => key === 'leased')
    t.match(leased, { created: 7, modified: 9 })
    t.equal(Buffer.from(leased?.value ?? []).toString(), 'with a lease')
    t.ok(
      entries.every(
        ({ key, value, modified }) =>
          key === 'leased'
          || (Buffer.from(value).toString() === `value ${key.slice(4)}` && modified === 2 + Number(key.slice(4))),
      ),
    )
    await store.close()
  }
  const bytes = readFileSync(join(directory, 'data.mdb'))
  const spoilt = Buffer.from(bytes)
  t.ok(spoil(spoilt, 'value 77', 'VALUE') > 0)
  writeFileSync(join(directory, 'data.mdb'), spoilt)
  await t.rejects(openLmdbStore({ directory }), {
    code: 'STORE_FAILED',
    message: /the record of key "old\/77\d*" has a bad checksum/,
  })
})

void t.test(
  "writes are rejected while the LMDB store's directory is moved or replaced, and resume when it is back",
  async t => {
    const parent = temporaryDirectory(t)
    const directory = join(parent, 'store')
    const clock = new FakeClock()
    const reports: (string | undefined)[] = []
    const store = await openLmdbStore({
      directory,
      clock,
      report: error => {
        reports.push(error?.message)
      },
    })
    await store.commit(always(put('a')))
    t.match(await store.status(), { writable: true, reason: undefined })

    renameSync(directory, join(parent, 'elsewhere'))
    await clock.advance(5_001)
    t.match(
      reports,
      [/is rejecting writes: its data\.mdb was removed or moved away, so writes would be lost/],
      'the move is detected without a write',
    )
    await t.rejects(store.commit(always(put('b'))), {
      code: 'STORE_DISPLACED',
      status: 500,
      hint: /put the directory back/,
    })
    t.match(await store.status(), { writable: false, reason: /removed or moved away/ })

    cpSync(join(parent, 'elsewhere'), directory, { recursive: true })
    await t.rejects(store.commit(always(put('c'))), { code: 'STORE_DISPLACED', message: /replaced by another file/ })

    rmSync(directory, { recursive: true })
    renameSync(join(parent, 'elsewhere'), directory)
    await clock.advance(5_001)
    t.equal(reports.at(-1), undefined, 'the recovery is reported too')
    t.equal(reports.length, 3)
    t.equal((await store.commit(always(put('d')))).ok, true)
    t.strictSame(
      (await store.load()).entries.map(({ key }) => key),
      ['a', 'd'],
    )
    await store.close()
  },
)
