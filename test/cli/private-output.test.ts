// @requires posix
// The files in which commands store secrets, or data that ACLs protect.
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { writeInitFile } from '../../src/cli/cluster/init/init-file.js'
import { baselineFile, baselineFiles } from '../../src/consumers/standalone/record-files.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { assertPrivateMode } from '../support/file-mode.js'
import { recordFlushes } from '../support/flushes.js'
import { needs } from '../support/needs.js'
import { RecordingLog } from '../support/recording-log.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const Uid = process.geteuid?.() ?? -1
const Gid = process.getegid?.() ?? -1
const initPlan = (File: string) =>
  ({
    File,
    Uid,
    Gid,
    State: 'missing',
    Address: '',
    Bind: '',
    SetsUi: false,
    SnapshotDirectory: '',
    SetsSnapshots: false,
    Warnings: [],
    Proof: '',
  }) as const

void t.test("init's file is private and durable, and never replaces one", needs('Linux'), async t => {
  const folder = temporaryDirectory(t)
  const plan = initPlan(path.join(folder, 'init.json5'))
  const flushed = await recordFlushes(t, folder)
  writeInitFile(plan)
  t.match(flushed.join(), /^\.init-.*\.tmp,\.$/)
  assertPrivateMode(t, plan.File)
  const secrets = fs.readFileSync(plan.File, 'utf8')
  t.throws(writeInitFile.bind(undefined, plan), { code: 'INIT_FILE' })
  t.strictSame([fs.readdirSync(folder), fs.readFileSync(plan.File, 'utf8')], [['init.json5'], secrets])
})

void t.test("an agent whose user does not own the directory can read init's file only through its group", async t => {
  const plan = { ...initPlan(path.join(temporaryDirectory(t), 'init.json5')), Uid: Uid + 1 }
  writeInitFile(plan)
  const { uid, gid, mode } = fs.statSync(plan.File)
  t.strictSame([uid, gid, mode & 0o777], [Uid, Gid, 0o640])
})

void t.test("a template's record of ACL filtering is private, and is not written through a link", async t => {
  const folder = temporaryDirectory(t)
  const destination = path.join(folder, 'out')
  const other = path.join(folder, 'other')
  fs.writeFileSync(other, 'old')
  fs.symlinkSync(other, `${baselineFile(destination)}-new`)
  baselineFiles(() => true, new RecordingLog()).set(destination, 'names')
  assertPrivateMode(t, baselineFile(destination))
  t.equal(fs.readFileSync(other, 'utf8'), 'old')
})

void t.test("muster debug's archive is private, and overwrites no file", async t => {
  const cwd = temporaryDirectory(t)
  fs.writeFileSync(path.join(cwd, 'out.tar.gz'), 'old')
  const { port } = await startApiStub(t, { 'GET /v1/agent/self': { body: { Config: { Version: '1' } } } })
  const { err } = await commandLine(['debug', '-capture=agent', '-output=out'], { port, cwd })
  t.match(err, /out.tar.gz already exists/)
  t.equal(fs.readFileSync(path.join(cwd, 'out.tar.gz'), 'utf8'), 'old')
  await commandLine(['debug', '-capture=agent', '-output=new'], { port, cwd })
  assertPrivateMode(t, path.join(cwd, 'new.tar.gz'))
})

void t.test("muster debug's directory and its files are private", async t => {
  const cwd = temporaryDirectory(t)
  const { port } = await startApiStub(t, { 'GET /v1/agent/self': { body: { Config: { Version: '1' } } } })
  const debug = () => commandLine(['debug', '-capture=agent', '-archive=false', '-output=out'], { port, cwd })
  await debug()
  t.equal(fs.statSync(path.join(cwd, 'out')).mode & 0o777, 0o700)
  assertPrivateMode(t, path.join(cwd, 'out/agent.json'))
  t.match((await debug()).err, /out already exists/)
})
