import assert from 'node:assert'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { until } from '../../support/until.js'
import {
  addMachine,
  asOperator,
  createJoinToken,
  instances,
  secured,
  startFirstServer,
  waitForInstances,
} from './enrolling-cluster.js'

const headers = { 'x-consul-token': secured.acl.tokens.agent }

void t.test('drains never go below their minimum, and maintenance ends only for a healthy instance', async t => {
  const { cluster, server } = await startFirstServer(t)
  const token = await createJoinToken(server)
  const client = await addMachine(cluster, 'c1', { token, settings: { enable_local_script_checks: true } })
  const flagOf = (id = '') => path.join(client.dataDir, '..', id)
  const checkOf = (id: string) => ({ args: ['ls', flagOf(id)], interval: '1h', success_before_passing: 2 })
  const ids = ['w1', 'w2', 'w3', 'w4']
  for (const id of ids) fs.writeFileSync(flagOf(id), '')
  client.write('web.json', {
    services: [
      ...ids.map(id => ({ id, name: 'web', check: checkOf(id) })),
      { name: 'worker', check: { ttl: '1h', status: 'passing' } },
    ],
  })
  await client.start()
  await waitForInstances(server, 'c1', 'c1', 'c1', 'c1')
  const put = (agent: ClusterAgent, target: string, body?: object) =>
    agent.api(`/v1/${target}`, { method: 'PUT', headers, body: JSON.stringify(body) })
  const tokenWith = async (Name: string, Rules: string): Promise<string> => {
    await put(server, 'acl/policy', { Name, Rules })
    const { SecretID } = (await (await put(server, 'acl/token', { Policies: [{ Name }] })).json()) as {
      SecretID: string
    }
    return `-token=${SecretID}`
  }
  const healthy = async (service = 'web') => (await instances(server, service)).length

  const denied = await client.cli('maint', '-enable', '-service=w1', '-min-healthy=1')
  t.match(denied, { code: 1, err: /needs a token with these rules/ })
  const rules = denied.err.match(/^ +\w+ ".*\}$/gm)?.join('\n') ?? ''
  const allowed = await tokenWith('drain', rules)
  const narrow = await tokenWith('narrow', `${rules}\nnode "hidden" { policy = "deny" }`)
  await put(server, 'catalog/register', { Node: 'hidden', Address: '192.0.2.1', Service: { Service: 'web' } })
  t.match(await client.cli('maint', '-enable', '-service=w1', '-min-healthy=1', narrow), { code: 1, err: /ACLs hide/ })
  await put(server, 'catalog/deregister', { Node: 'hidden' })

  const drains = await Promise.all(
    ids.map(id => client.cli('maint', '-enable', `-service=${id}`, '-min-healthy=50%', allowed)),
  )
  const drained = ids.filter((_, index) => drains[index]?.code === 0)
  t.strictSame([drained.length, await healthy()], [2, 2], 'the printed rules suffice')
  t.match(drains.find(({ code }) => code !== 0)?.err, 'has 1 other healthy instance, and the minimum is 2 (50% of 4)')
  t.match(await asOperator(client, 'maint', '-enable', '-min-healthy=1'), { code: 1, err: /the service "web" has 0/ })

  // From here on, the commands use the local credential.
  const undrain = (wait: string, ...flags: string[]) => client.cli('maint', '-disable', `-wait=${wait}`, ...flags)
  const service = `-service=${drained[0]}`
  const flag = flagOf(drained[0])
  fs.rmSync(flag)
  await until('the check has failed', async () => {
    const { err } = await undrain('1s', service)
    assert.match(err, /not ended: check "service:w\d" is critical/)
    return true
  })
  t.match((await client.cli('maint')).out, drained[0])
  fs.writeFileSync(flag, '')
  t.strictSame([(await undrain('2m', service)).code, await healthy()], [0, 3])

  t.match((await client.cli('maint', '-enable', '-service=worker')).err, '"worker" has no healthy instance left')
  t.equal((await asOperator(client, 'maint', '-enable', service)).err, '')
  t.match(await undrain('200ms', '-service=worker'), { code: 1, err: /"service:worker" has had no new report/ })
  await client.cli('maint', '-disable', '-service=worker')
  t.equal((await asOperator(client, 'maint', '-enable', '-wait=1m')).code, 0)
  t.equal(await healthy(), 0)
  t.match((await undrain('200ms', service)).err, 'the whole node is in maintenance mode')
  const reports = setInterval(() => void put(client, 'agent/check/pass/service:worker'), 200)
  const { code } = await undrain('2m').finally(() => {
    clearInterval(reports)
  })
  t.strictSame([code, await healthy(), await healthy('worker')], [0, 2, 1], 'two instances retain their own mode')

  await server.stop()
  t.match(await client.cli('maint', '-enable', '-service=w1', '-min-healthy=0', allowed), {
    code: 1,
    err: /not enabled/,
  })
})
