import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { initializeServerAcls } from '../../../src/app/acl/acl-leader-task.js'
import { persistEnrollment } from '../../../src/setup/enrollment/enrollment-file.js'
import { readStartConfig, type StartConfig } from '../../../src/app/startup/read-config.js'
import { persistClientRole } from '../../../src/app/startup/role-file.js'
import { initializeAcls } from '../../../src/acl/store/index.js'
import { agentFlags, previousSettingsKey, type ConfigLoad } from '../../../src/config/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { fieldsOf, without } from '../../../src/lib/data/plain-data.js'
import { parseFlags } from '../../../src/lib/process/flags.js'
import { shellWord } from '../../../src/lib/text/shell-word.js'
import { openCatalog, uuid } from '../../catalog/samples.js'
import { newEnrollment } from '../../config/enrolled-history.js'
import { testKeys } from '../../support/identity.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { loadAtOnce, planAtOnce } from '../../config/at-once.js'

const version = '0-consul-version.json5'
const agent = '00-agent.json5'
const init = '10-init.json5'
const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: uuid('a'), dns: uuid('b') } }
const initSettings = { server: true, encrypt: testKeys.one, snapshots: { directory: '/backups' }, acl }

const retainedIn = ({ diagnostics }: ConfigLoad): readonly string[] =>
  diagnostics.flatMap(({ code, at }) => (code === 'settings-retained' ? path.basename(at?.file ?? '') : [])).sort()

/** A machine with the package's files and these. */
function openMachine(t: Test, files: Readonly<Record<string, object>> = { [init]: initSettings }) {
  const root = temporaryDirectory(t)
  const conf = path.join(root, 'conf')
  const dataDir = path.join(root, 'data')
  for (const directory of [conf, dataDir]) fs.mkdirSync(directory)
  t.intercept(process, 'env', { value: { ...process.env, STATE_DIRECTORY: dataDir } })
  const write = (name: string, content: object | string): void => {
    fs.writeFileSync(path.join(conf, name), typeof content === 'string' ? content : JSON.stringify(content))
  }
  const remove = (...names: readonly string[]): void => {
    for (const name of names) fs.rmSync(path.join(conf, name))
  }
  const all = { [version]: { consul_version: '1.21' }, [agent]: { data_dir: dataDir }, 'web.json': {}, ...files }
  for (const [name, content] of Object.entries(all)) write(name, content)
  /** Starts and stops the agent's configuration, and returns the load at the start. */
  const run = async (meanwhile?: (config: StartConfig) => void, flags = [`-config-dir=${conf}`]) => {
    const parsed = parseFlags(agentFlags, [...flags, '-bind=127.0.0.1', '-config-expand-env'])
    const config = readStartConfig(parsed, systemClock, new RecordingLog())
    config.persistLastGood()
    meanwhile?.(config)
    await config.persistence.close()
    return { ...config.initial.load, settings: config.settings }
  }
  return { conf, dataDir, write, remove, run }
}

for (const names of [[version], [agent], [init], [version, agent, init]])
  for (const state of ['running', 'stopped', 'of an earlier release'])
    void t.test(`an agent that is ${state} retains ${names.join(', ')}`, async t => {
      const { conf, run, write, remove } = openMachine(t)
      const { settings } = await run(({ source, persistence: { lastGood }, settings }) => {
        if (state === 'running')
          for (const [i, name] of names.entries()) {
            remove(name)
            for (const now of [0, 5000])
              t.equal(
                loadAtOnce(source, { cause: 'file-event', changed: new Set([conf]), now: i * 10_000 + now }).settings,
                settings,
              )
            t.strictSame(retainedIn(planAtOnce(source, 0)), names.slice(0, i + 1))
          }
        const record = fieldsOf(JSON.parse(lastGood.all().find(one => one.path === previousSettingsKey)?.text ?? ''))
        if (state === 'of an earlier release')
          lastGood.set(previousSettingsKey, JSON.stringify(without(record, 'setup', 'missing')))
      })
      if (state !== 'running') remove(...names)
      for (const other of ['{ acl: {', '{}', '{}', '{ acl: {']) {
        write('other.json', other)
        const load = await run()
        t.strictSame([load.settings, retainedIn(load)], [settings, names], `beside the file ${other}`)
      }
    })

for (const how of ['a join token', 'an address', 'nothing'])
  void t.test(`the package's files on a machine that has joined with ${how}`, async t => {
    const { dataDir, run, remove } = openMachine(t, {})
    await run()
    if (how === 'a join token') persistEnrollment(dataDir, newEnrollment())
    if (how === 'an address') persistClientRole(dataDir, ['127.0.0.2'])
    remove(version, ...(how === 'nothing' ? [] : [agent]))
    t.match((await run()).settings, { dataDir, consulVersion: how === 'nothing' ? '1.10' : '1.21' })
  })

