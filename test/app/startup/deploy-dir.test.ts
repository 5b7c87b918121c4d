import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { readStartConfig, type StartConfig } from '../../../src/app/startup/read-config.js'
import { agentFlags, PrivateFiles, type ConfigLoad } from '../../../src/config/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { platform } from '../../../src/lib/platform/index.js'
import { parseFlags } from '../../../src/lib/process/flags.js'
import { persistEnrollment } from '../../../src/setup/enrollment/enrollment-file.js'
import { newEnrollment } from '../../config/enrolled-history.js'
import { writeFiles, type Files } from '../../declared/datacenter.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { loadAtOnce } from '../../config/at-once.js'

const host = platform.hostName()
const service = (name: string) => ({ service: { name } })
const servicesOf = ({ declared }: ConfigLoad): readonly string[] => [...declared.services.keys()].sort()
const codesOf = ({ diagnostics }: ConfigLoad): readonly string[] =>
  diagnostics.map(({ code }) => code).filter(code => code !== 'not-a-dns-name')

/** A machine whose agent has the flags of the packaged unit. `etc` is its own directory. */
function openMachine(t: Test, files: Files = {}) {
  const root = temporaryDirectory(t)
  const at = (name: string): string => path.join(root, name)
  const write = (more: Files): void => {
    writeFiles(root, more)
  }
  fs.mkdirSync(at('data'))
  t.intercept(process, 'env', { value: { ...process.env, STATE_DIRECTORY: at('data') } })
  write({ 'etc/00-agent.json5': { data_dir: at('data'), bind_addr: '127.0.0.1' }, ...files })
  /** Starts and stops the agent's configuration. */
  const run = async (flags: readonly string[] = [], meanwhile?: (config: StartConfig) => void) => {
    const parsed = parseFlags(agentFlags, [`-config-dir=${at('etc')}`, `-deploy-dir=${at('deploy')}`, ...flags])
    const log = new RecordingLog()
    const config = readStartConfig(parsed, systemClock, log)
    config.persistLastGood()
    meanwhile?.(config)
    await config.persistence.close()
    const paths = config.paths.map(one => path.relative(root, one).replaceAll(path.sep, '/'))
    return { load: config.initial.load, name: config.settings.nodeName, paths, log }
  }
  return { at, write, run }
}

const pathsOf = (node: string): readonly string[] => ['etc', 'deploy/common', `deploy/hosts/${node}`]

t.test('an agent starts without a warning before the deployed directories exist', async t => {
  const { load, paths } = await openMachine(t).run()
  t.strictSame([paths, codesOf(load)], [pathsOf(host), []])
})

t.test('the directory is that of the node name, wherever the name comes from', async t => {
  const hosts = { [`deploy/hosts/${host}/a.json`]: service('other'), 'deploy/hosts/web/a.json': service('own') }
  const check = async (title: string, machine: ReturnType<typeof openMachine>, flags: readonly string[] = []) => {
    const { load, paths } = await machine.run(flags)
    t.strictSame([paths, servicesOf(load)], [pathsOf('web'), ['own']], title)
  }
  await check('a flag', openMachine(t, hosts), ['-node=web'])

  const named = openMachine(t, { ...hosts, 'etc/name.json': { node_name: 'web' } })
  await check('a file', named)
  named.write({ 'etc/name.json': '{ broken' })
  await check('the last valid version of a file', named)

  const enrolled = openMachine(t, hosts)
  persistEnrollment(enrolled.at('data'), { ...newEnrollment(), node: 'web' })
  await check('an enrollment under an earlier host name', enrolled)

  const incomplete = { 'deploy/common/a.json': { bootstrap_expect: 3 }, 'deploy/hosts/web/b.json': { server: true } }
  const client = { 'etc/name.json': { node_name: 'web', server: false } }
  await check('settings that are invalid without the directory', openMachine(t, { ...hosts, ...incomplete, ...client }))

  const renamed = openMachine(t, hosts)
  await renamed.run()
  renamed.write({ ...incomplete, ...client })
  await check('such settings, with last valid ones under the host name', renamed)
})

t.test('a renamed node drops the files of its previous name', async t => {
  const { run } = openMachine(t, { 'deploy/hosts/old/a.json': service('old'), 'deploy/hosts/old/REVISION': 'abc' })
  await run(['-node=old'])
  const { load } = await run(['-node=new'])
  t.strictSame([servicesOf(load), load.revisionFiles, codesOf(load)], [[], [], []])
})

t.test('a new name whose settings are invalid leaves the node with its previous name and files', async t => {
  for (const previous of [host, 'old']) {
    const { run, write } = openMachine(t, { 'etc/name.json': { node_name: previous } })
    await run()
    write({ 'etc/name.json': { node_name: 'new', server: false }, 'etc/count.json': { bootstrap_expect: 3 } })
    const { name, paths } = await run()
    t.strictSame([name, paths], [previous, pathsOf(previous)])
  }
})

