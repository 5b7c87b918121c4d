import fs from 'node:fs'
import t from 'tap'
import { agentFlags, type ConfigLoad } from '../../src/config/index.js'
import { parseFlags } from '../../src/lib/process/flags.js'
import { failOn } from '../support/failing-fs.js'
import { needsSymlinks } from '../support/needs.js'
import { propertyRuns } from '../support/property-runs.js'
import { seeded } from '../support/seeded.js'
import { openConf, type Conf } from './support.js'
import { loadAtOnce } from './at-once.js'

const web = { service: { name: 'web', port: 80 } }
const acl = { acl: { enabled: true, default_policy: 'deny' } }
const key = Buffer.alloc(32, 1).toString('base64')
const errors = ({ diagnostics }: ConfigLoad) => diagnostics.filter(one => one.severity === 'error').map(one => one.code)

/** Ways in which a file that should enable ACLs is damaged. */
const damages: Record<string, (conf: Conf, name: string) => void> = {
  'a missing comma': (conf, name) => {
    conf.write(name, '{acl: {enabled: true default_policy: "deny"}}')
  },
  'a misspelled block': (conf, name) => {
    conf.write(name, { acls: acl.acl })
  },
  'a misspelled key': (conf, name) => {
    conf.write(name, { acl: { enabld: true } })
  },
  'a wrong type': (conf, name) => {
    conf.write(name, { acl: true })
  },
  'a dangling link': (conf, name) => {
    fs.rmSync(conf.path(name), { force: true })
    fs.symlinkSync('nowhere', conf.path(name))
  },
  'invalid bytes': (conf, name) => {
    conf.write(name, '')
    fs.writeFileSync(conf.path(name), Buffer.from([0x7b, 0xc3, 0x28]))
  },
}

for (const [what, damage] of Object.entries(damages))
  for (const when of ['reload', 'restart'] as const) {
    const load = (conf: Conf) => (when === 'reload' ? conf.load() : conf.restart().start())
    const options = what === 'a dangling link' ? needsSymlinks : {}

    void t.test(
      `at a ${when}, a new config file with ${what} blocks new settings, but not new services`,
      options,
      async t => {
        const conf = openConf(t, { 'web.json': web })
        conf.load()
        conf.write('listen.json', { client_addr: '0.0.0.0', service: { name: 'db' } })
        damage(conf, 'security.json')
        const blocked = load(conf)
        t.strictSame([blocked.mayStart || when === 'reload', blocked.settingsRejected], [true, true])
        t.strictSame(blocked.settings?.addresses.http, ['127.0.0.1'])
        t.strictSame([...blocked.declared.services.keys()].sort(), ['db', 'web'])
        t.match(
          blocked.diagnostics.find(({ code }) => code === 'settings-held')?.message,
          /client_addr.*security\.json/,
        )
        t.strictSame(conf.restart().start().settings?.addresses.http, ['127.0.0.1'], 'also at the next start')
        conf.write('security.json', acl)
        t.match(load(conf).settings, { addresses: { http: ['0.0.0.0'] }, acl: { enabled: true } })
      },
    )

    void t.test(
      `a ${when} never disables ACLs if their settings move to a config file with ${what}`,
      options,
      async t => {
        const conf = openConf(t, { 'security.json': acl, 'web.json': web })
        conf.load()
        conf.remove('security.json')
        damage(conf, '10-security.json')
        t.equal(load(conf).settings?.acl.enabled, when === 'reload' ? true : undefined)
        t.equal(conf.restart().start().mayStart, false)
      },
    )
  }

const securityChanges = {
  acl,
  'encrypt': { encrypt: key },
  'tls': { tls: { defaults: { tls_min_version: 'TLSv1_3' } } },
  'verify_incoming': { verify_incoming: false },
  'store.etcd.ca_file': { store: { etcd: { ca_file: 'ca.pem' } } },
}
for (const [name, change] of Object.entries(securityChanges))
  for (const broken of ['new.json', 'agent.json'])
    void t.test(`the agent does not start if "${name}" was changed and ${broken} has a syntax error`, async t => {
      const conf = openConf(t, { 'agent.json': { log_level: 'WARN' } })
      conf.load()
      conf.write('security.json', change)
      conf.write(broken, '{a b}')
      const load = conf.restart().start()
      t.strictSame([load.mayStart, errors(load)], [false, ['security-held', 'syntax']])
      t.match(load.diagnostics[0]?.message, `because ${name} changed`)
    })

