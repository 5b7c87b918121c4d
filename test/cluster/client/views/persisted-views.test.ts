import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { PersistedViews, RemoteTokenResolver } from '../../../../src/cluster/index.js'
import { MusterError } from '../../../../src/lib/errors.js'
import { decodeViewsFile, encodeViewsFile } from '../../../../src/cluster/client/views/views-file.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { assertPrivateMode } from '../../../support/file-mode.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'
import { until } from '../../../support/until.js'
import { pass } from '../../membership/samples.js'
import { viewServers } from './servers.js'

interface Run {
  readonly token?: string
  readonly nodeId?: string
  readonly datacenter?: string
  readonly downPolicy?: 'extend-cache' | 'deny' | 'allow'
}

const secret = 'the-dns-token'
const hour = 3_600_000

/** An agent that has resolved `db`, and can be restarted on its data directory. */
async function agentWithView(t: Test, first: Run = { token: secret }) {
  const servers = await viewServers(t)
  const { clock, network } = servers
  const dataDir = temporaryDirectory(t)
  const tokenServer: { error?: Error } = {}
  const call = () =>
    tokenServer.error ? Promise.reject(tokenServer.error) : Promise.resolve({ defaultPolicy: 'allow', parts: [] })
  const start = async ({ token, nodeId = 'id', datacenter = 'dc1', downPolicy = 'extend-cache' }: Run) => {
    const { views, resolveDb } = await servers.client()
    const options = { pool: { call }, ttl: 30_000, downPolicy, defaultPolicy: 'deny', clock } as const
    const permissions = token === undefined ? undefined : new RemoteTokenResolver(options)
    const log = new RecordingLog()
    const persisted = new PersistedViews({
      dataDir,
      nodeId,
      datacenter,
      permissions,
      clock,
      log,
      views: () => new Map([['', views]]),
      open: () => views,
      dnsToken: () => token ?? '',
    })
    persisted.start()
    const stop = async (): Promise<void> => {
      await persisted.close()
      views.close()
    }
    t.teardown(stop)
    return { views, resolveDb, permissions, persisted, log, stop }
  }
  const agent = await start(first)
  await agent.resolveDb()
  const outage = (): void => {
    tokenServer.error = new MusterError('CLUSTER_UNREACHABLE', 'no server')
    for (const host of ['a', 'b']) network.cut('client', host)
  }
  return { ...servers, agent, start, outage, tokenServer, file: path.join(dataDir, 'dns-views.jsonl') }
}

for (const [name, before, after, expected] of [
  ['without ACLs', {}, {}, '10.0.0.1'],
  ['with the same token', { token: secret }, { token: secret }, '10.0.0.1'],
  ['with another token', { token: secret }, { token: 'other' }, undefined],
  ['with ACLs newly enabled', {}, { token: '' }, undefined],
  ['with down_policy deny', { token: secret }, { token: secret, downPolicy: 'deny' }, undefined],
  ['with down_policy allow', { token: secret }, { token: secret, downPolicy: 'allow' }, undefined],
  ['as another node', {}, { nodeId: 'other' }, undefined],
  ['in another datacenter', {}, { datacenter: 'dc2' }, undefined],
] as const) {
  void t.test(
    `in an outage, a client agent ${expected ? 'serves' : 'drops'} its saved DNS cache if it restarts ${name}`,
    async t => {
      const { agent, start, outage } = await agentWithView(t, before)
      outage()
      await agent.stop()
      t.equal(await (await start(after)).resolveDb(), expected)
    },
  )
}

void t.test(
  "a client agent's DNS cache file is written while the agent runs, is private, and contains no token secret",
  async t => {
    const { clock, file } = await agentWithView(t)
    await until('the view is on disk', async () => {
      await clock.advance(1000)
      return fs.readFileSync(file, 'utf8').includes('10.0.0.1')
    })
    assertPrivateMode(t, file)
    t.notMatch(fs.readFileSync(file, 'utf8'), secret)
  },
)

void t.test(
  "DNS data restored from a client agent's cache file retains its age across restarts, and expires after 24 hours",
  async t => {
    const { clock, agent, start, outage } = await agentWithView(t)
    outage()
    await agent.stop()
    clock.stall(12 * hour)
    await (await start({ token: secret })).stop()
    clock.stall(12 * hour - 20_000)
    const third = await start({ token: secret })
    t.equal(await third.resolveDb(), '10.0.0.1')
    t.ok(third.views.age() > 23.9 * hour)
    await pass(clock, 20_000)
    t.equal(await third.resolveDb(), undefined)
    await third.stop()
    t.equal((await start({ token: secret })).permissions?.lastResolution(secret), undefined, 'the token expires too')
  },
)

