import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { saveReplacedState, spaceForRestore } from '../../src/backup/index.js'
import { MusterError } from '../../src/lib/errors.js'
import { revision } from '../../src/store/index.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const state = { revision: revision(7), entries: [] }
const origin = { datacenter: 'dc1', term: 1, now: 5 }

void t.test("a copy that takes the store's room, or the snapshot's, is deleted again", async t => {
  const dataDir = temporaryDirectory(t)
  const files = () => fs.readdirSync(path.join(dataDir, 'before-restore'))
  const save = (free: number, assertRoom = (): void => undefined) =>
    saveReplacedState(
      dataDir,
      { state, assertRoom },
      { origin, space: { free, reserved: 1e6 }, signal: new AbortController().signal },
    )
  await t.rejects(save(1e6 + 100), { message: /must leave 1 MB for the store; nothing was restored/, hint: /-no-copy/ })
  const lacksRoomWithCopy = (): void => {
    if (files().length > 0) throw new MusterError('RESTORE_NO_ROOM', '')
  }
  await t.rejects(save(2e6, lacksRoomWithCopy), { message: /no room for both that copy and the snapshot/ })
  t.strictSame(files(), [])
  t.equal(await save(2e6), path.join(dataDir, 'before-restore', '1_1-7-5.snap'))
})

void t.test("a restore needs room on the disk for the log and the database of the server's own etcd", async t => {
  const dataDir = temporaryDirectory(t)
  await t.rejects(spaceForRestore({ dataDir, engine: 'etcd' }, 2 ** 50), { code: 'RESTORE_NO_ROOM' })
  const ofEtcd = await spaceForRestore({ dataDir, engine: 'etcd' }, 1000)
  const ofExternal = await spaceForRestore({ dataDir, engine: 'external' }, 2 ** 50)
  t.equal(Math.round(ofEtcd.reserved - ofExternal.reserved), 2000)
})