void t.test('with a broken config file, adding a flag like -client prevents a restart; -node does not', async t => {
  const conf = openConf(t, { 'web.json': web })
  conf.load()
  conf.write('security.json', '{a b}')
  const start = (flag: string) => conf.restart({ flags: parseFlags(agentFlags, [flag]) }).start().mayStart
  t.strictSame(['-client=0.0.0.0', '-enable-script-checks', '-hcl=acl {', '-node=other'].map(start), [
    ...[false, false, false],
    true,
  ])
})

void t.test('what -hcl declares runs after a restart with invalid settings in a file', async t => {
  const flags = parseFlags(agentFlags, ['-hcl=log_level = "WARN"\nservice { name = "db" }'])
  const conf = openConf(t, { 'a.json': { log_json: true } })
  conf.restart({ flags }).start()
  conf.write('a.json', { log_json: 'maybe' })
  const { mayStart, declared } = conf.restart({ flags }).start()
  t.strictSame([mayStart, [...declared.services.keys()]], [true, ['db']])
})

void t.test("a broken config file blocks other files' new settings only if it has a key such as acl", async t => {
  const conf = openConf(t, { 'web.json': web })
  conf.load()
  t.equal(conf.change({ 'web.json': '{service: {', 'a.json': { log_level: 'WARN' } }).settings?.log.level, 'warn')
  t.equal(conf.change({ 'web.json': '{acl: {', 'a.json': { log_level: 'ERROR' } }).settings?.log.level, 'warn')
})

void t.test('a new config file with a syntax error gives only that error if no agent setting changed', async t => {
  const conf = openConf(t, { 'a.json': { log_level: 'WARN' } })
  conf.load()
  const load = conf.change({ 'web.json': '{service: {' })
  t.strictSame([load.settingsRejected, errors(load)], [false, ['syntax']])
})

void t.test('with a broken config, the agent starts from last good file copies in the older format', async t => {
  const conf = openConf(t, { 'b.json': { log_level: 'WARN' }, 'a.json': { log_level: 'ERROR', ...acl } })
  for (const name of ['b.json', 'a.json'])
    conf.remembered.set(conf.path(name), fs.readFileSync(conf.path(name), 'utf8'))
  conf.write('a.json', '{a b}')
  conf.remove('b.json')
  t.match(conf.restart().start(), { mayStart: true, settings: { log: { level: 'warn' }, acl: { enabled: true } } })
})

