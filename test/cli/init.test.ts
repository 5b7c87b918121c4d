import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import type { InitPlan } from '../../src/model/cluster-init.js'
import { startApiStub, type StubResponse } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const rejection = { status: 409, body: 'the port is in use', headers: { 'x-muster-hint': 'free it' } }

/** Runs `muster init` against an agent that plans this file, and rejects the restart. */
async function initWith(t: Test, File: string, changes: Partial<InitPlan> = {}, planned?: StubResponse) {
  const Uid = process.geteuid?.() ?? -1
  const Gid = process.getegid?.() ?? -1
  const plan = {
    File,
    State: 'missing',
    Bind: '',
    SetsUi: true,
    SnapshotDirectory: '/backups',
    SetsSnapshots: true,
    Address: '10.0.0.1',
    Uid,
    Gid,
    Warnings: [],
    ...changes,
  }
  const { port } = await startApiStub(t, {
    'GET /v1/agent/init': planned ?? { body: plan },
    'PUT /v1/agent/init': rejection,
  })
  return commandLine(['init'], { port })
}

t.test('muster init removes its new file if the agent rejects it, but no earlier one', async t => {
  const directory = temporaryDirectory(t)
  const file = path.join(directory, '10-init.json5')
  t.match(await initWith(t, file), { code: 1, err: 'Error: the port is in use\n  free it\n' })
  t.strictSame(fs.readdirSync(directory), [])
  fs.writeFileSync(file, 'mine')
  t.match(await initWith(t, file, { State: 'written' }), { code: 1, err: /the port is in use/ })
  t.strictSame(fs.readdirSync(directory), ['10-init.json5'])
})

t.test('muster init does not replace a file that has appeared since the plan', async t => {
  const directory = temporaryDirectory(t)
  const file = path.join(directory, '10-init.json5')
  fs.writeFileSync(file, 'mine')
  t.match(await initWith(t, file), { code: 1, err: /cannot create .*EEXIST/ })
  t.strictSame(fs.readdirSync(directory), ['10-init.json5'])
  t.equal(fs.readFileSync(file, 'utf8'), 'mine')
})

t.test('muster init rejects a response that names another file', async t => {
  t.match(await initWith(t, path.join(temporaryDirectory(t), 'other')), { code: 1, err: /Unexpected response/ })
})

t.test('muster init reports that it cannot use an agent of an earlier release', async t => {
  t.match(await initWith(t, '', {}, { status: 404 }), { code: 1, err: /does not support.*\n.*restart it/ })
})
