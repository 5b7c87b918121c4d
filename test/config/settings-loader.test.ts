import t from 'tap'
import { agentFlags } from '../../src/config/index.js'
import { parseFlags } from '../../src/lib/process/flags.js'
import { openConf } from './support.js'

void t.test('an invalid flag prevents a start, also if previous settings exist', async t => {
  const conf = openConf(t, { 'agent.json': { log_level: 'WARN' } })
  conf.load()
  const load = conf.restart({ flags: parseFlags(agentFlags, ['-node-meta=x']) }).start()
  t.strictSame([load.mayStart, load.settings], [false, undefined])
})

void t.test('settings from -hcl, which may be secrets, are not persisted', async t => {
  const conf = openConf(t, { 'agent.json': { log_level: 'WARN' } }, ['-hcl', 'acl { tokens { agent = "hunter2" } }'])
  t.equal(conf.load().settings?.acl.tokens.agent, 'hunter2')
  t.match([...conf.remembered.values()].join(), /log_level/)
  t.notMatch([...conf.remembered.values()].join(), /hunter2/)
})

void t.test(
  'an error in other settings does not delay a revocation, and one in acl.declared revokes nothing',
  async t => {
    const declare = (...names: readonly string[]) => ({
      acl: { enabled: true, declared: { policies: names.map(name => ({ name, rules: 'peering = "read"' })) } },
    })
    const namesAfter = (files: Readonly<Record<string, unknown>>) => {
      const conf = openConf(t, { 'acl.json': declare('a', 'b') })
      conf.load()
      const { declared, settingsRejected } = conf.change(files)
      t.ok(settingsRejected)
      return Array.from(declared.access.values(), ({ definition }) => definition.name)
    }
    t.strictSame(namesAfter({ 'acl.json': declare('a'), 'other.json': { bind_addr: 'nonsense' } }), ['a'])
    t.strictSame(namesAfter({ 'acl.json': declare('a'), 'other.json': declare('a') }), ['a', 'b'])
  },
)

void t.test('scripts are disabled unless a setting enables them', async t => {
  const check = { name: 'script', args: ['true'], interval: '1m' }
  for (const [settings, mayStart] of [
    [{}, false],
    [{ enable_script_checks: false, enable_local_script_checks: false }, false],
    [{ enable_script_checks: true }, true],
    [{ enable_local_script_checks: true }, true],
  ] as const) {
    const load = openConf(t, { 'agent.json': settings, 'check.json': { check } }).load()
    t.strictSame([load.mayStart, load.declared.checks.has('script')], [mayStart, mayStart], JSON.stringify(settings))
  }
})

void t.test('the agent does not start without its ACLs if the previous settings no longer parse', async t => {
  const conf = openConf(t, { 'agent.json': { acl: { enabled: true } } })
  conf.load()
  for (const [key, text] of conf.remembered) conf.remembered.set(key, text.replace('true', 'true true'))
  conf.write('agent.json', '{a b}')
  t.equal(conf.restart().start().settings, undefined)
})

void t.test('a half-written HCL file is not recorded together with newer settings of another file', async t => {
  const conf = openConf(t, {
    'a.hcl': 'service { name = "web" }\nlog_level = "WARN"',
    'b.json': { node_name: 'first' },
  })
  conf.load()
  conf.write('a.hcl', 'log_level = "WARN"')
  conf.write('b.json', { node_name: 'second' })
  conf.onEvent(['a.hcl', 'b.json'])
  const recorded = [...conf.remembered].filter(([key]) => key !== conf.path('b.json')).join()
  t.strictSame([recorded.includes('first'), recorded.includes('second')], [true, false])
})
