import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { markFormat, openDataDir, removeStaleTempFiles } from '../../../src/app/startup/data-dir.js'
import { writePidFile } from '../../../src/app/lifecycle/pid-file.js'
import { recordDataDir } from '../../../src/app/startup/previous-data-dir.js'
import { persistRole } from '../../../src/app/startup/role-file.js'
import { platform } from '../../../src/lib/platform/index.js'
import { writeFiles } from '../../declared/datacenter.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { needs } from '../../support/needs.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const log = new RecordingLog()

void t.test('only the agent can enter a new data directory', needs('file modes'), async t => {
  const dataDir = path.join(temporaryDirectory(t), 'data')
  await openDataDir(dataDir, new FakeClock(), log).discard()
  t.equal(fs.statSync(dataDir).mode & 0o777, 0o700)
})

void t.test('a data directory of a newer format is neither opened nor marked as older', async t => {
  const dataDir = temporaryDirectory(t)
  const marker = () => fs.readFileSync(path.join(dataDir, 'format.json'), 'utf8')
  markFormat(dataDir, log)
  t.match(JSON.parse(marker()), { format: Number })
  writeFiles(dataDir, { 'format.json': '{"format":99}' })
  t.throws(() => openDataDir(dataDir, new FakeClock(), log), { code: 'DATA_FORMAT' })
  t.throws(markFormat.bind(undefined, dataDir, log), { code: 'DATA_FORMAT' })
  t.strictSame([marker(), fs.readdirSync(dataDir)], ['{"format":99}', ['format.json']])
})

void t.test("only the agent's own temporary files are removed from the data directory", async t => {
  const dataDir = temporaryDirectory(t)
  const own = ['node-id.tmp', 'registered/journal.tmp', 'etcd/members.json.tmp']
  const others = ['notes.tmp', 'node-id', 'registered/journal', 'etcd/0.tmp', 'mine/a.tmp']
  writeFiles(dataDir, Object.fromEntries([...own, ...others].map(name => [name, ''])))
  removeStaleTempFiles(dataDir, log)
  t.strictSame(
    [...own, ...others].filter(name => fs.existsSync(path.join(dataDir, name))),
    others,
  )
})

void t.test('the role file has no auto-join entry, which may hold secrets, and waits for an enrollment', async t => {
  const dataDir = temporaryDirectory(t)
  const cluster = { ...settingsWith().cluster, retryJoin: ['192.0.2.1', 'provider=aws secret_access_key=hunter2'] }
  const settings = settingsWith({ dataDir, dev: false, hasNoRole: false, server: false, cluster })
  persistRole({ ...settings, enrollment: 'pending' })
  t.strictSame(fs.readdirSync(dataDir), [])
  persistRole(settings)
  t.equal(fs.readFileSync(path.join(dataDir, 'role.json'), 'utf8'), '{"role":"client","joined":["192.0.2.1"]}\n')
})

void t.test("another running agent's PID file is neither overwritten nor removed", async t => {
  const file = path.join(temporaryDirectory(t), 'pid')
  const program = process.argv[1] ?? ''
  const other = `${process.pid + 1}\n`
  let commandLine = ['node', program, 'agent']
  t.capture(platform.processes, 'commandLine', () => commandLine)
  const remove = writePidFile(file)
  fs.writeFileSync(file, other)
  t.throws(() => writePidFile(file), { code: 'PID_FILE' })
  remove()
  t.equal(fs.readFileSync(file, 'utf8'), other)
  for (commandLine of [
    ['node', program, 'watch'],
    ['consul', 'agent'],
  ]) {
    fs.writeFileSync(file, other)
    writePidFile(file)()
    t.notOk(fs.existsSync(file), commandLine.join(' '))
  }
})

void t.test('only the agent can enter the directory that records its data directory', needs('file modes'), async t => {
  const directory = path.join(temporaryDirectory(t), 'state')
  t.intercept(process, 'env', { value: { STATE_DIRECTORY: directory } })
  recordDataDir([], { settings: settingsWith({ dataDir: 'data' }), settingOrigin: () => ({}) } as never, log)
  t.equal(fs.statSync(directory).mode & 0o777, 0o700)
})

void t.test(
  'where files inherit permissions, a new data directory is restricted and an existing one is not',
  async t => {
    const dataDir = path.join(temporaryDirectory(t), 'data')
    const restricted: string[] = []
    const restrictCommand = (file: string): undefined => void restricted.push(file)
    t.intercept(platform, 'files', { value: { ...platform.files, restrictCommand } })
    for (const expected of [[dataDir], []]) {
      await openDataDir(dataDir, new FakeClock(), log).discard()
      t.strictSame(restricted.splice(0), expected)
    }
  },
)
