import path from 'node:path'
import t, { type Test } from 'tap'
import type { Agent } from '../../../../src/agent/index.js'
import type { RunnerDependencies } from '../../../../src/checks/index.js'
import { checkFromApi, serviceFromApi } from '../../../../src/config/index.js'
import { errorCode } from '../../../../src/lib/errors.js'
import { newRandom } from '../../../support/seeded.js'
import { until } from '../../../support/until.js'
import { agentDirs, startNode, type AgentDirs } from '../../node.js'

const web = { name: 'web', port: 80, tags: ['v1'], check: { id: 'alive', name: 'alive', ttl: '1h' } }
const files = {
  'web.json': { service: web },
  'db.json': { service: { name: 'db', tags: ['replica'], enable_tag_override: true } },
  'disk.json': { check: { id: 'disk', name: 'disk', ttl: '1h' } },
}
const allowing = { 'agent.json': { reject_api_overrides: false } }
const overridable = { ...files, ...allowing }
const alive = { CheckID: 'alive', Name: 'alive', TTL: '60m' }
const sameWeb = { Name: 'web', Port: 80, Tags: ['v1'], Check: alive }

type Write = (agent: Agent) => Promise<unknown>
const register =
  (body: object, replaceExistingChecks = false): Write =>
  agent =>
    agent.registerService({ definition: serviceFromApi(body, agent.settings, 'a token'), replaceExistingChecks })
const registerCheck =
  (body: object): Write =>
  agent =>
    agent.registerCheck(checkFromApi(body, agent.settings))

const overridden = (agent: Agent) =>
  agent.overrides().map(({ kind, id, action, at }) => `${kind} ${id} ${action} ${path.basename(at.file)}:${at.line}`)

/** What the files determine. */
const state = (agent: Agent) => ({
  web: (({ name, port, tags }) => ({ name, port, tags }))(
    agent.services().get('web')?.definition ?? { name: '', port: 0, tags: [] },
  ),
  hasDb: agent.services().has('db'),
  checks: ['alive', 'disk'].map(id => {
    const { serviceId, kind } = agent.checks().get(id)?.definition ?? {}
    return { serviceId, kind }
  }),
})

const overriding: readonly (readonly [string, Write, string])[] = [
  ['deregistering a service', agent => agent.deregisterService('web'), 'service web deregistered web.json:1'],
  ['another port', register({ ...sameWeb, Port: 81 }), 'service web replaced web.json:1'],
  ['other tags', register({ ...sameWeb, Tags: ['v2'] }), 'service web replaced web.json:1'],
  ['another name', register({ ...sameWeb, ID: 'web', Name: 'shop' }), 'service web replaced web.json:1'],
  [
    'another check in a service',
    register({ ...sameWeb, Check: { ...alive, TTL: '1m' } }),
    'check alive replaced web.json:1',
  ],
  ['replacing the checks with none', register({ ...sameWeb, Check: {} }, true), 'check alive deregistered web.json:1'],
  ["deregistering a service's check", agent => agent.deregisterCheck('alive'), 'check alive deregistered web.json:1'],
  [
    "replacing a service's check",
    registerCheck({ ...alive, TTL: '1m', ServiceID: 'web' }),
    'check alive replaced web.json:1',
  ],
  ["deregistering a node's check", agent => agent.deregisterCheck('disk'), 'check disk deregistered disk.json:1'],
  ["replacing a node's check", registerCheck({ Name: 'disk', TTL: '1m' }), 'check disk replaced disk.json:1'],
  [
    "taking a check's ID for another service",
    register({ Name: 'other', Check: alive }),
    'check alive replaced web.json:1',
  ],
]

const harmless: readonly (readonly [string, Write])[] = [
  ['an equal registration', register(sameWeb)],
  ['an equal registration that replaces the checks', register(sameWeb, true)],
  ['a registration that leaves the checks alone', register({ ...sameWeb, Check: {} })],
  [
    'an equal registration with the empty fields of a Go client',
    register({
      ...sameWeb,
      Kind: '',
      Address: '',
      Meta: {},
      TaggedAddresses: null,
      Weights: { Passing: 1, Warning: 1 },
      Priority: 1,
      Check: { ...alive, Status: 'passing', HTTP: '', Header: null, TLSSkipVerify: false },
    }),
  ],
  ['an equal check', registerCheck({ Name: 'disk', TTL: '1h' })],
  ['an additional check', registerCheck({ Name: 'extra', TTL: '1h', ServiceID: 'web' })],
  ['other tags under enable_tag_override', register({ Name: 'db', Tags: ['primary'], EnableTagOverride: true })],
  ['maintenance mode', agent => agent.setMaintenance('web', true, '')],
  ['the end of maintenance mode', agent => agent.setMaintenance('web', false, '')],
  ['a TTL report', agent => agent.reportTtl('alive', 'warning', 'slow')],
  ['a service that no file declares', register({ Name: 'other' })],
  ['deregistering that service', agent => agent.deregisterService('other')],
]

