import fs from 'node:fs'
import t, { type Test } from 'tap'
import { Client, pick } from '../../../client/src/index.js'
import { anonymousAccessor } from '../../../src/model/acl/access.js'
import { startAgent, type AgentProcess } from '../../support/agent-process.js'
import { consulProgram, consulToken, startConsul, withoutConsul, type Consul } from '../../support/consul.js'
import { consulToMigrate } from '../../support/consul-to-migrate.js'
import { muster } from '../../support/muster.js'
import { runDocument } from '../../support/shell-document.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const skip = withoutConsul
const ownToken = '22222222-2222-4222-8222-222222222222'
const appToken = '33333333-3333-4333-8333-333333333333'
const binary = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte))
const longest = '18446744073709551615'

/** Starts a Consul with one object of each common kind. */
async function filledConsul(t: Test): Promise<Consul> {
  const consul = await startConsul(t)
  const { api } = consul
  await api('PUT', '/v1/kv/app/flag', 'on')
  await api('PUT', `/v1/kv/app/big?flags=${longest}`, 'x')
  await api('PUT', '/v1/txn', [{ KV: { Verb: 'set', Key: 'odd /ä%', Value: binary.toString('base64') } }])
  const node = { Node: 'legacy-db', Address: '192.0.2.7', NodeMeta: { 'external-node': 'true' } }
  const db = { ID: 'db1', Service: 'db', Port: 5432, Tags: ['primary'], Weights: { Passing: 5, Warning: 2 } }
  await api('PUT', '/v1/catalog/register', {
    ...node,
    Service: db,
    Check: { Name: 'up', Status: 'passing', ServiceID: 'db1' },
  })
  await api('PUT', '/v1/agent/service/register', { Name: 'web', Port: 80 })
  await api('POST', '/v1/query', { Name: 'near-db', Service: { Service: 'db', Near: '_agent' }, DNS: { TTL: '9s' } })
  const rules = 'key_prefix "app/" { policy = "write" }'
  await api('PUT', '/v1/acl/policy', { Name: 'app', Rules: rules, Datacenters: ['dc1'] })
  await api('PUT', '/v1/acl/role', { Name: 'app', Policies: [{ Name: 'app' }] })
  await api('PUT', '/v1/acl/token', { SecretID: appToken, Roles: [{ Name: 'app' }], ExpirationTTL: '20h' })
  await api('PUT', '/v1/acl/create', { Name: 'old', Type: 'client', Rules: 'key "old" { policy = "write" }' })
  await until('Consul has assigned an accessor ID to the legacy token', async () =>
    (await api<readonly { AccessorID: string }[]>('GET', '/v1/acl/tokens')).every(one => one.AccessorID !== ''),
  )
  await api('PUT', '/v1/connect/intentions/exact?source=a&destination=b', { Action: 'allow' }).catch(() =>
    // Consul before 1.9 has a different endpoint.
    api('POST', '/v1/connect/intentions', { SourceName: 'a', DestinationName: 'b', Action: 'allow' }),
  )
  return consul
}

/** Starts a muster agent with ACLs. Also returns a CLI runner that uses the management token by default. */
async function ownAgent(t: Test, more: object = {}): Promise<readonly [agent: AgentProcess, run: typeof muster]> {
  const tokens = { initial_management: ownToken, agent: ownToken }
  const agent = await startAgent(t, {
    conf: {
      'agent.json': {
        ports: { server: 0, serf_lan: 0, serf_wan: 0 },
        acl: { enabled: true, default_policy: 'deny', tokens },
        ...more,
      },
    },
  })
  const run: typeof muster = (args, { env } = {}) =>
    muster(args, { agent, env: { CONSUL_HTTP_TOKEN: ownToken, ...env } })
  t.match(await run(['ready', '-wait=60s']), { code: 0 })
  return [agent, run]
}

const names = (rows: unknown, field: string): readonly unknown[] =>
  (rows as readonly Readonly<Record<string, unknown>>[]).map(row => row[field]).sort()

