import assert from 'node:assert'
import t from 'tap'
import { decodeRemovals } from '../../../src/config/decide/removals/removal-record.js'
import { agent, checkOf, hcl, runSteps, services, typo, type Step } from './scenarios.js'

const web = services('web')
const start: Step = ['start', 0, { 'a.json': web, 'c.json': checkOf('web') }, 'c web']
const startHcl: Step = ['start', 0, { 'a.hcl': hcl('db', 'web') }, 'db web']
const withChecks = (...checks: readonly object[]) => ({ service: { name: 'web', checks } })
const watch = (type: string, program: string) => ({ watches: [{ type, args: [program] }] })
const key = { kv: [{ key: 'color', value: 'red' }] }
const everyTwoSeconds = Array.from({ length: 14 }, (_, i) => 2000 * (i + 1))

const cases: Readonly<Record<string, readonly Step[]>> = {
  'a held service has the check that the same deployment has removed, also after a restart': [
    start,
    ['file-event', 10, { 'c.json': {} }, 'web'],
    ['file-event', 20, { 'a.json': {}, 'b.json': '{' }, 'c web'],
    ['timer', 60_000, {}, 'c web'],
    ['start', 0, {}, 'c web'],
    ['reload', 10, { 'b.json': {} }, ''],
  ],
  'a check whose file is deleted later runs for as long as its service is held': [
    start,
    ['file-event', 10, { 'a.json': {}, 'b.json': '{' }, 'c web'],
    ['file-event', 5000, { 'c.json': undefined }, 'c web'],
    ['timer', 60_000, {}, 'c web'],
  ],
  'a check that a held service loses when it returns is held, also after a restart': [
    ['start', 0, { 'a.json': withChecks({ id: 'one', ttl: '1m' }, { id: 'two', ttl: '2m' }) }, 'web'],
    ['reload', 10, { 'a.json': {}, 'b.json': '{' }, 'web'],
    ['reload', 20, { 'a.json': withChecks({ id: 'one', ttl: '1m' }), 'd.json': '{' }, 'two web'],
    ['start', 0, {}, 'two web'],
  ],
  'a held service lacks the check that an earlier deployment has removed': [
    start,
    ['file-event', 10, { 'c.json': {} }, 'web'],
    ['timer', 4000, {}, 'web'],
    ['file-event', 5000, { 'a.json': {}, 'b.json': '{' }, 'web'],
  ],
  'a removed service does not return if another service has taken its check': [
    start,
    ['file-event', 10, { 'a.json': {}, 'c.json': {} }, ''],
    ['file-event', 20, { 'd.json': { ...services('db'), ...checkOf('db') } }, 'c db'],
    ['file-event', 30, { 'b.json': typo(web) }, 'c db'],
  ],
  'a check that moves from a deleted file into its service runs only there': [
    start,
    ['file-event', 10, { 'a.json': withChecks({ id: 'c', ttl: '1m' }), 'c.json': undefined }, 'web'],
  ],
  'of the numbered checks of a service, only the removed one is held': [
    ['start', 0, { 'a.json': withChecks({ ttl: '1m' }, { ttl: '2m' }) }, 'web'],
    ['file-event', 10, { 'a.json': withChecks({ ttl: '2m' }), 'b.json': '{' }, 'service:web:1 web'],
  ],
  'a check that is replaced inside its service is not held': [
    ['start', 0, { 'a.json': withChecks({ id: 'old', ttl: '1m' }) }, 'web'],
    ['file-event', 10, { 'a.json': withChecks({ id: 'new', ttl: '2m' }), 'b.json': '{' }, 'web'],
  ],
  'a removed key returns if a file that names it breaks in the same deployment': [
    ['start', 0, { 'a.json': key }, 'key/color'],
    ['file-event', 10, { 'a.json': {} }, ''],
    ['file-event', 20, { 'b.json': typo(key) }, 'key/color'],
  ],
  'a removed service with an ID returns if a file that has the ID breaks in the same deployment': [
    ['start', 0, { 'a.json': { service: { name: 'web', id: 'one' } } }, 'one'],
    ['file-event', 10, { 'a.json': {} }, ''],
    ['file-event', 20, { 'b.json': typo({ service: { id: 'one' } }) }, 'one'],
  ],
  'a watch that moves out of a deleted file runs once': [
    ['start', 0, { 'a.json': watch('nodes', 'old') }, 'old'],
    ['file-event', 10, { 'a.json': undefined }, 'old'],
    ['file-event', 20, { 'b.json': { ...web, ...watch('nodes', 'old') } }, 'old web'],
  ],
  'a new watch of another type or in another file does not replace a held watch': [
    ['start', 0, { 'a.json': watch('nodes', 'old') }, 'old'],
    ['file-event', 10, { 'a.json': watch('services', 'a'), 'b.json': '{', 'c.json': watch('nodes', 'c') }, 'a c old'],
  ],
  'a file that changes again prolongs the deployment if it removes another service': [
    ['start', 0, { 'a.json': services('db', 'web'), 'REVISION': '' }, 'db web'],
    ['file-event', 10, { 'a.json': web }, 'db web'],
    ['file-event', 2000, { 'a.json': {} }, 'db web'],
    ['timer', 4999, {}, 'db web'],
    ['timer', 5000, {}, ''],
  ],
  'a deletion takes effect after 30 seconds, although the deployment goes on': [
    ['start', 0, { 'a.json': web }, 'web'],
    ['file-event', 0, { 'a.json': undefined }, 'web'],
    ...everyTwoSeconds.map((now): Step => ['file-event', now, { [`${now}.json`]: {} }, 'web']),
    ['timer', 30_000, {}, ''],
  ],
  'a file that was invalid before holds no removal while it is overwritten': [
    ['start', 0, { 'a.json': web }, 'web'],
    ['file-event', 10, { 'b.json': '{' }, 'web'],
    ['file-event', 5000, { 'a.json': {}, 'b.json': '' }, ''],
  ],
  'a file that was deleted during a restart has no last valid version': [
    ['start', 0, { 'a.json': web }, 'web'],
    ['start', 0, { 'a.json': undefined }, ''],
    ['reload', 10, { 'a.json': '' }, ''],
  ],
  'a file that starts with a comment or white space is complete if it has the syntax of JSON': [
    ['start', 0, { 'a.json': web, 'b.hcl': hcl('db') }, 'db web'],
    ['file-event', 10, { 'a.json': '// empty\n{}', 'b.hcl': '\n{}' }, ''],
  ],
  'an HCL file that is written slowly and ends invalid loses no service': [
    startHcl,
    ['file-event', 10, { 'a.hcl': hcl('db') }, 'db web'],
    ['file-event', 1900, { 'a.hcl': hcl('db', 'api') }, 'api db web'],
    ['file-event', 3800, { 'a.hcl': `${hcl('db', 'api')}services {` }, 'api db web'],
    ['timer', 60_000, {}, 'api db web'],
  ],
  'the next edit of an HCL file does not bring a removed service back': [
    startHcl,
    ['file-event', 10, { 'a.hcl': hcl('db') }, 'db web'],
    ['timer', 2010, {}, 'db'],
    ['file-event', 2500, { 'a.hcl': hcl('db', 'api') }, 'api db'],
  ],
  'an HCL file that has settled becomes the last valid version': [
    startHcl,
    ['file-event', 10, { 'a.hcl': hcl('db') }, 'db web'],
    ['timer', 2010, {}, 'db'],
    ['start', 0, { 'a.hcl': 'services {' }, 'db'],
  ],
  'an HCL file that waits with a dropped setting holds no removal of another file': [
    ['start', 0, { 'a.hcl': 'log_json = true\nlog_level = "warn"', 'b.json': web }, 'web'],
    ['file-event', 10, { 'a.hcl': 'log_json = true', 'b.json': {} }, '', []],
  ],
}

