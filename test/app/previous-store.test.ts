import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { PreviousStore } from '../../src/app/roles/previous-store.js'
import { Catalog, kvPut } from '../../src/catalog/index.js'
import { systemClock as clock } from '../../src/lib/async/clock.js'
import { openLmdbStore } from '../../src/store/index.js'
import { settingsWith } from '../http/support/settings.js'
import { RecordingLog } from '../support/recording-log.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

async function writeStore(dataDir: string, keys: readonly string[]): Promise<void> {
  const store = await openLmdbStore({ directory: path.join(dataDir, 'store') })
  const catalog = await Catalog.open({ store, clock })
  for (const key of keys) await catalog.execute(kvPut({ key, value: Buffer.from('x'), flags: 0n }))
  catalog.close()
  await store.close()
}

const inspect = (dataDir: string, log = new RecordingLog()) =>
  PreviousStore.inspect({
    settings: { ...settingsWith(), dataDir },
    declared: { objects: new Map() },
    nodeId: 'id',
    clock,
    log,
  })

void t.test('a cluster server warns of data left in its old single-server store, until it is deleted', async t => {
  const dataDir = temporaryDirectory(t)
  const log = new RecordingLog()
  t.equal(await inspect(dataDir), undefined)
  await writeStore(dataDir, [])
  ;(await inspect(dataDir, log))?.markUnused()
  t.strictSame(log.lines, [])

  await writeStore(dataDir, ['a', 'b'])
  const previous = await inspect(dataDir, log)
  t.strictSame([previous?.summary, previous?.unused], [{ records: 2, revision: 3 }, undefined])
  previous?.markUnused()
  const directory = path.join(dataDir, 'store')
  t.match(log.lines, [{ level: 'warn', fields: { directory, contents: 'keys: 2', remedy: /muster import/ } }])
  fs.rmSync(directory, { recursive: true })
  t.equal(previous?.unused, undefined)
})

void t.test('an unreadable LMDB store, left from running as a single server, is assumed to contain data', async t => {
  const dataDir = temporaryDirectory(t)
  await writeStore(dataDir, [])
  fs.truncateSync(path.join(dataDir, 'store/data.mdb'))
  t.equal((await inspect(dataDir))?.summary.records, 1)
})

void t.test('an LMDB directory imported into etcd is renamed without overwriting an older store.imported', async t => {
  const dataDir = temporaryDirectory(t)
  for (const key of ['first', 'second']) {
    await writeStore(dataDir, [key])
    ;(await inspect(dataDir))?.onImported()
  }
  t.strictSame(fs.readdirSync(dataDir).sort(), ['store.imported', 'store.imported-2'])
})