void t.test("muster import copies a real Consul's data idempotently, and can copy changes back", { skip }, async t => {
  const consul = await filledConsul(t)
  const [agent, run] = await ownAgent(t)
  const args = ['import', `-from=${consul.address}`, `-from-token=${consulToken}`]
  const first = await run(args)
  t.match(first, { code: 0, out: /policies: 1 added.*\nroles: 1 added[^]*keys: 3 added/ }, first.err)
  for (const left of [/1 token .*: legacy/, /1 node \(old-1\): managed by an agent/, /1 intention \(a -> b allow\)/])
    t.match(first.err, left)
  t.match(await run(args), { code: 0, out: /^([a-z ]+: 0 added, 0 replaced, \d+ the same\n)+$/ })
  const asApp = { env: { CONSUL_HTTP_TOKEN: appToken } }
  t.match(await run(['kv', 'get', 'app/flag'], asApp), { code: 0, out: 'on\n' })
  t.match(await run(['kv', 'get', 'odd /ä%'], asApp), { code: 1 })
  const own = { headers: { 'X-Consul-Token': ownToken } }
  const value = await agent.api(`/v1/kv/${encodeURIComponent('odd /ä%')}?raw`, own)
  t.strictSame(Buffer.from(await value.arrayBuffer()), binary)
  t.match(await (await agent.api('/v1/kv/app/big', own)).text(), `"Flags":${longest}`)
  const found = await agent.api('/v1/query/near-db/execute', own)
  t.match(await found.json(), { Nodes: [{ Node: { Node: 'legacy-db' }, Service: { Port: 5432 } }] })

  t.match(await run(['kv', 'put', 'app/flag', 'off']), { code: 0 })
  t.match(await run(['acl', 'role', 'create', '-name=ours', '-policy-name=app']), { code: 0 })
  const back = ['import', `-from=http://127.0.0.1:${agent.http}`, `-from-token=${ownToken}`]
  const there = { CONSUL_HTTP_TOKEN: consulToken, MUSTER_HTTP_ADDR: consul.address }
  t.match(await muster(back, { env: there }), { code: 0, out: /keys: 0 added, 1 replaced/ })
  t.match(await consul.command(['kv', 'get', 'app/flag']), { out: 'off\n' })
  t.match(await consul.command(['acl', 'role', 'read', '-name=ours']), { out: / - app\n/ })
})

void t.test('muster import -prune deletes what was deleted in a real Consul', { skip }, async t => {
  const { address, api } = await filledConsul(t)
  const [agent, run] = await ownAgent(t)
  const args = ['import', `-from=${address}`, `-from-token=${consulToken}`, '-prune']
  t.match(await run(args), { code: 0 })
  type Rows = readonly Readonly<Record<string, string>>[]
  const token = (await api<Rows>('GET', '/v1/acl/tokens')).find(one => 'Roles' in one)
  await api('DELETE', `/v1/acl/token/${token?.AccessorID}`)
  for (const { ID } of await api<Rows>('GET', '/v1/acl/roles')) await api('DELETE', `/v1/acl/role/${ID}`)
  for (const { ID } of await api<Rows>('GET', '/v1/query')) await api('DELETE', `/v1/query/${ID}`)
  await api('PUT', '/v1/catalog/deregister', { Node: 'legacy-db' })
  await api('DELETE', '/v1/kv/?recurse')
  const { code, out, err } = await run(args)
  t.equal(code, 0, err)
  t.strictSame(out.match(/(?<=^ {2}- ).*/gm), [
    token?.AccessorID,
    'app',
    'near-db',
    'legacy-db',
    'legacy-db/db1',
    'legacy-db/up',
    'app/big',
    'app/flag',
    'odd /ä%',
  ])
  t.equal((await agent.api('/v1/acl/token/self', { headers: { 'X-Consul-Token': appToken } })).status, 403)

  await api('PUT', '/v1/kv/theirs', 'x')
  const back = ['import', `-from=127.0.0.1:${agent.http}`, `-http-addr=${address}`, `-token=${consulToken}`]
  t.match(await muster(back), { code: 0, out: '? theirs' })
  t.match(await muster([...back, '-prune']), { code: 1, err: 'nothing was written: the destination is a Consul' })
})