for (const [title, steps] of Object.entries(cases))
  void t.test(title, async t => {
    runSteps(t, steps)
  })

const script = { name: 'c', args: ['true'], interval: '1m' }
const node = (check: object) => ({ nodes: [{ name: 'rds', address: '192.0.2.1', checks: [check] }] })

for (const [what, content, ids, returns] of [
  ['a script check', { check: script }, 'c', false],
  ['a service with a script', withChecks(script), 'web', false],
  ['a service with a separate script', { ...web, check: { ...script, service_id: 'web' } }, 'c web', false],
  ['a node with a script', node(script), 'node/rds', false],
  ['a node without a script', node({ name: 'c', tcp: '192.0.2.1:1', interval: '1m' }), 'node/rds', true],
  ['a key', key, 'key/color', true],
] as const)
  void t.test(`after scripts are disabled, an invalid file ${returns ? 'restores' : 'ignores'} ${what}`, async t => {
    runSteps(t, [
      ['start', 0, { 'a.json': content, 's.json': { enable_local_script_checks: true } }, ids],
      ['file-event', 10, { 'a.json': {} }, ''],
      ['file-event', 20, { 's.json': {} }, ''],
      ['file-event', 30, { 'b.json': typo(content) }, returns ? ids : ''],
    ])
  })