void t.test(
  'after random config edits and restarts, the settings match a valid config that was on disk',
  needsSymlinks,
  async t => {
    const names = ['a.json', 'b.json', 'c.json', 'd.json']
    const outcomes = new Set<string>()
    const describe = (meta: object, hasAcl: boolean) => JSON.stringify([Object.keys(meta).sort(), hasAcl])
    for (let seed = 1; seed <= propertyRuns(80); seed++)
      await t.test(`after random config edits (seed ${seed}), the settings match a config that was valid`, async t => {
        const random = seeded(seed)
        const pick = <Item>(items: readonly Item[]) => items[Math.floor(random() * items.length)] as Item
        const conf = openConf(t, {})
        /** The valid files' settings. Each version has its own mark in node_meta; a damaged file has none. */
        const disk = new Map<string, { meta: Record<string, string>; hasAcl: boolean } | undefined>()
        const valid = new Set([describe({}, false)])
        const violations = []
        let source = conf.source
        source.start()
        for (let step = 0; step < 25; step++) {
          for (let edits = pick([1, 2, 3]); edits > 0; edits--) {
            const name = pick(names)
            const other = pick(names)
            const action = pick(['write', 'write', 'write', 'damage', 'remove', 'rename'])
            if (action === 'write') {
              const version = { meta: { [`v${step}-${edits}`]: 'x' }, hasAcl: random() < 0.2 }
              conf.write(name, { node_meta: version.meta, ...(version.hasAcl && acl) })
              disk.set(name, version)
            } else if (action === 'damage') {
              pick(Object.values(damages))(conf, name)
              disk.set(name, undefined)
            } else if (disk.has(name) && name !== other) {
              if (action === 'remove') conf.remove(name)
              else fs.renameSync(conf.path(name), conf.path(other))
              if (action === 'rename') disk.set(other, disk.get(name))
              disk.delete(name)
            }
          }
          const versions = [...disk.values()]
          const marks = Object.fromEntries(versions.flatMap(version => Object.entries(version?.meta ?? {})))
          const current = describe(
            marks,
            versions.some(version => version?.hasAcl),
          )
          const isValid = !versions.includes(undefined)
          if (isValid) valid.add(current)
          const persisted = new Map(conf.remembered)
          const isStart = random() < 0.6
          const next = isStart ? conf.restart() : source
          const { settings, mayStart } = isStart ? next.start() : loadAtOnce(next, { cause: 'reload', now: 0 })
          if (settings === undefined || (isStart && !mayStart)) {
            // A start that fails persists nothing.
            conf.remembered.clear()
            for (const [file, text] of persisted) conf.remembered.set(file, text)
            if (isValid) violations.push(`step ${step}: valid files were rejected`)
            outcomes.add('rejected')
            continue
          }
          source = next
          const inForce = describe(settings.nodeMeta, settings.acl.enabled)
          if (isValid ? inForce !== current : !valid.has(inForce)) violations.push(`step ${step}: ${inForce}`)
          outcomes.add(isValid ? 'applied' : 'held')
        }
        t.strictSame(violations, [])
      })
    t.strictSame([...outcomes].sort(), ['applied', 'held', 'rejected'])
  },
)

void t.test('a broken file that replaces a good one blocks new settings if it shows a security block', async t => {
  for (const block of ['acl', 'encrypt', 'tls', 'join_token_file']) {
    const conf = openConf(t, { 'web.json': web })
    conf.load()
    const load = conf.change({ 'web.json': `{"${block}": {`, 'a.json': { client_addr: '0.0.0.0' } })
    t.strictSame(load.settings?.addresses.http, ['127.0.0.1'], block)
  }
})

void t.test('the agent does not start with previous settings whose references no longer resolve', async t => {
  const config = { acl: { enabled: true, tokens: { agent: '${TOKEN}' } } }
  const conf = openConf(t, { 'agent.json': config }, [], { expandFrom: { TOKEN: 'a' } })
  t.ok(conf.load().mayStart)
  conf.write('agent.json', '{a b}')
  t.equal(conf.restart({ expandFrom: {} }).start().settings, undefined)
})

void t.test('while settings are held, acl.declared applies only if it is valid and revokes something', async t => {
  const declare = (...policies: readonly object[]) => ({ acl: { enabled: true, declared: { policies } } })
  const [a, b, c] = ['a', 'b', 'c'].map(name => ({ name, rules: '' })) as [object, object, object]
  const conf = openConf(t, { 'acl.json': declare(a, b) })
  conf.load()
  const namesAfter = (content: object) =>
    Array.from(conf.change({ 'acl.json': content }).declared.access.values(), ({ definition }) => definition.name)
  conf.change({ 'broken.json': '{acl: {' })
  t.strictSame(namesAfter(declare(a, b, c)), ['a', 'b'], 'an addition waits')
  t.strictSame(namesAfter(declare(a, { name: 'b', rules: 'nonsense' })), ['a', 'b'], 'an error revokes nothing')
  t.strictSame(namesAfter(declare(a)), ['a'])
})

void t.test('a config directory that cannot be listed prevents a start, and removes nothing at a reload', async t => {
  const conf = openConf(t, { 'web.json': web })
  conf.load()
  failOn(t, 'readdirSync', conf.folder)
  conf.remove('web.json')
  t.strictSame([...conf.load().declared.services.keys()], ['web'])
  t.equal(conf.restart().start().mayStart, false)
  t.ok(conf.remembered.has(conf.path('web.json')), 'the last good content is retained')
})
