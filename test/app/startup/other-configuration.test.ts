import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { readStartConfig } from '../../../src/app/startup/read-config.js'
import { agentFlags, previousSettingsKey } from '../../../src/config/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { fieldsOf, without } from '../../../src/lib/data/plain-data.js'
import { parseFlags } from '../../../src/lib/process/flags.js'
import { writeFiles, type Files } from '../../declared/datacenter.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const rejected = { code: 'CONFIG_REFUSED' }
const misspelled = { log_levle: 'DEBUG' }
const ofA = { datacenter: 'a', services: ['web'] }
const filesIn = (directory: string): Files => ({
  [`${directory}/agent.json`]: { datacenter: 'a' },
  [`${directory}/web.json`]: { service: { name: 'web' } },
})

/** Changes to a new working directory that has these files. */
function enterDirectory(t: Test, files: Files): void {
  const root = temporaryDirectory(t)
  const previous = process.cwd()
  t.intercept(process, 'env', { value: { ...process.env, STATE_DIRECTORY: path.join(root, 'state') } })
  writeFiles(root, files)
  process.chdir(root)
  t.teardown(() => {
    process.chdir(previous)
  })
}

/** Starts and stops the agent's configuration. Release 0.8.0 did not record the config paths. */
async function run(flags: readonly string[], release: 'this release' | '0.8.0' = 'this release') {
  const config = readStartConfig(parseFlags(agentFlags, [...flags, '-bind=127.0.0.1']), systemClock, new RecordingLog())
  config.persistLastGood()
  const { lastGood } = config.persistence
  if (release === '0.8.0') {
    const record = fieldsOf(JSON.parse(lastGood.all().find(one => one.path === previousSettingsKey)?.text ?? ''))
    lastGood.set(previousSettingsKey, JSON.stringify(without(record, 'paths')))
  }
  await config.persistence.close()
  return { datacenter: config.settings.datacenter, services: [...config.initial.load.declared.services.keys()] }
}

for (const release of ['this release', '0.8.0'] as const) {
  for (const [what, content, flags] of [
    ['its data_dir was never used', { data_dir: 'unused', ...misspelled }, []],
    ['both use the default data_dir', misspelled, []],
    ['both have the same -data-dir', misspelled, ['-data-dir=data']],
    ['only a service is invalid', { service: { name: 'db', port: 'x' } }, []],
  ] as const)
    void t.test(`an agent does not start on what ${release} stored for other paths if ${what}`, async t => {
      enterDirectory(t, { ...filesIn('a'), 'b/agent.json': content })
      await run(['-config-dir=a', ...flags], release)
      await t.rejects(run(['-config-dir=b', ...flags]), rejected)
      writeFiles('.', { 'a/agent.json': misspelled, 'a/web.json': '{' })
      t.strictSame(await run(['-config-dir=a', ...flags]), ofA, 'the owner still does')
    })

  void t.test(`an agent does not start on what ${release} stored without config paths`, async t => {
    enterDirectory(t, { 'b/agent.json': { data_dir: 'unused', ...misspelled } })
    await run([], release)
    await t.rejects(run(['-config-dir=b']), rejected)
  })

  void t.test(`what ${release} stored belongs to one -deploy-dir`, async t => {
    enterDirectory(t, { ...filesIn('a/hosts/n'), 'b/common/agent.json': misspelled })
    await run(['-node=n', '-deploy-dir=a'], release)
    await t.rejects(run(['-node=n', '-deploy-dir=b']), rejected)
    writeFiles('.', { 'a/hosts/n/agent.json': misspelled })
    t.strictSame(await run(['-node=n', '-deploy-dir=a']), ofA)
  })

  void t.test(`an empty file does not retain what ${release} stored for other paths`, async t => {
    enterDirectory(t, { ...filesIn('a'), 'b/empty.json': '' })
    await run(['-config-dir=a'], release)
    for (const start of ['first', 'second'])
      t.strictSame(await run(['-config-dir=b']), { datacenter: 'dc1', services: [] }, start)
  })

  void t.test(`of what ${release} stored for other paths, only the setup is retained`, async t => {
    const init = { datacenter: 'init', acl: { enabled: true } }
    enterDirectory(t, { ...filesIn('a'), 'a/agent.json': {}, 'a/10-init.json5': init, 'b/agent.json': misspelled })
    await run(['-config-dir=a'], release)
    await t.rejects(run(['-config-dir=b']), rejected)
    writeFiles('.', { 'b/agent.json': '' })
    t.strictSame(await run(['-config-dir=b']), { datacenter: 'init', services: [] })
  })

  void t.test(`what ${release} stored can be moved together with relative config paths`, async t => {
    enterDirectory(t, filesIn('old/conf'))
    process.chdir('old')
    await run(['-config-dir=conf'], release)
    process.chdir('..')
    fs.renameSync('old', 'new')
    process.chdir('new')
    writeFiles('.', { 'conf/agent.json': misspelled })
    t.strictSame(await run(['-config-dir=./conf/']), ofA)
  })
}

void t.test('configurations that share only some paths differ, but the order of the paths is irrelevant', async t => {
  enterDirectory(t, { ...filesIn('a'), 'b/b.json': {}, 'c/c.json': misspelled })
  await run(['-config-dir=a', '-config-dir=b'])
  await t.rejects(run(['-config-dir=a', '-config-dir=b', '-config-dir=c']), rejected)
  writeFiles('.', { 'b/b.json': misspelled })
  await t.rejects(run(['-config-dir=b']), rejected)
  t.strictSame(await run(['-config-dir=b', '-config-dir=a']), ofA)
})

void t.test('the same relative path in another working directory is another configuration', async t => {
  enterDirectory(t, { ...filesIn('a/conf'), 'b/conf/agent.json': misspelled })
  const flags = ['-config-dir=conf', `-data-dir=${path.resolve('data')}`]
  process.chdir('a')
  await run(flags)
  process.chdir('../b')
  await t.rejects(run(flags), rejected)
  writeFiles('.', { 'conf/agent.json': '', 'conf/web.json': '' })
  t.strictSame(await run(flags), { datacenter: 'dc1', services: [] })
})

void t.test("the search for the agent's own data directory passes that of another configuration", async t => {
  enterDirectory(t, { ...filesIn('a'), 'b/agent.json': { data_dir: 'data', datacenter: 'b' } })
  await run(['-config-dir=a'])
  await run(['-config-dir=b'])
  writeFiles('.', { 'a/agent.json': { data_dir: 'data', ...misspelled } })
  t.strictSame(await run(['-config-dir=a']), ofA)
})

void t.test('an empty file retains its own last valid version when a config path is added', async t => {
  enterDirectory(t, { ...filesIn('a'), 'b/b.json': {} })
  await run(['-config-dir=a'])
  writeFiles('.', { 'a/agent.json': '', 'a/web.json': '' })
  for (const start of ['first', 'second']) t.strictSame(await run(['-config-dir=a', '-config-dir=b']), ofA, start)
})