void t.test('a snapshot of a real Consul can be inspected and restored', { skip }, async t => {
  const consul = await filledConsul(t)
  const [agent, run] = await ownAgent(t)
  const file = `${temporaryDirectory(t)}/consul.snap`
  t.match(await consul.command(['snapshot', 'save', file]), { code: 0 })
  t.match(await run(['snapshot', 'inspect', file]), { code: 0, out: / KVS +3 [^]*\n muster does not restore:/ })
  const previous = '44444444-4444-4444-8444-444444444444'
  t.match(await run(['acl', 'token', 'create', `-secret=${previous}`, '-policy-name=global-management']), { code: 0 })
  t.match(await run(['snapshot', 'restore', file]), { code: 0 })
  const asConsul = { env: { CONSUL_HTTP_TOKEN: consulToken } }
  t.match(await run(['kv', 'get', 'app/flag'], asConsul), { out: 'on\n' }, "Consul's tokens are valid")
  t.match(await run(['kv', 'get', `-token=${previous}`, 'app/flag']), { code: 1 }, 'a previous token is invalid')
  t.match(await run(['kv', 'get', 'app/flag']), { code: 0 }, "the token in the server's files is retained")
  const retained = JSON.parse((await run(['acl', 'token', 'read', '-self', '-format=json'])).out) as object
  const shown = async (path: string): Promise<unknown> =>
    (await agent.api(path, { headers: { 'X-Consul-Token': consulToken } })).json()
  for (const [path, field] of [
    ['/v1/kv/?recurse', 'Key'],
    ['/v1/acl/policies', 'ID'],
    ['/v1/acl/roles', 'ID'],
    ['/v1/query', 'ID'],
    ['/v1/catalog/service/db', 'ServiceID'],
  ] as const)
    t.strictSame(names(await shown(path), field), names(await consul.api('GET', path), field), path)
  const tokens = [retained, ...(await consul.api<object[]>('GET', '/v1/acl/tokens'))]
  t.strictSame(names(await shown('/v1/acl/tokens'), 'AccessorID'), names(tokens, 'AccessorID'))
})

void t.test('mirroring a real Consul resumes after a Consul restart and after lost permissions', { skip }, async t => {
  const consul = await filledConsul(t)
  const { api } = consul
  const policy = (Rules: string, ID?: string): Promise<{ readonly ID: string }> =>
    api('PUT', `/v1/acl/policy${ID === undefined ? '' : `/${ID}`}`, { ID, Name: 'mirror', Rules })
  const rules = (...kinds: readonly string[]): string =>
    kinds.map(kind => `${kind}_prefix "" { policy = "read" }`).join('\n')
  const all = rules('node', 'service', 'key')
  const { ID } = await policy(all)
  const { SecretID: token } = await api<{ readonly SecretID: string }>('PUT', '/v1/acl/token', { Policies: [{ ID }] })
  const [agent, run] = await ownAgent(t, { mirror: { address: consul.address, token } })
  const keys = async (): Promise<string> => (await run(['kv', 'get', '-keys', '-separator='])).out
  const services = async (): Promise<string> => (await run(['catalog', 'services'])).out
  await until('keys are copied', async () => (await keys()) === 'app/big\napp/flag\nodd /ä%\n')
  await until('services are copied', async () => (await services()) === 'consul\ndb\nweb\n')

  await api('PUT', '/v1/kv/new', 'x')
  await api('PUT', '/v1/agent/service/deregister/web')
  await until('changes arrive', async () => (await keys()).includes('new') && !(await services()).includes('web'))

  await consul.kill()
  await until('the outage is logged', () => agent.output().includes('failed to mirror Consul; retrying'))
  t.match(await keys(), /new/)
  await consul.start()
  await api('PUT', '/v1/kv/newer', 'x')
  await until('mirroring resumes', async () => (await keys()).includes('newer'))

  await policy(rules('node'), ID)
  await api('DELETE', '/v1/kv/new')
  await api('PUT', '/v1/catalog/register', { Node: 'next', Address: '192.0.2.8' })
  const hidden = /cannot read all mirrored entries.*/g
  await until(
    'both denied reads are logged',
    () =>
      new Set(
        agent
          .output()
          .match(hidden)
          ?.map(line => /part=\S+/.exec(line)?.[0]),
      ).size === 2,
  )
  await until('the deleted key is gone', async () => (await keys()) === 'app/big\napp/flag\nnewer\nodd /ä%\n')
  t.equal(await services(), 'consul\ndb\n')
  await policy(all, ID)
  await api('PUT', '/v1/kv/last', 'x')
  await until('mirroring resumes', async () => (await keys()) === 'app/big\napp/flag\nlast\nnewer\nodd /ä%\n')
})