void t.test('the warning about a held removal gives its entries, its reason and the next step', async t => {
  const held = { 'x.json': { log_level: 'debug' }, 'y.json': { log_level: 'nonsense' } }
  const cases = [
    [['a', 'b', 'c'], { 'x.json': '{' }, /^the removal of 3 services from a.json, b.json, c.json is .* fix or remove/],
    [['a', 'b', 'c', 'd'], { 'x.json': '' }, /from 4 files is held, because x.json was left empty by the same/],
    [['a'], held, /because x.json was held back with the same change; fix the other error/],
  ] as const
  for (const [names, edit, expected] of cases) {
    const load = agent()
    load('start', 0, Object.fromEntries(names.map(name => [`${name}.json`, services(name)])))
    const emptied = Object.fromEntries(names.map(name => [`${name}.json`, {}]))
    const warning = load('reload', 10, { ...emptied, ...edit }).diagnostics.find(({ code }) => code === 'removal-held')
    t.match([warning?.message, warning?.hint].join('; '), expected)
  }
})

void t.test('each invalid file is blamed only for the removals of its own deployment', async t => {
  const load = agent()
  load('start', 0, { 'a.json': services('db', 'web') })
  load('reload', 10, { 'a.json': web, 'x.json': '{' })
  const { diagnostics } = load('reload', 20, { 'a.json': {}, 'y.json': '{' })
  const warnings = diagnostics.filter(({ code }) => code === 'removal-held').map(({ message }) => message)
  t.match(warnings, [/of 1 service .* x\.json/, /of 1 service .* y\.json/])
})

void t.test('a setting that leaves an HCL file waits for a timer, but not for a reload', async t => {
  for (const [cause, expected] of [
    ['file-event', ['warn', ['a.hcl'], 2010]],
    ['reload', ['info', [], undefined]],
  ] as const) {
    const load = agent()
    load('start', 0, { 'a.hcl': 'log_json = true\nlog_level = "warn"' })
    const { settings, waiting, wakeAt } = load(cause, 10, { 'a.hcl': 'log_json = true' })
    t.strictSame([settings?.log.level, waiting, wakeAt], expected, cause)
  }
})

void t.test('the damaged parts of the record of removals are skipped', async t => {
  const record = JSON.stringify({
    invalid: ['b.json', 1],
    blank: 'c.json',
    versions: [{ path: 'a.json' }, { text: '' }],
  })
  const { unfinished, heldVersions } = decodeRemovals(record, () => assert.fail('a damaged version was parsed'))
  t.strictSame([[...unfinished.keys()], heldVersions], [['b.json'], []])
})
