import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { ChangeLogJson } from '../../../src/model/api/changes.js'
import { startAgent } from '../../support/agent-process.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { commandLine } from '../../support/command-line.js'
import { startCommand } from '../../support/running-command.js'
import { mountSmallDisk } from '../../support/small-disk.js'
import { until } from '../../support/until.js'
import { startSingleServer } from './single-server.js'

const root = '10000000-0000-4000-8000-000000000001'
const deploy = { SecretID: '10000000-0000-4000-8000-000000000002', AccessorID: '5c0b6b1e-0000-4000-8000-000000000002' }
const [key, nextKey] = [7, 8].map(byte => Buffer.alloc(32, byte).toString('base64')) as [string, string]

t.test('every kind of change in a secured cluster is listed with its cause, through a client agent', async t => {
  const cluster = newCluster(t)
  const add = (name: string, role: 'server' | 'client') =>
    cluster.add({ name, role, ...(role === 'server' && { expect: 3 }) })
  const agents = [await add('s1', 'server'), await add('s2', 'server'), await add('s3', 'server')] as const
  const c1 = await add('c1', 'client')
  const c2 = await add('c2', 'client')
  for (const agent of cluster.agents) {
    const isServer = agents.includes(agent)
    const tokens = {
      agent: root,
      config_file_service_registration: root,
      ...(isServer && { initial_management: root }),
    }
    agent.write('a.json', {
      acl: { enabled: true, default_policy: 'deny', tokens },
      encrypt: key,
      retry_join: agents.map(({ address }) => address),
      retry_interval: '1s',
      ...(isServer && {
        change_log: { key_prefixes: ['config/'] },
        kv: [{ key: 'config/declared', value: 'hunter2' }],
      }),
    })
  }
  c2.write('web.json', { reject_api_overrides: false, service: { name: 'web' } })
  await Promise.all(cluster.agents.map(agent => agent.start()))
  const call = async (agent: ClusterAgent, method: string, target: string, body?: unknown, token = root) => {
    const init = {
      method,
      headers: { 'x-consul-token': token },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    }
    const response = await agent.api(`/v1/${target}`, init)
    if (response.status !== 200) throw new Error(`${target}: ${await response.text()}`)
    return response.text()
  }
  const changes = (...args: string[]) => commandLine(['changes', `-http-addr=${c1.url}`, `-token=${root}`, ...args])
  const expect = async (...patterns: RegExp[]): Promise<void> => {
    for (const pattern of patterns) {
      const found = async () => pattern.test((await changes('-limit=1000')).out.replace(/ {2,}/g, ' '))
      const isFound = await until(`${pattern}`, found, 40_000).catch(() => false)
      t.ok(isFound, `${pattern}`, isFound ? {} : { listed: await changes('-limit=1000') })
    }
  }
  await expect(
    /c1 joined/,
    /c2 joined/,
    /web on c2 registered from \S+web\.json:\d/,
    /key "config\/declared" created from \S+a\.json:\d/,
  )
  await expect(/Raft member s\d bootstrapped/)
  const following = startCommand(
    t,
    { address: c1.address, http: 8500 },
    'changes',
    '-follow',
    '-since=now',
    '-format=json',
    `-token=${root}`,
  )

  const identity = { Description: 'deploy', ServiceIdentities: [{ ServiceName: 'web' }] }
  await call(c1, 'PUT', 'acl/token', { ...deploy, ...identity })
  const byDeploy = 'by the token "deploy" \\(5c0b6b1e\\) from [\\d.]+ through c1, PUT /v1/'
  await call(
    c1,
    'PUT',
    'agent/service/register',
    { Name: 'web', Check: { CheckID: 'ttl', TTL: '1s' } },
    deploy.SecretID,
  )
  await expect(new RegExp(`web on c1 registered ${byDeploy}agent/service/register`))
  await call(c1, 'PUT', 'agent/check/pass/ttl', undefined, deploy.SecretID)
  await expect(/web on c1 critical check .*: TTL expired\n/)
  await call(c1, 'PUT', 'agent/service/deregister/web?node=c1', undefined, deploy.SecretID)
  await call(c1, 'PUT', 'catalog/deregister', { Node: 'c2', ServiceID: 'web' }, deploy.SecretID)
  await expect(
    new RegExp(`web on c1 deregistered ${byDeploy}agent/service/deregister`),
    new RegExp(`web on c2 deregistered ${byDeploy}catalog/deregister`),
  )
  await call(c1, 'PUT', 'session/create', { Name: 'leader', Node: 'c2' })
  await call(c1, 'POST', 'query', { Name: 'nearest', Token: deploy.SecretID, Service: { Service: 'web' } })
  await call(c1, 'PUT', 'txn', [{ KV: { Verb: 'set', Key: 'config/a' } }])
  await call(c1, 'POST', 'operator/keyring', { Key: nextKey })
  await until('a join token is created', () => call(c1, 'PUT', 'acl/join-token', { Description: 'fleet' }))
  await expect(
    /query "nearest" created by/,
    /key "config\/a" created by .* PUT \/v1\/txn/,
    /keyring updated installed a key; by/,
    /join token "fleet" created by/,
  )

  c2.pause()
  await expect(
    /c2 failed no heartbeat for \d+ s, and no witness reached it/,
    /session "leader" on c2 ended its check "serfHealth" is critical; no heartbeat/,
  )
  c2.resume()
  await expect(/c2 alive a heartbeat of its agent arrived/)
  await call(c2, 'PUT', 'agent/leave')
  await expect(/c2 left its agent left the cluster/)

  const [, , s3] = agents
  await s3.crash()
  await until('the server is reported as missing', async () => (await changes()).err.includes('no response from s3'))
  await s3.start()
  await expect(/log of s3 gap the server stopped unexpectedly/)
  await until('the server can leave', () => call(s3, 'PUT', 'agent/leave').then(() => true))
  await expect(/Raft member s3 removed it left the cluster/, /log of s3 gap the server was removed/)

  await until('the last change is followed', () => following.out().includes('"Kind":"raft","Action":"removed"'))
  const followed = following.out().match(/^\{.*/gm) ?? []
  t.equal(new Set(followed).size, followed.length, 'each change is followed once')
  const files = agents.flatMap(({ dataDir }) =>
    fs
      .readdirSync(path.join(dataDir, 'changes'))
      .map(name => fs.readFileSync(path.join(dataDir, 'changes', name), 'utf8')),
  )
  for (const secret of [root, deploy.SecretID, key, nextKey, 'hunter2', 'muster1_'])
    t.notOk(files.join().includes(secret))
})

t.test("a single server's changes are the cluster's history only if the cluster has its catalog", async t => {
  const { cluster, server: first } = await startSingleServer(t)
  const second = await (await cluster.add({ name: 's2', role: 'server', expect: 1 })).start()
  for (const agent of [first, second]) {
    await until('it is registered', async () => (await agent.cli('services', 'register', '-name=web')).code === 0)
    await agent.cli('services', 'deregister', '-id=web')
  }
  Object.assign(second, { flags: [`-retry-join=${first.address}`], expect: undefined })
  for (const time of ['after the join', 'after a restart']) {
    await second.stop()
    await second.start()
    await cluster.waitForMembers({ s1: 'alive', s2: 'alive' })
    const { Changes } = await until('both servers respond', async () => {
      const report = await first.get<ChangeLogJson>('/v1/changes?service=web')
      return report.Unresponsive.length === 0 && report
    })
    t.strictSame(
      Changes.filter(({ Kind }) => Kind === 'service').map(({ Node }) => Node),
      ['s1', 's1'],
      time,
    )
  }
})

t.test('a nearly full disk stops the change log, but no write', async t => {
  const first = await startAgent(t)
  await first.stop()
  const directory = path.join(first.dataDir, 'changes')
  mountSmallDisk(t, directory, '1m')
  fs.writeFileSync(path.join(directory, 'other'), Buffer.alloc(1_000_000))
  const agent = await first.restart()
  const register = (Name: string) =>
    agent.api('/v1/agent/service/register', { method: 'PUT', body: JSON.stringify({ Name }) })
  const hasProblem = async () => (await (await agent.api('/v1/agent/problems')).text()).includes('change-log-gap')
  t.equal((await register('lost')).status, 200)
  await until('the problem is reported', hasProblem)
  t.strictSame(fs.readdirSync(directory), ['other'], 'the remaining space is not used')
  fs.rmSync(path.join(directory, 'other'))
  await until('the problem is gone', async () => !(await hasProblem()))
  await register('recorded')
  const { Changes } = (await (await agent.api('/v1/changes')).json()) as ChangeLogJson
  t.match(
    [Changes[0], Changes.at(-1)],
    [{ Kind: 'gap', Reason: /could not be recorded: the disk is nearly full/ }, { Service: 'recorded' }],
  )
})
