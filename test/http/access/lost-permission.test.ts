import { once } from 'node:events'
import http from 'node:http'
import t from 'tap'
import { deferred } from '../../../src/lib/async/deferred.js'
import { deleteToken } from '../../../src/acl/store/index.js'
import { until } from '../../support/until.js'
import { openStream } from '../support/open-stream.js'
import { ids, startWorld, type World } from './world.js'
import { addToken, byName } from '../../acl/store/requests.js'

const rules = ['agent', 'event', 'key', 'node', 'service', 'session']
  .map(word => `${word}_prefix "" { policy = "read" }`)
  .concat('acl = "read"')
  .join('\n')

/** Blocking queries, and the status of each once the token has no permissions: lists are filtered, not denied. */
const blocking = {
  '/v1/kv/app/key': 403,
  '/v1/acl/policies': 403,
  '/v1/health/service/web': 200,
  '/v1/session/list': 200,
  '/v1/event/list': 200,
}

type Created = Readonly<Record<'ID' | 'AccessorID' | 'SecretID', string>>

async function acl({ put }: World, path: string, body: object): Promise<Created> {
  const reply = await put(`/v1/acl/${path}`, body, { headers: { 'X-Consul-Token': ids.manager } })
  if (reply.status !== 200) throw new Error(`${path}: ${reply.body}`)
  return reply.json() as Created
}

/** A token that has `rules` through a role, and long-lived requests of every kind with it. */
async function waitingToken(t: Parameters<typeof openStream>[0], anonymous = false) {
  const world = await startWorld(t)
  const policy = await acl(world, 'policy', { Name: 'reader', Rules: rules })
  const role = await acl(world, 'role', { Name: 'reader', Policies: [{ Name: 'reader' }] })
  const path = anonymous ? 'token/00000000-0000-0000-0000-000000000002' : 'token'
  const token = await acl(world, path, { Roles: [{ Name: 'reader' }] })
  const headers = anonymous ? {} : { 'X-Consul-Token': token.SecretID }
  const ended: Record<string, number> = {}
  const start = (name: string, search: string): void => {
    void world.get(name + search, { headers }).then(({ status }) => (ended[name] = status))
  }
  for (const name of Object.keys(blocking)) {
    // An index far ahead, so that the ACL edit itself does not end the wait for policies.
    const index = (await world.get(name, { headers })).headers['x-consul-index']
    start(name, `?index=${name === '/v1/acl/policies' ? 1_000_000 : String(index)}`)
  }
  start('/v1/agent/monitor', '')
  const streams = ['/v1/kv/app/key', '/v1/agent/self'].map(watch => openStream(t, world, [watch], headers))
  await until('all queries block', () => world.metrics.values.get('http.blocked_queries') === 5)
  await until('the streams have started', () => streams.every(({ events }) => events.length === 1))
  return { world, policy, role, token, ended, streams }
}

type Waiting = Awaited<ReturnType<typeof waitingToken>>

const emptyPolicy = ({ world, policy }: Waiting) => acl(world, `policy/${policy.ID}`, { Name: 'reader', Rules: '' })

const losses: readonly (readonly [string, (waiting: Waiting) => Promise<unknown>, boolean?])[] = [
  ["a policy edit revokes their token's permissions", emptyPolicy],
  [
    "a role edit revokes their token's permissions",
    ({ world, role }) => acl(world, `role/${role.ID}`, { Name: 'reader' }),
  ],
  ['their token loses its role', ({ world, token }) => acl(world, `token/${token.AccessorID}`, { Roles: [] })],
  ["a policy edit revokes the anonymous token's permissions", emptyPolicy, true],
]

for (const [cause, revoke, anonymous] of losses)
  void t.test(`blocking queries and streams end when ${cause}`, async t => {
    const waiting = await waitingToken(t, anonymous)
    const { ended, streams } = waiting
    await revoke(waiting)
    await until('all requests end', () => Object.keys(ended).length === 6 && streams.every(one => one.hasEnded), 3000)
    t.strictSame(ended, { ...blocking, '/v1/agent/monitor': 200 })
    for (const { events } of streams) t.equal(events.at(-1)?.status, 403)
  })

void t.test('a policy edit ends only the blocking queries and streams that lose their permission', async t => {
  const { world, policy, ended, streams } = await waitingToken(t)
  const edit = (text: string) => acl(world, `policy/${policy.ID}`, { Name: 'reader', Rules: text })
  await edit(rules.replace('acl = "read"', 'operator = "read"'))
  await until('the wait for policies has ended', () => '/v1/acl/policies' in ended)
  await edit(rules.replace('acl = "read"', '').replace('agent_prefix', 'query_prefix'))
  await until('the monitor has ended', () => '/v1/agent/monitor' in ended)
  t.strictSame(ended, { '/v1/acl/policies': 403, '/v1/agent/monitor': 200 })
  t.equal(streams[0]?.hasEnded, false)
})

