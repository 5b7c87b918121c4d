import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import { deleteReplacedTokens, initializeAcls, publishInitialToken } from '../../../src/acl/store/index.js'
import { managementPolicyId, memberLeft, membersFailed } from '../../../src/catalog/index.js'
import { consulVersions } from '../../../src/consul-version.js'
import { hours } from '../../../src/lib/time/duration.js'
import { openCatalog } from '../../catalog/samples.js'
import { addMember, newMachine } from './enrollments.js'
import { addToken, byId, ids, now, run } from './requests.js'

const management = { policies: [byId(managementPolicyId)] }

/** Servers that have all started with the secret `old`. */
async function openCluster(t: Test, size = 1) {
  const { catalog } = await openCatalog(t)
  const old = ids()
  await run(catalog, initializeAcls({ now, initial: old }))
  const addServer = async () => {
    const machine = newMachine(randomUUID())
    await addMember(catalog, machine, true)
    const { nodeId } = machine
    let running = ''
    const poll = () => run(catalog, deleteReplacedTokens(nodeId, running))
    const start = async (secret: string) => {
      running = secret
      const replacement = { accessor: randomUUID(), consul: consulVersions['1.10'], now }
      await run(catalog, publishInitialToken(nodeId, secret, replacement))
      await poll()
    }
    return { nodeId, start, poll }
  }
  const s1 = await addServer()
  const s2 = size > 1 ? await addServer() : s1
  for (const server of [s1, s2]) await server.start(old.secret)
  const valid = (...secrets: readonly string[]) => secrets.map(one => catalog.tokens.withSecret(one) !== undefined)
  return { catalog, old: old.secret, next: randomUUID(), s1, s2, addServer, valid }
}

t.test('a new value creates its token, and deletes the previous one once no server names it', async t => {
  const { old, next, s1, s2, valid } = await openCluster(t, 2)
  await s1.start(next)
  t.strictSame(valid(old, next), [true, true])
  await s2.start(next)
  t.strictSame(valid(old, next), [false, true])
})

t.test('a failed server retains the previous token until it has left', async t => {
  const { catalog, old, next, s1, s2, valid } = await openCluster(t, 2)
  await run(catalog, membersFailed([s2.nodeId], hours(1)))
  await s1.start(next)
  t.strictSame(valid(old), [true])
  await run(catalog, memberLeft(s2.nodeId, hours(1)))
  await s1.poll()
  t.strictSame(valid(old), [false])
})

t.test('a server that has not published its setting retains the previous token', async t => {
  const { old, next, s1, addServer, valid } = await openCluster(t)
  const added = await addServer()
  await s1.start(next)
  t.strictSame(valid(old), [true])
  await added.start('')
  await s1.poll()
  t.strictSame(valid(old), [false])
})

t.test('removing the setting deletes nothing, until it gets another value', async t => {
  const { old, next, s1, valid } = await openCluster(t)
  for (const secret of ['', old, '']) await s1.start(secret)
  t.strictSame(valid(old), [true])
  await s1.start(next)
  t.strictSame(valid(old, next), [false, true])
})

t.test('replacing the server deletes nothing', async t => {
  const { catalog, old, s1, addServer, valid } = await openCluster(t)
  await run(catalog, memberLeft(s1.nodeId, hours(1)))
  await (await addServer()).start((await addToken(catalog, management)).secret)
  t.strictSame(valid(old), [true])
})

t.test('a value that is taken back retains its token', async t => {
  const { old, next, s1, valid } = await openCluster(t, 2)
  await s1.start(next)
  await s1.start(old)
  t.strictSame(valid(old, next), [true, false])
})

t.test('a revoked token returns only once all servers have its value again', async t => {
  const { catalog, old, next, s1, s2, addServer, valid } = await openCluster(t, 2)
  for (const server of [s1, s2]) await server.start(next)
  await (await addServer()).start(old)
  await s1.start(old)
  await run(catalog, initializeAcls({ now, initial: { ...ids(), secret: old } }))
  t.strictSame(valid(old, next), [false, true])
  await s2.start(old)
  t.strictSame(valid(old, next), [true, false])
})

t.test('the previous token stays if the new one is limited or expires', async t => {
  const { catalog, old, next, s1, valid } = await openCluster(t)
  for (const request of [{}, { ...management, expirationTtl: hours(1) }]) {
    await s1.start((await addToken(catalog, request)).secret)
    t.strictSame(valid(old), [true])
  }
  await s1.start(next)
  t.strictSame(valid(old), [false])
})

t.test('a token that is created again with the previous secret stays', async t => {
  const { catalog, old, next, s1, valid } = await openCluster(t)
  await s1.start(next)
  await addToken(catalog, { secret: old })
  await s1.poll()
  t.strictSame(valid(old), [true])
})