t.test('a name that the deployed directory sets applies, with a warning', async t => {
  const { name, paths, log } = await openMachine(t, { [`deploy/hosts/${host}/a.json`]: { node_name: 'web' } }).run()
  t.strictSame([name, paths], ['web', pathsOf(host)])
  t.match(JSON.stringify(log), 'deployments cannot reach it')
})

t.test('a node whose name is no file name gets no deployed directory', async t => {
  for (const name of ['a/b', '..']) t.strictSame((await openMachine(t).run([`-node=${name}`])).paths, ['etc'], name)
})

t.test('directories that -config-dir names retain their position, and are loaded once', async t => {
  const files = { 'deploy/hosts/web/REVISION': 'abc', 'deploy/common/a.json': service('a'), 'last/a.json': {} }
  const { at, run } = openMachine(t, { ...files, 'srv/common/a.json': {}, 'srv/hosts/web/a.json': {} })
  const runWith = (...names: readonly string[]) => run(['-node=web', ...names.map(one => `-config-dir=${at(one)}/`)])

  const { load, paths } = await runWith('deploy/common', 'deploy/hosts/web', 'last')
  t.strictSame([paths, codesOf(load), load.revisionFiles.length], [[...pathsOf('web'), 'last'], [], 1])
  t.strictSame((await runWith('deploy/common')).paths, pathsOf('web'))
  t.strictSame((await runWith('srv/common', 'srv/hosts/web')).paths, ['etc', 'srv/common', 'srv/hosts/web'])
  t.strictSame((await run(['-deploy-dir='])).paths, ['etc'])
  await t.rejects(runWith('typo/hosts/web'), { code: 'CONFIG_REFUSED' })
})

t.test('other files get a warning only outside the deployed directories', async t => {
  const others = ['README.md', 'check.sh', '.gitkeep', 'tools/package.json']
  const files = ['deploy/common', 'deploy/hosts/web'].flatMap(one =>
    others.map(name => [`${one}/${name}`, ''] as const),
  )
  const { load } = await openMachine(t, { ...Object.fromEntries(files), 'etc/README.md': '' }).run(['-node=web'])
  t.match(load.diagnostics, [{ code: 'skipped-file', at: { file: /etc.README/ } }])
  t.equal(load.diagnostics.length, 1)
})

t.test('a deployed file with the name of a setup file can be deleted', async t => {
  const file = 'deploy/common/00-agent.json5'
  for (const isRunning of [true, false]) {
    const { at, write, run } = openMachine(t, { [file]: { node_meta: { rack: 'a' } } })
    persistEnrollment(at('data'), { ...newEnrollment(), node: 'web' })
    await run([], ({ source }) => {
      write({ [file]: undefined })
      if (isRunning) t.strictSame(loadAtOnce(source, { cause: 'reload', now: 0 }).settings?.nodeMeta, {})
    })
    const { load } = await run()
    t.strictSame([load.settings?.nodeMeta, codesOf(load)], [{}, []])
  }
})

t.test('a directory that disappears retains its services until a deployment has ended', async t => {
  const { at, write, run } = openMachine(t, { 'deploy/hosts/web/a.json': service('a') })
  await run(['-node=web'], ({ source }) => {
    let now = 0
    const loadChanges = () => {
      const changed = [...source.listDifferences(), ...[...source.files.keys()].filter(file => source.differs(file))]
      if (changed.length > 0) loadAtOnce(source, { cause: 'file-event', now, changed: new Set(changed) })
      const load = loadAtOnce(source, { cause: 'timer', now: (now += 60_000) })
      return [servicesOf(load), codesOf(load)]
    }
    fs.renameSync(at('deploy/hosts/web'), at('gone'))
    t.strictSame(loadChanges(), [['a'], ['missing']])
    write({ 'deploy/hosts/web/REVISION': '' })
    t.strictSame(loadChanges(), [['a'], ['directory-replaced']])
    write({ 'deploy/hosts/web/REVISION': 'abc' })
    t.strictSame(loadChanges(), [[], []])
  })
})

t.test('a config file in a directory that was created after the start is private', async t => {
  const { at, write, run } = openMachine(t)
  const { load } = await run(['-node=web'])
  const privateFiles = load.settings && new PrivateFiles(load.declared, load.settings)
  t.intercept(performance, 'now', {
    value: (
      (now: number) => () =>
        (now += 0.001)
    )(0),
  })
  t.ok(privateFiles?.describe(at('etc/00-agent.json5')))
  write({ 'deploy/hosts/web/a.json': {} })
  t.ok(privateFiles?.describe(at('deploy/hosts/web/a.json')))
})
