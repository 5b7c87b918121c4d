// @requires posix coreutils
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { flagsIn, launchArguments } from '../../../bench/support/launch.js'
import { program } from '../../support/agent-process.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const flags = launchArguments(program).slice(0, -1)

/** Runs the launcher on a program that prints Node's flags, its own arguments and what children would inherit. */
async function launch(t: Test, NODE_OPTIONS: string): Promise<unknown> {
  const tree = temporaryDirectory(t)
  const lib = path.join(tree, 'lib/muster')
  fs.cpSync('packaging/bin', path.join(tree, 'bin'), { recursive: true })
  fs.mkdirSync(path.join(lib, 'dist'), { recursive: true })
  fs.symlinkSync(process.execPath, path.join(lib, 'node'))
  fs.writeFileSync(
    path.join(lib, 'dist/muster.js'),
    'console.log(JSON.stringify([process.execArgv, process.argv.slice(2), process.env.NODE_OPTIONS]))',
  )
  const { out } = await run(path.join(tree, 'bin/muster'), ['a b', ''], { env: { ...process.env, NODE_OPTIONS } })
  return JSON.parse(out)
}

t.test('the launcher passes its flags to Node.js, and not to child processes', async t => {
  t.ok(flags.length > 0)
  t.strictSame(await launch(t, ''), [flags, ['a b', ''], ''])
})

t.test("NODE_OPTIONS replaces the launcher's flags", async t => {
  t.strictSame(await launch(t, '--max-semi-space-size=32'), [[], ['a b', ''], '--max-semi-space-size=32'])
})

t.test('the launchers pass on whether SIGHUP is ignored', async t => {
  const tree = temporaryDirectory(t, { lib: { muster: { node: '#!/bin/sh\necho "[$MUSTER_IGNORE_SIGHUP]"\n' } } })
  const lib = path.join(tree, 'lib/muster')
  fs.chmodSync(path.join(lib, 'node'), 0o755)
  fs.cpSync('packaging/bin', path.join(tree, 'bin'), { recursive: true })
  const env = { PATH: `${lib}:${process.env.PATH ?? ''}` }
  for (const launcher of [path.join(tree, 'bin/muster'), 'bin/muster']) {
    t.equal((await run('nohup', [launcher, 'lock'], { env })).out, '[1]\n', launcher)
    t.equal((await run('env', ['--default-signal=HUP', launcher, 'lock'], { env })).out, '[]\n', launcher)
  }
})

t.test('the launcher and the service for Windows have the same flags', async t => {
  for (const name of ['muster.cmd', 'muster-service.xml'])
    t.strictSame(flagsIn(fs.readFileSync(`packaging/windows/${name}`, 'utf8')), flags, name)
})

t.test('the bundle has only Latin-1 characters, so that V8 stores each in one byte', async t => {
  const chunks = path.join(path.dirname(program), 'chunks')
  const wide = fs
    .readdirSync(chunks)
    .filter(name => name.endsWith('.js'))
    .flatMap(name => fs.readFileSync(path.join(chunks, name), 'utf8').match(/.{0,30}[\u0100-\uffff]/g) ?? [])
  t.strictSame(wide, [], 'in a regular expression, write such a character as \\uXXXX')
})
