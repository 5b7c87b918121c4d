// @requires posix coreutils
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { flagsIn, launchArguments } from '../../../bench/support/launch.js'
import { program } from '../../support/agent-process.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const flags = launchArguments(program).slice(0, -1)

/** Installs the launcher with a program that prints Node's flags, its own arguments and what children would inherit. */
function install(t: Test): string {
  const tree = temporaryDirectory(t)
  const lib = path.join(tree, 'lib/muster')
  fs.cpSync('packaging/bin', path.join(tree, 'bin'), { recursive: true })
  fs.mkdirSync(path.join(lib, 'dist'), { recursive: true })
  fs.symlinkSync(process.execPath, path.join(lib, 'node'))
  fs.writeFileSync(
    path.join(lib, 'dist/muster.js'),
    'console.log(JSON.stringify([process.execArgv, process.argv.slice(2), process.env.NODE_OPTIONS]))',
  )
  return path.join(tree, 'bin/muster')
}

const launch = async (launcher: string, args: string[], NODE_OPTIONS = ''): Promise<unknown> =>
  JSON.parse((await run(launcher, args, { env: { ...process.env, NODE_OPTIONS } })).out)

t.test('the launcher passes its flags to Node.js, and not to child processes', async t => {
  const launcher = install(t)
  t.ok(flags.length > 0)
  for (const service of ['agent', 'template']) t.strictSame(await launch(launcher, [service]), [flags, [service], ''])
  t.strictSame(await launch(launcher, ['a b', '']), [[...flags, '--min-semi-space-size=8'], ['a b', ''], ''])
})

t.test("NODE_OPTIONS replaces the launcher's flags", async t => {
  const options = '--max-semi-space-size=32'
  t.strictSame(await launch(install(t), ['kv'], options), [[], ['kv'], options])
})

t.test('the launcher finds its own program through links and relative paths', async t => {
  const launcher = install(t)
  const besideOther = install(t)
  fs.writeFileSync(path.resolve(besideOther, '../../lib/muster/dist/muster.js'), 'console.log(0)')
  fs.rmSync(besideOther)
  fs.symlinkSync(launcher, besideOther)
  const linkedBin = path.join(temporaryDirectory(t), 'bin')
  fs.symlinkSync(path.dirname(launcher), linkedBin)
  const expected = [flags, ['agent'], '']
  for (const one of [besideOther, `${linkedBin}/muster`, path.relative('.', launcher)])
    t.strictSame(await launch(one, ['agent']), expected, one)
  t.strictSame(await launch('sh', ['-c', 'cd "$0" && ./muster agent', path.dirname(launcher)]), expected)
})

t.test('a small command loads few files, and no large module of Node.js but HTTP', async t => {
  const cwd = temporaryDirectory(t, {
    'loaded.cjs': `const names = []
      const { prototype } = require('node:module')
      const { require: load } = prototype
      prototype.require = function (name) { return names.push(name), load.call(this, name) }
      process.on('exit', () => console.log(JSON.stringify([...new Set(names)])))`,
  })
  for (const command of ['kv get a', 'kv put a b', 'members']) {
    const env = { HOME: cwd, MUSTER_HTTP_ADDR: `unix://${cwd}/none` }
    const { out, err } = await run(process.execPath, ['-r', './loaded.cjs', program, ...command.split(' ')], {
      cwd,
      env,
    })
    const names = JSON.parse(out) as string[]
    t.match(err, 'no agent answers')
    t.strictSame(
      names.filter(name => /^node:(crypto|dgram|dns|fs\/|tls|zlib)/.test(name)),
      [],
      command,
    )
    t.ok(names.filter(name => name.startsWith('.')).length <= 15, names.join(' '))
  }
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
