import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { pushNode } from '../../src/catalog/index.js'
import { startWebServer } from '../support/web-server.js'
import { until } from '../support/until.js'
import { check, service } from './definitions.js'
import { agentDirs, startNode } from './node.js'

const api = (definition: ReturnType<typeof service>) => ({ definition, replaceExistingChecks: false })

t.test('registrations, check results, maintenance mode and the node ID survive an agent restart', async t => {
  const server = await startWebServer(t)
  const at = agentDirs(t, {
    'web.json': {
      service: {
        name: 'file',
        port: 1,
        checks: [
          { id: 'file-ttl', ttl: '1h' },
          { id: 'file-http', http: `http://127.0.0.1:${server.port}/`, interval: '1h' },
        ],
      },
    },
  })
  const first = await startNode(t, at)
  const { agent } = first
  await until('the HTTP check has run', () => agent.checks().get('file-http')?.status === 'passing')
  const httpOutput = agent.checks().get('file-http')?.output ?? ''
  await agent.registerService(
    api(
      service('web-1', {
        name: 'web',
        tags: ['t'],
        checks: [check('web-ttl'), check('web-passing', { status: 'passing' })],
      }),
    ),
  )
  await agent.reportTtl('web-ttl', 'passing', 'fine')
  await agent.reportTtl('file-ttl', 'warning', 'so so')
  await agent.registerCheck(check('lone', { notes: 'kept' }))
  await agent.registerCheck(check('short', { kind: { type: 'ttl', ttl: 150 } }))
  await agent.reportTtl('short', 'passing', 'still here')
  await agent.registerService(api(service('gone')))
  await agent.deregisterService('gone')
  await agent.registerCheck(check('dropped', { serviceId: 'web-1' }))
  await agent.deregisterCheck('dropped')
  await agent.setMaintenance('web-1', true, 'rebuild')
  await agent.setMaintenance(undefined, true, 'move')
  const { nodeId } = agent
  await first.stop()
  await new Promise(resolve => setTimeout(resolve, 200))
  const { agent: again, catalog } = await startNode(t, at, { catalog: first.catalog })
  t.equal(again.nodeId, nodeId)
  t.strictSame([...again.services().keys()].sort(), ['file', 'web-1'])
  const checks = Object.fromEntries(
    [...again.checks()].map(([id, { status, output, notes }]) => [id, [status, output, notes].join('|')]),
  )
  t.strictSame(checks, {
    'web-ttl': 'passing|fine|',
    'web-passing': 'passing||',
    'file-ttl': 'warning|so so|',
    'file-http': `passing|${httpOutput}|`,
    'lone': 'critical||kept',
    'short': 'critical|TTL expired (last output before timeout follows): still here|',
    '_service_maintenance:web-1': 'critical||rebuild',
    '_node_maintenance': 'critical||move',
  })
  t.equal(catalog.checks.get('n1', 'web-ttl')?.status, 'passing')
  await again.setMaintenance('web-1', false, '')
  await again.setMaintenance(undefined, false, '')
  t.strictSame(
    [...again.checks().keys()].filter(id => id.startsWith('_')),
    [],
  )
  const { revision } = catalog
  await again.registerService(
    api(
      service('web-1', {
        name: 'web',
        tags: ['t'],
        checks: [check('web-ttl'), check('web-passing', { status: 'passing' })],
      }),
    ),
  )
  t.equal(catalog.revision, revision, 'an identical registration after a restart writes nothing')
})

t.test('a config file permanently replaces an API registration with the same ID', async t => {
  const at = agentDirs(t)
  const first = await startNode(t, at)
  await first.agent.registerService(api(service('web', { port: 1, checks: [check('api-check')] })))
  await first.agent.registerCheck(check('disk'))
  await first.stop()
  at.write('web.json', { service: { name: 'web', port: 2 }, check: { id: 'disk', name: 'disk', ttl: '1h' } })
  const second = await startNode(t, at)
  t.match(second.agent.services().get('web'), { definition: { port: 2 }, origin: { source: { name: 'file' } } })
  t.match(second.agent.checks().get('disk')?.origin, { source: { name: 'file' } })
  t.equal(second.agent.checks().has('api-check'), false)
  t.strictSame([...new Set(second.log.messages('warn'))].sort(), [
    'a file declares a check that was registered over the API: the file wins',
    'a file declares a service that was registered over the API: the file wins',
  ])
  await second.stop()
  at.write('web.json', undefined)
  const third = await startNode(t, at)
  t.strictSame([...third.agent.services().keys(), ...third.agent.checks().keys()], [])
})