void t.test("Consul's ACL-protected data is not imported or mirrored into an agent without ACLs", { skip }, async t => {
  const consul = await filledConsul(t)
  await consul.api('PUT', '/v1/acl/policy', { Name: 'dns', Rules: 'node_prefix "" { policy = "read" }' })
  await consul.api('PUT', `/v1/acl/token/${anonymousAccessor}`, { Policies: [{ Name: 'dns' }] })
  const [agent, run] = await ownAgent(t, { acl: {}, mirror: { address: consul.address, token: consulToken } })
  await until('mirroring is denied', () => /not mirroring Consul.* to read keys, services, but/.test(agent.output()))
  const args = ['import', `-from=${consul.address}`, `-from-token=${consulToken}`]
  t.match(await run(args), { code: 1, err: /keys \(app\/big.*services \(db\), prepared queries \(near-db\)/ })
  t.match(await run(['kv', 'get', 'app/flag']), { code: 1 })
  t.match(await run([...args, '-allow-unprotected']), { code: 0, out: /keys: 3 added/ })
})

void t.test("muster's client library can watch services and use KV and locks on a real Consul", { skip }, async t => {
  const consul = await filledConsul(t)
  const client = new Client({ address: consul.address, token: consulToken })
  const web = client.service('web')
  const events: string[] = []
  web.on('stale', () => events.push('stale'))
  web.on('fresh', () => events.push('fresh'))
  const instances = web[Symbol.asyncIterator]()
  const first = (await instances.next()).value
  t.match(first, [{ id: 'web', node: 'old-1', port: 80, status: 'passing', weight: 1 }])
  t.equal(pick(web.instances)?.id, 'web')
  const next = instances.next()
  await consul.kill()
  await until('the watch is stale', () => events.join() === 'stale')
  t.equal(web.instances.length, 1)
  await consul.start()
  await until('the watch is fresh again', () => events.join() === 'stale,fresh')
  await consul.api('PUT', '/v1/agent/service/register', { ID: 'web2', Name: 'web', Port: 81 })
  // A restarted Consul may first report no instance.
  t.equal((await next).done, false)
  await until('the watch has both instances', () => web.instances.length === 2)
  t.match(await client.service('db', { tag: 'primary' })[Symbol.asyncIterator]().next(), {
    value: [{ address: '192.0.2.7', weight: 5 }],
  })

  t.equal(await client.kv.get('none'), undefined)
  t.equal(await client.kv.put('jobs/done', binary, { cas: 0 }), true)
  t.equal(await client.kv.put('jobs/done', 'again', { cas: 0 }), false)
  const entry = await client.kv.get('jobs/done')
  t.strictSame(entry?.value, binary)
  t.equal(await client.kv.delete('jobs/done', { cas: (entry?.index ?? 0) + 1 }), false)
  t.equal(await client.kv.delete('jobs/done', { cas: entry?.index ?? 0 }), true)

  const lock = await client.lock('jobs/nightly', { value: 'worker 1' })
  t.match(await client.kv.get('jobs/nightly'), { value: Buffer.from('worker 1') })
  const waiting = client.lock('jobs/nightly', { value: 'worker 2' })
  await lock.release()
  const second = await waiting
  const [{ Session }] = await consul.api<[{ readonly Session: string }]>('GET', '/v1/kv/jobs/nightly')
  await consul.api('PUT', `/v1/session/destroy/${Session}`)
  await until('the lock is reported lost', () => second.signal.aborted)
})

void t.test('the documented commands migrate a real Consul cluster to muster and roll it back', { skip }, async t => {
  const page = fs.readFileSync('docs/coming-from-consul.md', 'utf8')
  // The records that a restore skips vary by Consul version.
  const own = page.replace(/( \| tail) -4\n[^]*?(?=```)/, '$1 -1\n   ... records ...: internal Consul bookkeeping\n')
  const file = `${temporaryDirectory(t)}/page.md`
  fs.writeFileSync(file, own)
  await runDocument(t, file, `ln -s ${consulProgram ?? ''} .programs/consul\n${consulToMigrate}`)
})
