import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { open } from 'lmdb'
import t, { type Test } from 'tap'
import { openLmdbStore } from '../../../src/store/index.js'
import { dataFile, pageSize } from '../../../src/store/lmdb/file.js'
import { suspectMetaPages } from '../../../src/store/lmdb/pages.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { always, put } from '../suite.js'

const transactionAt = (page: number): number => page * pageSize + 152

/** Returns the data file as a power cut leaves it. Its last commit wrote the key "last" and the meta page `newer`. */
async function fileAfterPowerCut(t: Test, newer: number): Promise<Buffer> {
  const directory = temporaryDirectory(t)
  const store = await openLmdbStore({ directory })
  for (let count = 0; count < 5 - newer; count++) await store.commit(always(put('first')))
  await store.commit(always(put('last')))
  const bytes = readFileSync(dataFile(directory))
  await store.close()
  t.equal(bytes.readBigUInt64LE(transactionAt(newer)) - bytes.readBigUInt64LE(transactionAt(1 - newer)), 1n)
  return bytes
}

function directoryWith(t: Test, bytes: Buffer): string {
  const directory = temporaryDirectory(t)
  writeFileSync(dataFile(directory), bytes)
  return directory
}

async function keysIn(directory: string, onMetaPageDropped = () => undefined): Promise<readonly string[]> {
  const store = await openLmdbStore({ directory, onMetaPageDropped })
  const { entries } = await store.load()
  await store.close()
  return entries.map(({ key }) => key)
}

void t.test('a lost meta page is damage, and drop-damaged continues from the other one', async t => {
  for (const [newer, lost, filler] of [
    [1, 1, 0],
    [0, 0, 0],
    [1, 0, 0x71],
    [0, 1, 0x71],
  ] as const) {
    const bytes = (await fileAfterPowerCut(t, newer)).fill(filler, lost * pageSize, (lost + 1) * pageSize)
    const directory = directoryWith(t, bytes)
    await t.rejects(keysIn(directory), {
      code: 'STORE_FAILED',
      message: /is damaged: a meta page of data\.mdb is invalid, so the last writes may be lost$/,
      hint: /create the empty file \S+drop-damaged and restart/,
    })
    t.ok(readFileSync(dataFile(directory)).equals(bytes), 'the file is unchanged')

    const consent = join(directory, 'drop-damaged')
    writeFileSync(consent, '')
    let reports = 0
    const expected = lost === newer ? ['first'] : ['first', 'last']
    t.strictSame(await keysIn(directory, () => void reports++), expected)
    t.equal(reports, 1)
    t.equal(existsSync(consent), false)
    t.strictSame(await keysIn(directory), expected, 'the next start needs no consent')
  }
})

void t.test('a wrong transaction number in a meta page is damage', async t => {
  for (const page of [0, 1]) {
    const bytes = (await fileAfterPowerCut(t, page)).fill(0, transactionAt(page), (page + 1) * pageSize)
    await t.rejects(keysIn(directoryWith(t, bytes)), { message: /the two meta pages of data\.mdb contradict/ })
  }
})

void t.test('a new file, a compacted copy and a meta page that LMDB has written again are not suspect', async t => {
  const directory = temporaryDirectory(t)
  const database = open({ path: directory, noSubdir: false, pageSize, overlappingSync: false })
  t.strictSame(suspectMetaPages(directory), [])
  for (let value = 0; value < 4; value++) {
    database.putSync('key', value)
    t.strictSame(suspectMetaPages(directory), [])
  }
  const copy = temporaryDirectory(t)
  await database.backup(copy, true)
  await database.close()
  t.strictSame(suspectMetaPages(copy), [])

  // An earlier release went on after the loss of the second page. A commit writes that page without its first bytes.
  const bytes = (await fileAfterPowerCut(t, 1)).fill(0, pageSize, pageSize + 40)
  t.strictSame(await keysIn(directoryWith(t, bytes)), ['first', 'last'])
})
