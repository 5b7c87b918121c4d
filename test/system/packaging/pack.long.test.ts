import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { withoutNodeOptions } from '../../support/agent-process.js'
import { run, type RunResult } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

interface Locked {
  readonly version?: string
  readonly dev?: boolean
  readonly devOptional?: boolean
  readonly os?: readonly string[]
  readonly cpu?: readonly string[]
  readonly libc?: readonly string[]
}

/** Runs npm without the test runner's hooks or log level. Rejects if it fails. */
async function npm(cwd: string, ...args: string[]): Promise<RunResult> {
  const [command, plain] = withoutNodeOptions('npm', args)
  const outcome = await run(command, plain, { cwd, env: { npm_config_loglevel: 'notice' }, timeout: 600_000 })
  if (outcome.code !== 0) throw new Error(`npm ${args.join(' ')}: ${outcome.err}`)
  return outcome
}

const nameOf = (packagePath: string): string =>
  packagePath.slice(packagePath.lastIndexOf('node_modules/') + 'node_modules/'.length)

/** Returns each package's versions in a lockfile for this platform, without development dependencies. */
function locked(lock: string): Map<string, Set<string>> {
  const { packages } = JSON.parse(fs.readFileSync(lock, 'utf8')) as { packages: Record<string, Locked> }
  const versions = new Map<string, Set<string>>()
  for (const [packagePath, { version = '', dev, devOptional, os, cpu, libc }] of Object.entries(packages)) {
    const fits = [
      [os, process.platform],
      [cpu, process.arch],
      [libc, 'glibc'],
    ].every(([allowed, ours]) => allowed === undefined || allowed.includes(ours as string))
    if (packagePath === '' || dev === true || devOptional === true || !fits || nameOf(packagePath) === 'muster-sd')
      continue
    versions.set(nameOf(packagePath), (versions.get(nameOf(packagePath)) ?? new Set()).add(version))
  }
  return versions
}

/** Copies the working tree, without tests, to a new directory. */
async function copyOfTree(t: Test): Promise<string> {
  const clone = temporaryDirectory(t)
  const { out: tracked } = await run('git', ['ls-files', '--cached', '--others', '--exclude-standard'])
  for (const file of tracked
    .split('\n')
    .filter(name => name !== '' && !name.startsWith('test/') && fs.existsSync(name)))
    fs.cpSync(file, path.join(clone, file))
  return clone
}

t.test('the tarball from npm pack installs a runnable muster with the dependency versions of the lockfile', async t => {
  const clone = await copyOfTree(t)
  const elsewhere = temporaryDirectory(t)
  // Reuse our build tools. Without them, the build would run npm ci.
  fs.symlinkSync(path.resolve('node_modules'), path.join(clone, 'node_modules'))

  const [packed] = JSON.parse((await npm(clone, 'pack', '--json')).out) as [
    { filename: string; name: string; files: { path: string }[] },
  ]
  t.equal(packed.name, 'muster-sd')
  const files = packed.files.map(file => file.path)
  for (const file of ['dist/muster.js', 'npm-shrinkwrap.json']) t.ok(files.includes(file), file)
  t.notOk(fs.existsSync(path.join(clone, 'npm-shrinkwrap.json')), 'the shrinkwrap file is removed again')

  fs.writeFileSync(path.join(elsewhere, 'package.json'), '{"private":true}')
  await npm(elsewhere, 'install', '--no-audit', '--no-fund', path.join(clone, packed.filename))
  const tested = locked('package-lock.json')
  const installed = locked(path.join(elsewhere, 'package-lock.json'))
  t.ok(tested.size > 50)
  t.strictSame([...installed.keys()].sort(), [...tested.keys()].sort())
  for (const [name, versions] of tested) {
    // A manifest can pin only one of several versions.
    if (versions.size === 1) t.strictSame([...(installed.get(name) ?? [])], [...versions], name)
    else
      t.ok(
        [...versions].some(version => installed.get(name)?.has(version)),
        name,
      )
  }
  const version = await run(...withoutNodeOptions(path.join(elsewhere, 'node_modules/.bin/muster'), ['version']))
  t.match(version, { code: 0, out: /^muster v\d/ })
})

t.test('npm installs muster from a git URL', async t => {
  const repository = await copyOfTree(t)
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com']
  for (const args of [['init'], ['add', '.'], [...author, 'commit', '-m', 'Import']])
    t.equal((await run('git', args, { cwd: repository })).code, 0)
  const url = `git+file://${repository}`
  const works = async (t: Test, command: string): Promise<void> => {
    t.match(await run(...withoutNodeOptions(command, ['validate', 'conf.example'])), { code: 0, out: /is valid/ })
    // The native module is the part that the bundle does not contain.
    const store = `require('module').createRequire(process.argv[1])('lmdb').open({ path: process.argv[2] }).close()`
    const args = ['-e', store, fs.realpathSync(command), temporaryDirectory(t)]
    t.matchStrict(await run(...withoutNodeOptions(process.execPath, args)), { code: 0, err: '' })
  }

  await t.test('npm installs muster from a git URL into a project', async t => {
    const project = temporaryDirectory(t)
    fs.writeFileSync(path.join(project, 'package.json'), '{"private":true}')
    await npm(project, 'install', url)
    await works(t, path.join(project, 'node_modules/.bin/muster'))
  })

  await t.test('a global npm install from a git URL requires --install-links', async t => {
    const prefix = temporaryDirectory(t)
    await t.rejects(npm(prefix, 'install', '-g', `--prefix=${prefix}`, url), /without --install-links: add that flag/)
    await npm(prefix, 'install', '-g', '--install-links', `--prefix=${prefix}`, url)
    await works(t, path.join(prefix, 'bin/muster'))
  })
})
