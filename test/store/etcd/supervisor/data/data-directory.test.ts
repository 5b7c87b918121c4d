// @requires linux
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { discardEtcdData } from '../../../../../src/store/etcd/supervisor/data/data-directory.js'
import { LockedDirectory } from '../../../../../src/store/etcd/supervisor/data/locked-directory.js'
import { recoverWal } from '../../../../../src/store/etcd/supervisor/data/wal-recovery.js'
import { EtcdLogParser } from '../../../../../src/store/etcd/supervisor/logs/log-parser.js'
import { FakeClock } from '../../../../support/fake-clock.js'
import { recordFlushes } from '../../../../support/flushes.js'
import { RecordingLog } from '../../../../support/recording-log.js'
import { temporaryDirectory } from '../../../../support/temporary-directory.js'

void t.test('the last discarded data and all diverged data are retained, and each move is flushed', async t => {
  const directory = temporaryDirectory(t)
  const flushed = await recordFlushes(t, directory)
  for (const options of [{ hasDiverged: true }, { hasDiverged: true }, {}, {}, { erase: true }]) {
    fs.mkdirSync(path.join(directory, 'data'))
    discardEtcdData(directory, options)
    t.strictSame(flushed.splice(0), ['.'], JSON.stringify(options))
  }
  t.strictSame(fs.readdirSync(directory).sort(), ['diverged-1', 'diverged-2', 'former-2'])
})

void t.test("a locked directory cannot be locked again, and a release does not remove another's lock", async t => {
  const directory = temporaryDirectory(t)
  const open = () =>
    new LockedDirectory(directory, () => new EtcdLogParser(directory, new FakeClock(), new RecordingLog()))
  const first = open()
  const second = open()
  const third = open()
  const locked = { code: 'ETCD_LOCKED' }
  first.acquire()
  t.throws(second.acquire.bind(second), locked)
  fs.renameSync(path.join(directory, 'owner.json'), path.join(directory, 'moved'))
  second.acquire()
  t.strictSame([first.isIntact, second.isIntact], [false, true])
  first.release()
  t.throws(third.acquire.bind(third), locked)
  second.release()
  t.notOk(fs.existsSync(path.join(directory, 'owner.json')))
})

void t.test('the WAL of an untested etcd version is not edited', async t => {
  const log = new RecordingLog()
  await recoverWal(temporaryDirectory(t), '4.0.0', log)
  t.match(log.messages('warn'), [/^not editing the WAL/])
})