for (const [name, write, expected] of overriding) {
  t.test(`${name} is reported and logged as an override until a reload restores the file`, async t => {
    const { agent, log } = await startNode(t, agentDirs(t, overridable), { dev: true })
    const declared = state(agent)
    const started = Date.now()
    await write(agent)
    t.strictSame(overridden(agent), [expected])
    t.ok(agent.overrides().every(({ since }) => since >= started && since <= Date.now()))
    t.match(log.lines.filter(({ level }) => level === 'warn').at(-1), {
      message: /is overridden/,
      fields: { at: /\.json:1$/, hint: /muster reload/ },
    })
    await agent.reload('api')
    t.strictSame([overridden(agent), state(agent)], [[], declared])
  })

  t.test(`by default, ${name} gets a 409 that names the file and the setting`, async t => {
    const { agent } = await startNode(t, agentDirs(t, files), { dev: true })
    const declared = state(agent)
    await t.rejects(write(agent), {
      status: 409,
      message: `${expected.split(' ').at(-1)}: change it there`,
      hint: /reject_api_overrides: false$/,
    })
    t.strictSame([overridden(agent), state(agent), agent.services().size], [[], declared, 2])
  })
}

for (const settings of [{}, allowing])
  t.test(`requests that leave the files in effect are no overrides, with ${JSON.stringify(settings)}`, async t => {
    const { agent, log, catalog } = await startNode(t, agentDirs(t, { ...files, ...settings }), { dev: true })
    for (const [name, write] of harmless) {
      await write(agent)
      t.strictSame(overridden(agent), [], name)
    }
    t.notMatch(log.messages('warn').join(), /overrid|file wins/)
    t.strictSame(catalog.services.get('n1', 'db')?.tags, ['primary'])
  })

t.test('after any sequence of requests, an override is reported exactly if an entry differs from its file', async t => {
  const random = newRandom()
  const writes = [...overriding, ...harmless]
  for (const settings of [{}, allowing]) {
    const { agent } = await startNode(t, agentDirs(t, { ...files, ...settings }), { dev: true })
    const declared = JSON.stringify(state(agent))
    const history: string[] = []
    for (let step = 0; step < 300; step++) {
      const [name = 'reload', write = () => agent.reload('api')] =
        writes[Math.floor(random() * writes.length * 1.2)] ?? []
      history.push(name)
      await write(agent).catch((error: unknown) => {
        if (errorCode(error) === undefined) throw error
      })
      const differs = JSON.stringify(state(agent)) !== declared
      const mayDiffer = settings === allowing && name !== 'reload'
      if (differs !== agent.overrides().length > 0 || (differs && !mayDiffer)) t.fail(history.slice(-10).join(', '))
    }
    t.equal(new Set(history).size, writes.length + 1, 'every request and a reload were tried')
  }
})

t.test('a registration with other tags_from_checks is an override', async t => {
  const primary = { tcp: '127.0.0.1:1', interval: '1h' }
  const dirs = agentDirs(t, { ...allowing, 'db.json': { service: { name: 'db', tags_from_checks: { primary } } } })
  const { agent } = await startNode(t, dirs, { dev: true })
  const cases = [
    [{ primary }, 0],
    [{ primary: { ...primary, tcp: '127.0.0.1:2' } }, 1],
    [{ leader: primary }, 1],
    [{}, 1],
  ] as const
  for (const [TagsFromChecks, expected] of cases) {
    await register({ Name: 'db', TagsFromChecks })(agent)
    t.equal(agent.overrides().length, expected, JSON.stringify(TagsFromChecks))
  }
})

t.test('a registration with a check that the file lacks is an override', async t => {
  const { agent } = await startNode(t, agentDirs(t, overridable), { dev: true })
  await register({ ...sameWeb, Checks: [{ CheckID: 'extra', TTL: '1h' }] })(agent)
  t.strictSame(overridden(agent), ['service web replaced web.json:1'])
  await agent.reload('api')
  t.notOk(agent.checks().has('extra'))
})

