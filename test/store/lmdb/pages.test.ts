import { closeSync, openSync, readFileSync, writeSync } from 'node:fs'
import { open } from 'lmdb'
import t from 'tap'
import { dataFile, pageSize } from '../../../src/store/lmdb/file.js'
import { hasOverwrittenFreeList } from '../../../src/store/lmdb/pages.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const openIn = (path: string) => open({ path, noSubdir: false, pageSize, overlappingSync: false, noSync: true })

void t.test('a new LMDB file has an intact free list', async t => {
  const directory = temporaryDirectory(t)
  await openIn(directory).close()
  t.equal(hasOverwrittenFreeList(directory), false)
})

void t.test('the branch, leaf and overflow pages of the free list are checked, and no others', async t => {
  const directory = temporaryDirectory(t)
  const database = openIn(directory)
  database.transactionSync(() => {
    for (let key = 0; key < 1200; key++) database.putSync(key, Buffer.alloc(3000))
  })
  // A reader prevents the reuse of pages, so the list grows: by one long record, and then by many short ones.
  const reader = database.useReadTransaction()
  database.transactionSync(() => {
    for (let key = 0; key < 1200; key += 2) database.removeSync(key)
  })
  for (let value = 0; value < 150; value++) database.putSync('key', value)
  reader.done()
  const { free } = database.getStats() as { free: Record<string, number> }
  await database.close()
  t.match(free, { treeBranchPageCount: 1, overflowPages: 2 })
  t.equal(hasOverwrittenFreeList(directory), false)

  const sound = readFileSync(dataFile(directory))
  const file = openSync(dataFile(directory), 'r+')
  t.teardown(() => {
    closeSync(file)
  })
  let reported = 0
  for (let at = 2 * pageSize; at < sound.length; at += pageSize) {
    writeSync(file, Buffer.alloc(pageSize, 0x71), 0, pageSize, at)
    if (hasOverwrittenFreeList(directory)) reported++
    writeSync(file, sound, at, pageSize, at)
  }
  t.equal(reported, Number(free.treeLeafPageCount) + 2, 'the leaves, the branch and the first overflow page')
})
