import assert from 'node:assert'
import t from 'tap'
import { followService } from '../../../src/checks/schema/index.js'
import type { Cause } from '../../../src/config/decide/occasion.js'
import type { Edit } from './fake-disk.js'
import { agent } from './scenarios.js'

/** A load: its cause, its time in ms, the edit before it, and the IDs of the services that then run. */
type Row = readonly [cause: Cause, now: number, edit: Edit, running: string]

const services = (...names: string[]) => ({ services: names.map(name => ({ name })) })
const hcl = (...names: string[]): string => names.map(name => `services { name = "${name}" }\n`).join('')
const start: Row = ['start', 0, { 'a.json': services('db', 'web') }, 'db web']

const cases: Readonly<Record<string, readonly Row[]>> = {
  'a deleted file runs until the deployment ends': [
    start,
    ['file-event', 10, { 'a.json': undefined }, 'db web'],
    ['file-event', 2000, { 'b.json': services('api') }, 'api db web'],
    ['timer', 4999, {}, 'api db web'],
    ['timer', 5000, {}, 'api'],
  ],
  'a requested reload applies a deletion at once': [start, ['reload', 10, { 'a.json': undefined }, '']],
  'without a REVISION file, a service that leaves a JSON file is removed at once': [
    start,
    ['file-event', 10, { 'a.json': services('db') }, 'db'],
  ],
  'with a REVISION file, a service that moves between files never stops': [
    start,
    ['file-event', 10, { REVISION: 'one' }, 'db web'],
    ['file-event', 5000, { 'a.json': services('db') }, 'db web'],
    ['file-event', 7900, { 'b.json': services('api') }, 'api db web'],
    ['file-event', 10_800, { 'c.json': services('web') }, 'api db web'],
    ['timer', 60_000, {}, 'api db web'],
  ],
  'with a REVISION file, a service that leaves a file runs until the deployment ends or a reload': [
    ['start', 0, { 'a.json': services('api', 'db'), 'b.hcl': hcl('web'), 'REVISION': '' }, 'api db web'],
    ['file-event', 10, { 'a.json': services('db'), 'b.hcl': hcl('dns') }, 'api db dns web'],
    ['timer', 3009, {}, 'api db dns web'],
    ['timer', 3010, {}, 'db dns'],
    ['file-event', 5000, { 'a.json': {} }, 'db dns'],
    ['reload', 5010, {}, 'dns'],
  ],
  'a service that leaves an HCL file runs until the file has settled': [
    ['start', 0, { 'a.hcl': hcl('db', 'web') }, 'db web'],
    ['file-event', 10, { 'a.hcl': hcl('db') }, 'db web'],
    ['timer', 2009, {}, 'db web'],
    ['timer', 2010, {}, 'db'],
  ],
  'a file that is emptied during a restart retains its services': [
    start,
    ['start', 0, { 'a.json': '' }, 'db web'],
    ['reload', 60_000, {}, 'db web'],
    ['start', 0, {}, 'db web'],
    ['file-event', 10, { 'a.json': {} }, ''],
  ],
  'an invalid file holds a removal of the same deployment, also across a restart': [
    start,
    ['file-event', 10, { 'a.json': services('db'), 'b.json': '{' }, 'db web'],
    ['reload', 60_000, {}, 'db web'],
    ['start', 0, {}, 'db web'],
    ['reload', 10, { 'b.json': undefined }, 'db'],
  ],
  'a file that was invalid before holds no removal': [
    start,
    ['file-event', 10, { 'b.json': '{' }, 'db web'],
    ['file-event', 3010, { 'a.json': services('db') }, 'db'],
  ],
  'a duplicate ID stays with the file that had it first': [
    start,
    ['file-event', 10, { '0.json': services('api', 'web') }, 'db web'],
    ['start', 0, {}, 'db web'],
    ['file-event', 10, { 'a.json': services('db') }, 'api db web'],
  ],
}

for (const [title, rows] of Object.entries(cases))
  void t.test(title, async t => {
    const load = agent()
    for (const [cause, now, edit, running] of rows)
      t.equal([...load(cause, now, edit).declared.services.keys()].sort().join(' '), running, `${cause} at ${now}`)
  })

void t.test('a half-written HCL file never becomes the last valid version', async t => {
  const load = agent()
  const complete = `dns_config { only_passing = true }\n${hcl('db', 'web')}`
  load('start', 0, { 'a.hcl': complete })
  load('file-event', 10, { 'a.hcl': `dns_config { only_passing = true }\nlog_level = "debug"\n${hcl('db')}` })
  // The agent is killed before the file has settled, and so is the program that writes the file.
  const { declared, settings } = load('start', 0, { 'a.hcl': 'services {', 'b.json': '{' })
  t.strictSame([[...declared.services.keys()], settings?.log.level], [['db', 'web'], 'info'])
})

for (const [what, rejected] of Object.entries({
  'a duplicate ID': services('web'),
  'a check of an unknown service': { check: { name: 'c', ttl: '1h', service_id: 'none' } },
  'a script check that is not enabled': { check: { name: 'c', args: ['true'], interval: '1s' } },
  'an invalid service': { service: { name: 'api', port: -1 } },
}))
  void t.test(
    `a file with ${what} applies no setting, and a file that is held back with it gets a warning`,
    async t => {
      const load = agent()
      const dns = { dns_config: { only_passing: true } }
      const outcome = ({ settings, declared, diagnostics }: ReturnType<typeof load>) => [
        settings?.dns.onlyPassing,
        settings?.log.level,
        [...declared.services.keys()].sort().join(' '),
        ...diagnostics
          .filter(({ at }) => at?.file.endsWith('c.json'))
          .map(({ severity, code, message }) => `${severity} ${code}${message.includes('invalid') ? ' invalid' : ''}`),
      ]
      load('start', 0, { 'a.json': services('db', 'web') })
      const edit = {
        'a.json': services('web'),
        'b.json': { ...dns, ...rejected },
        'c.json': { log_level: 'debug', ...services('db') },
      }
      const held = [false, 'info', 'db web', 'warning file-held', 'warning removal-held']
      const first = load('file-event', 10, edit)
      t.strictSame(outcome(first), held)
      t.ok(first.diagnostics.some(({ severity, at }) => severity === 'error' && at?.file.endsWith('b.json')))
      t.strictSame(outcome(load('start', 0, {})), held, 'after a restart')
      t.strictSame(outcome(load('reload', 20, { 'b.json': dns })), [true, 'debug', 'db web'])
    },
  )

void t.test('a removed relative check stays at the previous port of its service, also across a restart', async t => {
  const load = agent()
  const checks = [
    { id: 'port', tcp: true, interval: '1s' },
    { id: 'page', http: '/health', interval: '1s' },
  ]
  const target = ({ declared: { checks, services } }: ReturnType<typeof load>) => {
    const { definition: check } = checks.get('page') ?? assert.fail()
    const { definition: service } = services.get('web') ?? assert.fail()
    return followService(check, service, '192.0.2.1').kind
  }
  load('start', 0, { 'a.json': { service: { name: 'web', port: 1, checks } } })
  const edit = { 'a.json': { service: { name: 'web', port: 2, checks: checks.slice(0, 1) } }, 'b.json': '{' }
  t.match(target(load('file-event', 10, edit)), { url: 'http://192.0.2.1:1/health' })
  t.match(target(load('start', 0, {})), { url: 'http://192.0.2.1:1/health' })
})