t.test('a service whose file was deleted while the agent was down is removed from the catalog', async t => {
  const at = agentDirs(t, {
    'a.json': { service: { name: 'a' } },
    'b.json': { service: { name: 'b', check: { ttl: '1h' } } },
  })
  const first = await startNode(t, at)
  await first.stop()
  at.write('b.json', undefined)
  const { catalog, log } = await startNode(t, at, { catalog: first.catalog })
  t.strictSame(
    catalog.services
      .ofNode('n1')
      .map(each => each.id)
      .sort(),
    ['a', 'consul'],
  )
  t.ok(log.messages('info').includes('removed an entry of this node that is not declared any more'))
})

t.test('a -dev agent does not create a data directory', async t => {
  const at = agentDirs(t)
  const { agent, stop } = await startNode(t, at, { dev: true })
  await agent.registerService(api(service('web')))
  await stop()
  t.equal(fs.existsSync(at.dataDir), false)
})

t.test('by default the API cannot register script checks; calls on unknown service or check IDs fail', async t => {
  const at = agentDirs(t)
  const { agent } = await startNode(t, at)
  const script = check('s', { kind: { type: 'script', args: ['true'], interval: 1000, timeout: 1000 } })
  const disabled = {
    code: 'AGENT_SCRIPTS_DISABLED',
    status: 500,
    message:
      "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true",
  }
  await t.rejects(agent.registerCheck(script), disabled)
  await t.rejects(agent.registerService(api(service('web', { checks: [script] }))), disabled)
  t.equal(agent.services().size, 0)
  await t.rejects(agent.registerCheck(check('x', { serviceId: 'absent' })), {
    code: 'AGENT_UNKNOWN_SERVICE',
    status: 500,
    message: 'ServiceID "absent" does not exist',
  })
  await t.rejects(agent.reportTtl('absent', 'passing', ''), { code: 'CHECK_NOT_TTL' })
  t.equal(await agent.setMaintenance('absent', true, ''), false)
  t.equal(await agent.deregisterService('absent'), false)
  t.equal(await agent.deregisterCheck('absent'), false)
})

t.test('a registration fails if it cannot be saved in the data directory, and a later retry is saved', async t => {
  const at = agentDirs(t)
  const { agent } = await startNode(t, at)
  const services = path.join(at.dataDir, 'registered')
  fs.rmSync(services, { recursive: true })
  await t.rejects(agent.registerService(api(service('web'))), { code: 'AGENT_NOT_SAVED' })
  fs.mkdirSync(services)
  await agent.registerService(api(service('web')))
  const journal = (): string => fs.readFileSync(path.join(services, 'journal'), 'utf8')
  t.match(journal(), /"service web"/)
  fs.renameSync(services, `${services}.away`)
  await t.rejects(agent.setMaintenance('web', true, 'move'), {
    code: 'AGENT_NOT_SAVED',
    message: /maintenance marker .* would not survive a restart/,
  })
  fs.renameSync(`${services}.away`, services)
  t.equal(await agent.setMaintenance('web', true, 'move'), true)
  t.match(journal(), /"check _service_maintenance:web"/)
  fs.rmSync(services, { recursive: true })
  const unsaved = { code: 'AGENT_NOT_SAVED', message: /would come back at a restart/ }
  for (const remove of [() => agent.setMaintenance('web', false, ''), () => agent.deregisterService('web')]) {
    await t.rejects(remove(), unsaved)
    await t.rejects(remove(), unsaved, 'a retry fails too, although the entry is no longer in memory')
  }
})

t.test('re-registering a service saves only the service and check definitions not yet on disk', async t => {
  const at = agentDirs(t, {
    'db.json': { reject_api_overrides: false, service: { name: 'db', check: { id: 'db-up', ttl: '1h' } } },
  })
  const { agent } = await startNode(t, at)
  let lines = 0
  const written = (): string[] => {
    const all = fs
      .readFileSync(path.join(at.dataDir, 'registered', 'journal'), 'utf8')
      .trimEnd()
      .split('\n')
    return all.slice(lines, (lines = all.length)).map(line => (JSON.parse(line) as [string])[0])
  }
  const web = (port: number) => api(service('web', { port, checks: [check('web-up', { serviceId: 'web' })] }))
  await agent.registerService(web(1))
  t.strictSame(written(), ['service web', 'check web-up'])
  await agent.registerService(web(2))
  t.strictSame(written(), ['service web'])
  await agent.registerService(web(2))
  t.strictSame(written(), [])
  const declared = agent.services().get('db')?.definition
  if (declared !== undefined) await agent.registerService(api(declared))
  t.strictSame(written(), ['service db', 'check db-up'], 'entries from a config file were not on disk yet')
})

t.test('concurrent service registrations are batched, and return only once they are in the catalog', async t => {
  const at = agentDirs(t)
  const { agent, catalog } = await startNode(t, at)
  const { revision } = catalog
  await Promise.all(
    Array.from({ length: 50 }, (_, i) => agent.registerService(api(service(`s${i}`, { checks: [check(`c${i}`)] })))),
  )
  t.equal(catalog.services.ofNode('n1').length, 51)
  t.ok(catalog.revision - revision <= 3, `${catalog.revision - revision} revisions`)
})