const startWatching = (t: Test, dirs: AgentDirs) => startNode(t, dirs, { watch: true })

t.test('an override outlasts edits of other files, and ends with an edit of its own file', async t => {
  const dirs = agentDirs(t, overridable)
  const { agent } = await startWatching(t, dirs)
  await register({ Name: 'web', Port: 81 })(agent)
  const before = agent.overrides()
  dirs.write('new.json', { service: { name: 'new' } })
  await until('the other file is loaded', () => agent.services().has('new'))
  t.strictSame(agent.overrides(), before)
  dirs.write('web.json', { service: { name: 'web', port: 82 } })
  await until('the edit is applied', () => state(agent).web.port === 82)
  t.strictSame(overridden(agent), [])
  t.notOk(agent.checks().has('alive'), 'the check that the edit removed is gone')
})

t.test('an override ends when its service moves, even if it is declared twice in between', async t => {
  const dirs = agentDirs(t, overridable)
  const { agent } = await startWatching(t, dirs)
  await register({ Name: 'web', Port: 81 })(agent)
  dirs.write('moved.json', files['web.json'])
  await until('the duplicate is reported', () => agent.lastReload.outcome === 'partly')
  dirs.write('web.json', undefined)
  await until('the service has moved', () => agent.declared.services.get('web')?.origin.file.endsWith('moved.json'))
  t.strictSame(overridden(agent), [])
})

t.test("a client's registration outlasts the deletion of the file that declared its service", async t => {
  const dirs = agentDirs(t, overridable)
  const { agent } = await startWatching(t, dirs)
  await register({ ...sameWeb, Port: 81 })(agent)
  dirs.write('web.json', undefined)
  await until('the deletion has taken effect', () => !agent.declared.services.has('web'))
  t.strictSame([state(agent).web.port, agent.checks().has('alive'), overridden(agent)], [81, true, []])
})

t.test('turning on reject_api_overrides restores the entries of all files, also after a restart', async t => {
  const dirs = agentDirs(t, overridable)
  const { agent, stop } = await startWatching(t, dirs)
  const declared = state(agent)
  await agent.deregisterService('db')
  await registerCheck({ ...alive, TTL: '1m', ServiceID: 'web' })(agent)
  dirs.write('agent.json', {})
  await until('the setting is applied', () => agent.settings.rejectApiOverrides)
  t.strictSame([overridden(agent), state(agent)], [[], declared])
  dirs.write('web.json', { service: { name: 'web' } })
  await agent.reload('api')
  await stop()
  t.notOk((await startNode(t, dirs)).agent.checks().has('alive'), "the client's check is no longer persisted")
})

t.test('by default, a file still owns its service after an equal registration', async t => {
  const dirs = agentDirs(t, files)
  const { agent } = await startNode(t, dirs)
  await registerCheck({ Name: 'extra', TTL: '1h', ServiceID: 'web' })(agent)
  await agent.setMaintenance('web', true, '')
  await register(sameWeb, true)(agent)
  t.strictSame(
    agent.checksOfService('web').map(({ id }) => id),
    ['alive', '_service_maintenance:web'],
  )
  dirs.write('web.json', undefined)
  await agent.reload('api')
  t.notOk(agent.services().has('web'))
})

for (const settings of [{}, allowing])
  t.test(
    `a client's service returns with the check that a file gives it, with ${JSON.stringify(settings)}`,
    async t => {
      const dirs = agentDirs(t, settings)
      const { agent } = await startNode(t, dirs, { dev: true })
      await register({ Name: 'app' })(agent)
      dirs.write('probe.json', { check: { id: 'probe', name: 'probe', ttl: '1h', service_id: 'app' } })
      await agent.reload('api')
      await agent.deregisterService('app')
      await register({ Name: 'app' })(agent)
      t.strictSame([overridden(agent), agent.checks().has('probe')], [[], true])
    },
  )

t.test("a client's check cannot make the agent deregister the service of a file", async t => {
  const runners: RunnerDependencies[] = []
  const { agent } = await startNode(t, agentDirs(t, files), { dev: true, onRunner: deps => runners.push(deps) })
  await registerCheck({ Name: 'extra', TTL: '1h', ServiceID: 'web', DeregisterCriticalServiceAfter: '1m' })(agent)
  runners[0]?.reports.reap('web', 'extra')
  t.ok(agent.services().has('web'))
})