void t.test(
  "with a reachable server, a restarted client agent's first DNS lookup returns current data, not the saved cache",
  async t => {
    const { agent, start, a } = await agentWithView(t)
    await agent.stop()
    await a.move('10.0.0.2')
    t.equal(await (await start({ token: secret })).resolveDb(), '10.0.0.2')
  },
)

for (const reason of ['a token denial', 'a graceful leave'] as const) {
  void t.test(`${reason} deletes a client agent's DNS cache file`, async t => {
    const { agent, start, tokenServer, file } = await agentWithView(t)
    await agent.stop()
    t.ok(fs.existsSync(file))
    const { permissions, persisted, stop } = await start({ token: secret })
    tokenServer.error = new MusterError('ACL_NOT_FOUND', 'ACL not found', { status: 403 })
    if (reason === 'a token denial') await permissions?.refresh(secret)
    else persisted.discard()
    await stop()
    t.notOk(fs.existsSync(file))
  })
}

void t.test('a client agent logs and ignores a damaged DNS cache file', async t => {
  const { agent, start, outage, file } = await agentWithView(t, {})
  outage()
  await agent.stop()
  fs.truncateSync(file, fs.statSync(file).size - 20)
  const { resolveDb, log } = await start({})
  t.equal(await resolveDb(), undefined)
  t.strictSame(log.messages('warn'), ['ignoring the persisted DNS views'])
})

void t.test("a down policy that uses no cache deletes a client agent's DNS cache file", async t => {
  const { agent, start, file } = await agentWithView(t)
  await agent.stop()
  t.ok(fs.existsSync(file))
  await (await start({ token: secret, downPolicy: 'deny' })).stop()
  t.notOk(fs.existsSync(file))
})

void t.test('a saved DNS view is restored only into its own datacenter', async t => {
  const { agent, file } = await agentWithView(t, {})
  await agent.stop()
  const saved = decodeViewsFile(fs.readFileSync(file, 'utf8'))
  const datacenters = [...saved.datacenters, { name: 'dc2', currentAt: 0, views: [] }]
  const restored = decodeViewsFile(await encodeViewsFile({ ...saved, datacenters }))
  t.strictSame(
    restored.datacenters.map(({ views }) => [...views].length > 0),
    [true, false],
  )
})

void t.test('a stale server replaces the saved DNS cache of a restarted client agent only with newer data', async t => {
  const { agent, start, a, b, clock, network } = await agentWithView(t, {})
  b.state.staleSince = clock.monotonic()
  await a.move('10.0.0.2')
  await pass(clock, 1000)
  await agent.stop()
  network.cut('client', 'a')
  const afterRestart = async () => {
    const restarted = await start({})
    await pass(clock, 20_000)
    const address = await restarted.resolveDb()
    await restarted.stop()
    return address
  }
  t.strictSame([await afterRestart(), await afterRestart()], ['10.0.0.2', '10.0.0.2'])
  for (const address of ['10.0.0.2', '10.0.0.3']) await b.move(address)
  t.equal(await afterRestart(), '10.0.0.3')
})

void t.test('a client agent persists each change of a burst at once, and then one every ten seconds', async t => {
  const servers = await viewServers(t)
  const { views, resolveDb } = await servers.client()
  const clock = new FakeClock()
  const dataDir = temporaryDirectory(t)
  const persisted = new PersistedViews({
    dataDir,
    nodeId: 'id',
    datacenter: 'dc1',
    permissions: undefined,
    clock,
    log: new RecordingLog(),
    views: () => new Map([['', views]]),
    open: () => views,
    dnsToken: () => '',
  })
  persisted.start()
  const written: number[] = []
  for (let second = 1; second <= 22; second++) {
    const address = `10.0.${second}.1`
    await servers.a.move(address)
    await pass(servers.clock, 1000)
    await resolveDb()
    await clock.advance(1000)
    await until('any write has ended', () => clock.pending === 1)
    if (fs.readFileSync(path.join(dataDir, 'dns-views.jsonl'), 'utf8').includes(address)) written.push(second)
  }
  await persisted.close()
  t.strictSame(written, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 21])
})
