// @requires linux
import { spawn } from 'node:child_process'
import fs from 'node:fs'
import { createRequire } from 'node:module'
import type * as Esbuild from 'esbuild'
import t from 'tap'
import { assertUsable } from '../../../src/deploy/copy/index.js'
import { hasExited } from '../../support/processes.js'
import { until } from '../../support/until.js'
import { never, Site } from './support.js'

// Tests are bundled, which esbuild does not allow for itself.
const { build } = createRequire(import.meta.url)('esbuild') as typeof Esbuild

void t.test("the user's commands get the variables, and run in the working directory", async t => {
  const site = new Site(t, {}, {})
  const print = 'echo "$MUSTER_HOST,$MUSTER_SOURCE,$MUSTER_TARGET,$MUSTER_USER"'
  const machines = site.machines({ target: '/a b', copy: `${print} > copy`, restartCommand: `${print} > restart` })
  t.equal(await machines.copy('$(web)', '/source', 'revision', never), undefined)
  t.equal(await machines.restart('$(web)', '/source', never), undefined)
  for (const name of ['copy', 'restart']) t.equal(site.read(name), '$(web),/source,/a b,root\n')
})

void t.test('a failure has the end of the output, without secrets', async t => {
  const site = new Site(t, {}, {})
  site.env.MUSTER_HTTP_TOKEN = 'of-the-environment'
  const copy = 'seq 100000; echo "$MUSTER_HTTP_TOKEN http://a/?token=of-a-url"; exit 3'
  const failure = await site.copy('files', { copy })
  t.match(failure, { cause: 'other', reason: 'exit status 3', output: /100000\n<hidden> \S+token=<hidden>$/ })
  t.equal(failure?.output.length, 2000)
})

void t.test('a program that takes too long is stopped', async t => {
  const machines = new Site(t, {}, {}).machines({ copy: 'sleep 600' }, 100)
  t.match(await machines.copy('web', '', 'files', never), { reason: 'it has not ended within 0.1 s' })
})

void t.test('eight programs run at a time, and an abort waits for those that run', async t => {
  const site = new Site(t, {}, {})
  const command = `trap 'sleep 0.2; rm "target/$MUSTER_HOST"; exit' TERM; sleep 600 & : > "target/$MUSTER_HOST"; wait`
  const machines = site.machines({ copy: command, restartCommand: command })
  const running = (): readonly string[] => fs.readdirSync(site.at('target'))
  const first = new AbortController()
  const rest = new AbortController()
  const copies = Array.from({ length: 8 }, (_, i) => machines.copy(`h${i}`, '', 'files', first.signal))
  const dropped = new AbortController()
  const waiting = machines.copy('dropped', '', 'files', dropped.signal)
  const restart = machines.restart('last', '', rest.signal)
  await until('eight run', () => running().length >= 8)
  dropped.abort(new Error('dropped'))
  await t.rejects(waiting, { message: 'dropped' })
  t.equal(running().length, 8)

  first.abort(new Error('interrupted'))
  await Promise.all(copies.map(copy => t.rejects(copy, { message: 'interrupted' })))
  t.notOk(running().some(name => name !== 'last'))
  await until('the restart runs', () => running().includes('last'))
  rest.abort()
  await t.rejects(restart)
})

void t.test('a copy ends when the process that started it is killed', async t => {
  const site = new Site(t, {}, {})
  const contents = `import { Machines } from './src/deploy/copy/index.ts'
    new Machines({ copy: 'sleep 600 & echo $! > pid; wait' }, { env: process.env, cwd: '.', timeoutMs: 600000 })
      .copy('web', '', 'files', new AbortController().signal)`
  const outfile = site.at('command.mjs')
  const banner = { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url)" }
  await build({ stdin: { contents, resolveDir: '.' }, banner, bundle: true, platform: 'node', format: 'esm', outfile })
  const command = spawn(process.execPath, [outfile], { cwd: site.root, env: site.env, stdio: 'inherit' })
  const pid = await until('the copy runs', () => fs.existsSync(site.at('pid')) && Number(site.read('pid')))
  command.kill('SIGKILL')
  await until('the copy has ended', () => hasExited(pid))
  t.pass()
})

void t.test('rejects missing programs, and a user or a target that is not plain', async t => {
  const site = new Site(t, {}, {})
  const usable =
    (access: Parameters<Site['access']>[0], env = site.env) =>
    () => {
      assertUsable(site.access(access), env)
    }
  t.doesNotThrow(usable({ user: '' }))
  t.doesNotThrow(usable({ copy: 'true', user: 'a b', target: '/a b' }, {}))
  t.throws(usable({}, {}), { message: /^rsync and ssh are not installed/ })
  t.throws(usable({}, { RSYNC_RSH: './ssh' }), { message: /^rsync is not installed/ })
  t.throws(usable({ user: '-v' }), { code: 'USAGE' })
  t.throws(usable({ target: "/a'b" }), { code: 'USAGE' })
  t.throws(usable({ copy: 'true', target: 'relative' }), { code: 'USAGE' })
})