void t.test('other files win, and a file whose settings they all state is not reported', async t => {
  const declared = { policies: [{ name: 'p', rules: '' }] }
  const own = { ...initSettings, recursors: ['192.0.2.1'], acl: { ...acl, declared }, service: { name: 'db' } }
  const { run, write, remove } = openMachine(t, { [init]: own })
  await run()
  remove(init, version)
  write('0-a.json', { consul_version: '1.10', encrypt: testKeys.other, recursors: [], acl: { enabled: false } })
  const load = await run()
  t.match(load.settings, { encryption: { encrypt: testKeys.other }, acl: { enabled: false, defaultPolicy: 'deny' } })
  t.strictSame([load.settings.recursors.length, load.declared.access.size, load.declared.services.size], [0, 0, 0])
  t.strictSame([retainedIn(load), load.diagnostics.length], [[init], 1])
})

void t.test('a file that returns blank or invalid drops no setting, and {} drops all', async t => {
  const { dataDir, run, write, remove } = openMachine(t)
  await run()
  remove(init)
  for (const text of ['', '{ server: tr', '{}'])
    await run(({ source, settings }) => {
      t.ok(settings.acl.enabled)
      write(init, text)
      t.equal(loadAtOnce(source, { cause: 'reload', now: 0 }).settings?.acl.enabled, text !== '{}')
    })
  remove(init)
  t.notOk((await run()).settings.acl.enabled)
  t.equal(fs.readdirSync(path.join(dataDir, 'config/setup')).length, 2, 'its copy is deleted')
})

void t.test('a file of init that the agent never started with is not retained', async t => {
  const { run, write, remove } = openMachine(t, {})
  await run(({ source }) => {
    write(init, initSettings)
    loadAtOnce(source, { cause: 'reload', now: 0 })
    remove(init)
    t.notOk(planAtOnce(source, 0).settings?.acl.enabled)
  })
  t.notOk((await run()).settings.acl.enabled)
})

void t.test('a file that only has the name of the file of init is not retained', async t => {
  const { run, remove } = openMachine(t, { [init]: { log_level: 'debug' } })
  await run()
  remove(init)
  t.equal((await run()).settings.log.level, 'info')
})

void t.test("the package's files are not retained if another file than that of init enables ACLs", async t => {
  const { run, remove } = openMachine(t, { 'acl.json': { acl } })
  await run()
  remove(version)
  t.equal((await run()).settings.consulVersion, '1.10')
})

void t.test('the warning about a missing file lists its settings, and the copy to restore', async t => {
  for (const [content, keys, hasToken] of [
    [{ encrypt: testKeys.one }, 'encrypt', false],
    [{ server: true, acl }, 'server, acl', true],
  ] as const) {
    const { conf, dataDir, run, remove } = openMachine(t, { [init]: content })
    await run()
    remove(init)
    const warning = (await run()).diagnostics.find(({ code }) => code === 'settings-retained')
    const copies = path.join(dataDir, 'config/setup')
    const copy = fs.readdirSync(copies).find(name => name.endsWith(init)) ?? ''
    const paths = [path.join(copies, copy), path.join(conf, init)].map(shellWord).join(' ')
    t.match(warning, { severity: 'warning', message: `retains its settings for ${keys}`, hint: paths })
    t.equal(warning?.hint?.includes('replace initial_management'), hasToken)
  }
})

void t.test('a missing file is reported in its own config directory, if there are several', async t => {
  const { conf, run, remove } = openMachine(t)
  const flags = [`-config-dir=${temporaryDirectory(t, { 'db.json': '{}' })}`, `-config-dir=${conf}`]
  await run(undefined, flags)
  remove(init)
  const { diagnostics } = await run(undefined, flags)
  t.strictSame(
    diagnostics.map(({ at }) => at?.file),
    [path.join(conf, init)],
  )
})

void t.test('the settings are retained in another config directory', async t => {
  const { conf, dataDir, run, remove } = openMachine(t)
  const { settings } = await run()
  remove(init)
  fs.renameSync(conf, `${conf}2`)
  const load = await run(undefined, [`-config-dir=${conf}2`, `-data-dir=${dataDir}`])
  t.strictSame([load.settings, load.diagnostics.map(({ at }) => at?.file)], [settings, [path.join(`${conf}2`, init)]])
})

void t.test('the agent does not start if a retained setting refers to a file that is missing too', async t => {
  const { conf, run, write, remove } = openMachine(t)
  write('secret', uuid('a'))
  write(init, { ...initSettings, acl: { ...acl, tokens: { dns: `\${file:${path.join(conf, 'secret')}}` } } })
  await run()
  remove(init, 'secret')
  await t.rejects(run(), { code: 'CONFIG_REFUSED' })
})

void t.test('a retained initial_management creates its token only in a new store', async t => {
  const { run, write, remove } = openMachine(t)
  const creates = async (load: Awaited<ReturnType<typeof run>>, isNew = false): Promise<boolean> => {
    const { catalog } = await openCatalog(t)
    if (!isNew) await catalog.execute(initializeAcls({ now: 0, initial: { accessor: uuid('c'), secret: uuid('d') } }))
    await initializeServerAcls({ settings: load.settings, load, catalog, clock: systemClock, log: new RecordingLog() })
    return catalog.tokens.withSecret(uuid('a')) !== undefined
  }
  const first = await run()
  t.ok(await creates(first))
  remove(init)
  t.notOk(await creates(first), 'before a restart')
  const second = await run()
  t.ok(await creates(second, true))
  write(init, { ...initSettings, acl: { ...acl, tokens: { initial_management: uuid('d') } } })
  t.notOk(await creates(second), 'after the file has returned with another token')
})
