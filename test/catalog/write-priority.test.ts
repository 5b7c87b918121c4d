import t from 'tap'
import {
  createSession,
  deregister,
  destroySession,
  kvAcquire,
  kvDelete,
  kvPut,
  kvRelease,
  memberAlive,
  membersFailed,
  register,
  type CatalogCommand,
} from '../../src/catalog/index.js'
import { putDeclaredKey } from '../../src/catalog/commands/declared/key.js'
import { writePriority } from '../../src/catalog/write-priority.js'
import { hours, milliseconds, seconds } from '../../src/lib/time/duration.js'
import type { WritePriority } from '../../src/store/index.js'
import { agentInfo } from '../cluster/membership/samples.js'
import { addSession, kvData, openCatalog, uuid } from './samples.js'

const agent = agentInfo('n1', '1')
const session = uuid('5')
const origin = { location: 'keys.json:1' }
const onAgent = { node: 'n1', skipNodeUpdate: true, address: agent.address }
const external = { node: 'db', address: '192.0.2.9' }
const sessionRequest = { id: uuid('6'), node: 'n1', name: '', behavior: '', ttl: '', lockDelay: milliseconds(0) }
const noChecks = { nodeChecks: [], serviceChecks: [], checks: [] }

const rows: readonly (readonly [string, CatalogCommand<unknown>, WritePriority])[] = [
  ['a new key', kvPut(kvData('a')), 'application'],
  ['a new lock', kvAcquire(kvData('a'), session), 'application'],
  ['a new value of a held lock', kvAcquire(kvData('held', 'new'), session), 'application'],
  ["a large value in a drain's lock", kvPut(kvData('muster/drain', 'x'.repeat(5000))), 'application'],
  ['a new external node', register({ node: 'other', address: '192.0.2.10' }), 'application'],
  ['a new service of an external node', register({ ...external, service: { name: 'a' } }), 'application'],
  ["a drain's lock", kvAcquire(kvData('muster/drain'), session), 'operation'],
  ["a deployment's lock", kvAcquire(kvData('muster/deploy/.lock'), session), 'operation'],
  ['a session', createSession({ ...sessionRequest, ...noChecks }, seconds(10)), 'operation'],
  ['a new declared key', putDeclaredKey(kvData('a'), origin), 'operation'],
  ['a new value of a declared key', putDeclaredKey(kvData('declared', 'new'), origin), 'operation'],
  ['a new service of an agent', register({ ...onAgent, service: { name: 'a' } }), 'operation'],
  [
    'a new output of a check',
    register({ ...onAgent, checks: [{ id: 'c', status: 'passing', output: 'new' }] }),
    'operation',
  ],
  ['a new status of a check', register({ ...onAgent, checks: [{ id: 'c', status: 'critical' }] }), 'health'],
  ['a new status of an external check', register({ ...external, checks: [{ id: 'c', status: 'critical' }] }), 'health'],
  ['maintenance mode', register({ ...onAgent, checks: [{ id: '_node_maintenance', status: 'critical' }] }), 'health'],
  ['a new member', memberAlive({ info: agentInfo('n2', '2'), tags: {} }), 'health'],
  ['a failed member', membersFailed([agent.id], hours(1), 0), 'health'],
  ['the release of a lock', kvRelease(kvData('held'), session), 'health'],
  ['the end of a session that holds a lock', destroySession(session), 'health'],
  ['the deregistration of a node whose session holds a lock', deregister({ node: 'n1' }), 'health'],
  ['the deletion of a key', kvDelete('held'), 'health'],
]

t.test('a store that fills up rejects the data of applications first, and health last', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(memberAlive({ info: agent, tags: {} }))
  await addSession(catalog, session)
  await catalog.execute(kvAcquire(kvData('held'), session))
  await catalog.execute(putDeclaredKey(kvData('declared'), origin))
  for (const node of [onAgent, external])
    await catalog.execute(register({ ...node, checks: [{ id: 'c', status: 'passing' }] }))
  for (const [description, command, expected] of rows) {
    const plan = command(catalog)
    if ('rejection' in plan) throw plan.rejection
    t.strictSame([plan.then.length > 0, writePriority(plan.then, catalog)], [true, expected], description)
  }
})
