import t from 'tap'
import { agent, checkOf, codes, runSteps, services, type Step } from './scenarios.js'

const instances = (...ids: readonly string[]) => ({ services: ids.map(id => ({ name: 'web', id })) })
const script = { check: { name: 'script', args: ['true'], interval: '1m' } }

const cases: Readonly<Record<string, readonly Step[]>> = {
  'an instance that has a check may be removed while another instance stays': [
    ['start', 0, { 'a.json': instances('one', 'two'), 'c.json': checkOf('one') }, 'c one two'],
    ['reload', 10, { 'a.json': instances('two') }, 'c two', ['c.json unknown-service']],
  ],
  'an instance may be added beside one that has a check': [
    ['start', 0, { 'a.json': instances('one'), 'c.json': checkOf('one') }, 'c one'],
    ['reload', 10, { 'a.json': instances('one', 'two') }, 'c one two', []],
  ],
  'a service without a check may get a new ID while another service is missing': [
    ['start', 0, { 'a.json': instances('one'), 'b.json': services('db'), 'c.json': checkOf('db') }, 'c db one'],
    ['reload', 10, { 'a.json': instances('two'), 'b.json': {} }, 'c two', ['c.json unknown-service']],
  ],
  'a file that drops a service but not its check is rejected': [
    ['start', 0, { 'a.json': { ...services('web'), ...checkOf('web') } }, 'c web'],
    ['reload', 10, { 'a.json': checkOf('web') }, 'c web', ['a.json unknown-service']],
  ],
  'a new check is rejected if an earlier deployment has removed its service': [
    ['start', 0, { 'a.json': services('web') }, 'web'],
    ['file-event', 10, { 'a.json': {} }, ''],
    ['file-event', 5000, { 'c.json': checkOf('web') }, '', ['c.json unknown-service']],
  ],
  'a rejected file gets no error for its check of a held service': [
    ['start', 0, { 'a.json': services('db', 'web') }, 'db web'],
    [
      'reload',
      10,
      { 'a.json': services('db'), 'b.json': { ...services('db'), ...checkOf('web') } },
      'db web',
      ['b.json duplicate-id', 'b.json removal-held'],
    ],
  ],
  'at a restart, a duplicate ID stays with the file that had it, even if that file was edited': [
    ['start', 0, { 'b.json': services('web') }, 'web'],
    ['start', 0, { 'a.json': services('api', 'web'), 'b.json': services('db', 'web') }, 'db web'],
  ],
  'an ID that has moved stays with its new file if the deleted file returns during a restart': [
    ['start', 0, { 'a.json': services('web') }, 'web'],
    ['file-event', 10, { 'a.json': undefined, 'b.json': services('db', 'web') }, 'db web'],
    ['start', 0, { 'a.json': services('api', 'web') }, 'db web', ['a.json duplicate-id']],
  ],
  'a new check is accepted if a rejected file falls back to a version that has its service': [
    ['start', 0, { 'a.json': { ...services('web'), kv: [{ key: 'k', value: '12345' }] } }, 'key/k web'],
    // The new limit forbids the key, so the start does not count the previous version of a.json as running.
    [
      'start',
      0,
      { 'a.json': checkOf('nothing', 'x'), 'c.json': checkOf('web'), 's.json': { limits: { kv_max_value_size: 4 } } },
      'c key/k web',
    ],
  ],
}

for (const [title, steps] of Object.entries(cases))
  void t.test(title, async t => {
    runSteps(t, steps)
  })

void t.test('the error for a duplicate goes to the newer file, whatever the kind of the entry', async t => {
  const check = { id: 'c', name: 'c', ttl: '1m' }
  const template = { templates: [{ contents: 'x', destination: 'out.txt' }] }
  const key = { kv: [{ key: 'k', value: '1' }] }
  for (const [kind, older, newer] of [
    ['a check', { check }, { check }],
    ['a check inside a service', { service: { name: 'web', check } }, { service: { name: 'db', check } }],
    ['a template', template, template],
    ['a key', key, key],
  ] as const) {
    const load = agent()
    load('start', 0, { 'b.json': older })
    t.match(codes(load('reload', 10, { 'a.json': newer })).join(), /^a\.json duplicate-[\w-]+$/, kind)
    t.match(codes(load('start', 0, {})).join(), /^a\.json duplicate-[\w-]+$/, `${kind}, after a restart`)
  }
})

void t.test('the hint for a duplicate names no last valid version if the other file still shows the ID', async t => {
  for (const edit of [{}, { 'a.json': { service: { name: 'web', port: -1 } } }]) {
    const load = agent()
    load('start', 0, { 'a.json': services('web') })
    const { diagnostics } = load('reload', 10, { ...edit, 'b.json': services('web') })
    t.match(diagnostics.find(({ code }) => code === 'duplicate-id')?.hint, /^(?!the last valid version)/)
  }
})

void t.test('a first start reports no error that only follows from a rejected file', async t => {
  const duplicate = { services: [{ name: 'web' }, { name: 'web' }] }
  for (const [rejected, other] of [
    [duplicate, checkOf('web')],
    [{ ...duplicate, enable_local_script_checks: true }, script],
  ])
    t.strictSame(codes(agent()('start', 0, { 'a.json': rejected, 'b.json': other })), ['a.json duplicate-id'])
})

void t.test('a conflict holds back the settings of other files only if its own file has settings', async t => {
  for (const [rejected, level, diagnostics] of [
    [services('web'), 'debug', ['b.json duplicate-id']],
    [{ ...services('web'), log_json: true }, 'info', ['b.json duplicate-id', 'c.json file-held']],
  ] as const) {
    const load = agent()
    load('start', 0, { 'a.json': services('web') })
    const result = load('reload', 10, { 'b.json': rejected, 'c.json': { log_level: 'debug' } })
    t.strictSame([result.settings?.log.level, codes(result)], [level, diagnostics])
  }
})