void t.test('a stream outlasts a filtered list and an initial 403, but not the deletion of its token', async t => {
  const world = await startWorld(t)
  const policy = await acl(world, 'policy', { Name: 'reader', Rules: rules })
  const token = await acl(world, 'token', { Policies: [{ Name: 'reader' }] })
  const watches = ['/v1/catalog/nodes', '/v1/operator/raft/configuration']
  const stream = openStream(t, world, watches, { 'X-Consul-Token': token.SecretID })
  const statuses = (watch: number) => stream.events.filter(one => one.watch === watch).map(one => one.status)
  await until('both watches have a response', () => stream.events.length === 2)
  await acl(world, `policy/${policy.ID}`, { Name: 'reader', Rules: '' })
  await until('the list is empty', () => stream.bodies[0]?.trim() === '[]')
  await world.catalog.execute(deleteToken(token.AccessorID, ''))
  await until('the stream ends', () => stream.hasEnded)
  t.strictSame([statuses(0), statuses(1)[0]], [[200, 200, 403], 403])
})

void t.test('the log stream ends when its token can no longer read all keys', async t => {
  const { world, policy, ended } = await waitingToken(t)
  await acl(world, `policy/${policy.ID}`, { Name: 'reader', Rules: `${rules}\nkey "db" { policy = "deny" }` })
  await until('the monitor has ended', () => '/v1/agent/monitor' in ended, 3000)
  t.equal(ended['/v1/agent/monitor'], 200)
})

/** Creates a management token. `revoke` deletes it. */
async function revocable({ catalog }: World) {
  const { accessor, secret } = await addToken(catalog, { policies: [byName('global-management')] })
  return { headers: { 'X-Consul-Token': secret }, revoke: () => catalog.execute(deleteToken(accessor, '')) }
}

void t.test('a profile is not returned to a token that is deleted while it runs', async t => {
  const world = await startWorld(t)
  world.server.update({ ...world.settings, enableDebug: true })
  const { headers, revoke } = await revocable(world)
  const both = [1, 2].map(async () => (await world.get('/debug/pprof/heap?seconds=300', { headers })).status)
  t.equal(await Promise.race(both), 409, 'the other one runs')
  await revoke()
  t.strictSame((await Promise.all(both)).sort(), [403, 409])
})

void t.test('a snapshot is not saved for a token that is deleted while its request is queued', async t => {
  const world = await startWorld(t)
  const { headers, revoke } = await revocable(world)
  const started = deferred()
  const released = deferred()
  const save = world.catalog.save.bind(world.catalog)
  world.catalog.save = async options => {
    started.resolve()
    await released.promise
    return save(options)
  }
  const both = [1, 2].map(async () => (await world.get('/v1/snapshot', { headers })).status)
  await started.promise
  // A later round trip, by whose end the second request has arrived.
  await world.get('/v1/status/leader')
  await revoke()
  released.resolve()
  t.strictSame((await Promise.all(both)).sort(), [200, 403])
})

void t.test('a snapshot is not restored for a token that is deleted during the upload', async t => {
  const world = await startWorld(t)
  const { headers, revoke } = await revocable(world)
  const { bytes } = await world.get('/v1/snapshot', { headers })
  const upload = http.request(`http://127.0.0.1:${world.port}/v1/snapshot`, {
    method: 'PUT',
    headers: { ...headers, Expect: '100-continue' },
    agent: false,
  })
  const response = new Promise<http.IncomingMessage>(resolve => upload.once('response', resolve))
  await once(upload, 'continue')
  upload.write(bytes)
  await revoke()
  const before = world.state()
  upload.end()
  t.equal((await response).resume().statusCode, 403)
  t.equal(world.state(), before)
})

/** Starts a blocking read of the agent's service `api-1` with a token that may read only the service `api`. */
async function waitingForService(t: Parameters<typeof startWorld>[0]) {
  const world = await startWorld(t)
  const { agent } = world
  const policy = await acl(world, 'policy', { Name: 'reader', Rules: 'service "api" { policy = "read" }' })
  const headers = { 'X-Consul-Token': (await acl(world, 'token', { Policies: [{ Name: 'reader' }] })).SecretID }
  const waits = t.capture(agent, 'waitForService', agent.waitForService.bind(agent))
  const path = `/v1/agent/service/api-1?hash=${agent.services().get('api-1')?.contentHash}`
  const seen: { status?: number } = {}
  void world.get(path, { headers }).then(({ status }) => (seen.status = status))
  await until('the read blocks', () => waits.calls.length === 1)
  return { world, policy, path, waits, status: () => until('the read ends', () => seen.status, 3000) }
}

void t.test("a read of an agent's service does not block without permission, and ends when that is lost", async t => {
  const { world, policy, path, waits, status } = await waitingForService(t)
  t.equal((await world.get(`${path}&wait=10ms`)).status, 403)
  t.equal(waits.calls.length, 1, 'blocking would confirm the hash')
  await acl(world, `policy/${policy.ID}`, { Name: 'reader', Rules: '' })
  t.equal(await status(), 403)
})

void t.test('a blocking read is denied if a service that its token cannot read takes over the ID', async t => {
  const { world, status } = await waitingForService(t)
  const headers = { 'X-Consul-Token': ids.manager }
  await world.put('/v1/agent/service/register', { ID: 'api-1', Name: 'vault' }, { headers })
  t.equal(await status(), 403)
})

void t.test('a read of a key does not block without permission, which would reveal when the key changes', async t => {
  const { get } = await startWorld(t)
  const seen: { status?: number } = {}
  void get('/v1/kv/app/key?index=1000000').then(({ status }) => (seen.status = status))
  t.equal(await until('the read ends', () => seen.status, 3000), 403)
})
