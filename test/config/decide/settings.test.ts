import t from 'tap'
import { readPreviousSettings } from '../../../src/config/decide/settings/previous-settings.js'
import type { InterfaceAddress } from '../../../src/config/resolve/interface-address.js'
import { openConf } from '../support.js'
import { agent, checkOf, codes, runSteps, services } from './scenarios.js'

/** Only the merged settings show this error, and it is not in a key that needs a restart. */
const unresolvable = { recursors: ['192.0.2.1:x'] }

void t.test('a file without settings that is deleted or has an invalid service delays no setting', async t => {
  const manyServices = Array.from({ length: 10 }, (_, i) => ({ name: `web${i}` }))
  for (const content of [undefined, { services: [...manyServices, { name: 'db', port: -1 }] }]) {
    const load = agent()
    load('start', 0, { 'a.json': services('web') })
    t.equal(
      load('file-event', 10, { 'a.json': content, 'b.json': { log_level: 'debug' } }).settings?.log.level,
      'debug',
    )
  }
})

void t.test('an HCL file that breaks in an acl block holds the settings, with an error at that file', async t => {
  const load = agent()
  load('start', 0, { 'a.hcl': 'services { name = "web" }' })
  const { settings, diagnostics } = load('reload', 10, { 'a.hcl': 'acl {', 'b.json': { log_level: 'debug' } })
  t.equal(settings?.log.level, 'info')
  t.match(
    diagnostics.find(({ code }) => code === 'settings-held'),
    { severity: 'error', at: { file: 'a.hcl' } },
  )
})

void t.test('an unchanged file with settings is not held back while other settings are invalid', async t => {
  runSteps(t, [
    ['start', 0, { 'a.json': { log_level: 'debug', ...services('web') } }, 'web'],
    ['reload', 10, { 'b.json': unresolvable }, 'web', ['b.json bad-address']],
  ])
})

void t.test('a new check_output_max_size also applies to the last valid version of a rejected file', async t => {
  for (const rejected of [{ service: { name: 'db', port: -1 } }, services('web')]) {
    const load = agent()
    load('start', 0, { 'a.json': services('web'), 'c.json': checkOf('web') })
    const { declared } = load('reload', 10, { 'c.json': rejected, 's.json': { check_output_max_size: 10 } })
    t.equal(declared.checks.get('c')?.definition.outputMaxSize, 10)
  }
})

void t.test('invalid settings do not bring back those of the previous process', async t => {
  const load = agent()
  load('start', 0, { 'a.json': { log_level: 'debug' } })
  load('start', 0, {})
  load('reload', 10, { 'a.json': { log_level: 'warn' } })
  t.equal(load('reload', 20, { 'a.json': { log_level: 'nonsense' } }).settings?.log.level, 'warn')
})

void t.test('a key that was held at the start still needs a restart once the invalid file is gone', async t => {
  const load = agent()
  load('start', 0, { 'a.json': { node_name: 'first' } })
  load('start', 0, { 'a.json': { node_name: 'second' }, 'b.json': '{' })
  const { settings, liveSettings } = load('reload', 10, { 'b.json': undefined })
  t.strictSame([settings?.nodeName, liveSettings?.nodeName], ['second', 'first'])
})

void t.test('the agent restarts with its previous settings if the security change itself is invalid', async t => {
  const load = agent()
  load('start', 0, { 'a.json': { log_level: 'debug' } })
  const { mayStart, settings, settingsRejected } = load('start', 0, { 'b.json': { verify_incoming: true } })
  t.strictSame([mayStart, settingsRejected, settings?.log.level], [true, true, 'debug'])
})

void t.test('an error in a reloadable setting does not delay a revocation', async t => {
  const declare = (...names: readonly string[]) => ({
    acl: { enabled: true, declared: { policies: names.map(name => ({ name, rules: '' })) } },
  })
  const load = agent()
  load('start', 0, { 'acl.json': declare('a', 'b') })
  const { declared, settingsRejected } = load('reload', 10, { 'acl.json': declare('a'), 'b.json': unresolvable })
  t.strictSame([settingsRejected, declared.access.size], [true, 1])
})

void t.test('a first start with invalid settings reports a script only if no file enables scripts', async t => {
  const check = { name: 'c', args: ['true'], interval: '1m' }
  for (const [settings, expected] of [
    [{}, ['c.json scripts-disabled']],
    [{ enable_script_checks: true }, []],
    [{ enable_local_script_checks: true }, []],
  ] as const) {
    const load = agent()('start', 0, { 'a.json': settings, 'b.json': unresolvable, 'c.json': { check } })
    const ofCheck = codes(load).filter(code => code.startsWith('c.json'))
    t.strictSame([load.mayStart, ofCheck], [false, expected], JSON.stringify(settings))
  }
})

void t.test('the edit of a service resolves an address template again only if it had found no address', async t => {
  const ethernet = (address: string): InterfaceAddress => ({ name: 'eth0', address, family: 4, prefix: 24, flags: 1 })
  let addresses: readonly InterfaceAddress[] = []
  const settings = { bind_addr: '127.0.0.1', addresses: { dns: '{{ GetInterfaceIP "eth0" }}' } }
  const conf = openConf(t, { 'agent.json': settings }, [], { interfaces: () => addresses })
  conf.load()
  addresses = [ethernet('10.0.0.1')]
  t.strictSame(conf.change({ 'a.json': services('web') }).settings?.addresses.dns, ['10.0.0.1'])
  addresses = [ethernet('10.0.0.2')]
  t.strictSame(conf.change({ 'a.json': services('db') }).settings?.addresses.dns, ['10.0.0.1'])
})

void t.test('a first start warns about no held file, and a reload warns although the file has a warning', async t => {
  const files = { 'a.json': { enable_script_checks: true }, 'b.json': unresolvable }
  t.notOk(codes(agent()('start', 0, files)).includes('a.json file-held'))
  const load = agent()
  load('start', 0, { 'a.json': {} })
  t.ok(codes(load('reload', 10, files)).includes('a.json file-held'))
})

void t.test('a damaged record of the previous settings is ignored', async t => {
  const file = { path: 'a.json', format: 'json', text: '{}' }
  const read = (record: object) => readPreviousSettings(new Map([['-settings', JSON.stringify(record)]]), [], undefined)
  t.equal(read({}), undefined)
  for (const damage of [{ path: 1 }, { format: 'xml' }, { text: null }]) {
    const files = [file, { ...file, ...damage }]
    t.equal(read({ files }), undefined, JSON.stringify(damage))
    t.strictSame(read({ files: [], missing: files })?.missing, [file], JSON.stringify(damage))
  }
})

void t.test('the last valid versions of an earlier release merge in the order of the command line', async t => {
  const stored = new Map(['a/1.json', 'z/2.hcl', '-removals', 'm.json', 'z/1.json'].map(path => [path, '']))
  t.strictSame(
    readPreviousSettings(stored, ['z', 'm.json', 'a'], undefined)?.files.map(({ path, format }) => `${path} ${format}`),
    ['z/1.json json', 'z/2.hcl hcl', 'm.json json', 'a/1.json json'],
  )
})