t.test('an alias check mirrors the health of a local service or of another node', async t => {
  const at = agentDirs(t)
  const { agent, catalog } = await startNode(t, at)
  await agent.registerService(api(service('target', { checks: [check('target-ttl', { status: 'passing' })] })))
  const alias = (target: string, node = '') => ({ kind: { type: 'alias' as const, service: target, node } })
  await agent.registerService(api(service('follower', { checks: [check('follow', alias('target'))] })))
  await agent.registerCheck(check('missing', { ...alias('absent'), serviceId: 'follower' }))
  await until('the alias passes', () => agent.checks().get('follow')?.status === 'passing')
  await agent.reportTtl('target-ttl', 'warning', '')
  await until('the alias warns', () => agent.checks().get('follow')?.status === 'warning')
  t.equal(agent.checks().get('missing')?.status, 'critical')
  await agent.registerCheck(check('own-node', { ...alias('', 'n1'), serviceId: 'follower' }))
  await until('the alias of the local node passes', () => agent.checks().get('own-node')?.status === 'passing')
  await agent.registerCheck(check('remote', { ...alias('db', 'n2'), serviceId: 'follower' }))
  await until('the alias reports the missing node', () => agent.checks().get('remote')?.output.includes('n2'))
  await pushNode(catalog, {
    node: { node: 'n2', id: '', address: '10.0.0.2', taggedAddresses: null, meta: null },
    put: { services: [{ ...service('db'), node: 'n2' }], checks: [] },
    remove: { services: [], checks: [] },
  })
  await until('the alias of the new node passes', () => agent.checks().get('remote')?.status === 'passing')
})

t.test('an alias check finds its target node by name, and not as a prefix of a node ID', async t => {
  const { agent, catalog } = await startNode(t, agentDirs(t))
  const nothing = { services: [], checks: [] }
  const add = (node: string, id: string) =>
    pushNode(catalog, {
      node: { node, id, address: '10.0.0.2', taggedAddresses: null, meta: null },
      put: nothing,
      remove: nothing,
    })
  await add('other', 'db1c57e9-ef3a-45c4-8de2-c74ff28df0f5')
  await agent.registerCheck(check('remote', { kind: { type: 'alias', service: '', node: 'db1' } }))
  await until('the alias check has run', () => agent.checks().get('remote')?.output !== '')
  t.equal(agent.checks().get('remote')?.status, 'critical')
  await add('db1', '')
  await until('the alias finds the node db1', () => agent.checks().get('remote')?.status === 'passing')
})

t.test('a service that is critical for too long is deregistered, unless a file declares it', async t => {
  const at = agentDirs(t, { 'web.json': { service: { name: 'web', checks: [{ id: 'web-ttl', ttl: '1h' }] } } })
  let reap: (serviceId: string, checkId: string) => void = () => undefined
  const { agent, catalog, log } = await startNode(t, at, {
    onRunner: ({ reports }) => {
      reap = (serviceId, checkId) => {
        reports.reap(serviceId, checkId)
      }
    },
  })
  await agent.registerService(api(service('app', { checks: [check('app-ttl', { serviceId: 'app' })] })))
  reap('web', 'web-ttl')
  reap('app', 'app-ttl')
  await until('the registered service is gone', () => catalog.services.get('n1', 'app') === undefined)
  t.strictSame([...agent.services().keys(), ...agent.checks().keys()], ['web', 'web-ttl'])
  t.strictSame(
    log.lines.filter(({ level }) => level === 'warn').map(({ fields }) => fields),
    [{ service: 'app', check: 'app-ttl' }],
  )
  await agent.reportTtl('web-ttl', 'passing', '')
  t.equal(catalog.checks.get('n1', 'web-ttl')?.status, 'passing', 'the declared service returns by itself')
})

t.test('an agent that leaves removes its node from the catalog, and continues to run if the leave fails', async t => {
  const at = agentDirs(t, { 'web.json': { service: { name: 'web' } } })
  const { agent, catalog, membership, stopped } = await startNode(t, at)
  t.strictSame(agent.readiness(), { ready: true })
  const leave = membership.leave.bind(membership)
  membership.leave = () => Promise.reject(new Error('no leader'))
  await Promise.all([agent.leave(), agent.leave()].map(leaving => t.rejects(leaving, { message: 'no leader' })))
  t.equal(stopped.requested, false)
  t.strictSame(agent.readiness(), { ready: true }, 'the agent is still ready')
  await agent.registerService(api(service('late')))
  t.ok(catalog.services.get('n1', 'late'))
  membership.leave = leave
  await agent.leave()
  t.equal(catalog.nodes.find('n1'), undefined)
  t.strictSame(catalog.services.ofNode('n1'), [])
  t.equal(stopped.requested, true)
  t.match(agent.readiness(), { ready: false, reason: 'the agent is leaving' })
})
