import { createServer, type ServerResponse } from 'node:http'
import path from 'node:path'
import t from 'tap'
import { listening } from '../../support/listening.js'
import { until } from '../../support/until.js'
import {
  addMachine,
  asOperator,
  createJoinToken,
  instances,
  read,
  secured,
  startFirstServer,
} from './enrolling-cluster.js'

interface Check {
  CheckID: string
  Status: string
  Advisory?: true
}

const headers = { 'x-consul-token': secured.acl.tokens.agent }
const failing = { tcp: '127.0.0.1:1', interval: '1s', advisory: true }
const idsOf = (checks: readonly Check[]) => checks.map(({ CheckID }) => CheckID).sort()

void t.test('a failing advisory check is reported, and removes nothing', async t => {
  const { cluster, server } = await startFirstServer(t)
  const client = await addMachine(cluster, 'c1', { token: await createJoinToken(server) })
  const writeChecks = (advisory: boolean) => {
    client.write('web.json', {
      services: [
        { name: 'web', check: { id: 'slow', ...failing, advisory } },
        { name: 'follower', check: { id: 'alias', alias_service: 'web' } },
      ],
      check: { name: 'disk', ...failing },
    })
  }
  writeChecks(true)
  client.write('REVISION', 'abc')
  await client.start()

  const status = await until('the status has both warnings', async () => {
    const result = await asOperator(server, 'status', '-node=c1', '-revision=abc', '-wait=30s')
    return result.out.match(/the advisory check "(disk|slow)" fails/g)?.length === 2 && result
  })
  t.equal(status.code, 0, 'a deployment passes')
  t.strictSame([await instances(server), await instances(server, 'follower')], [['c1'], ['c1']])
  t.equal((await client.dig('web.service.consul')).answer.length, 1)
  t.strictSame(idsOf(await read(server, '/v1/health/node/c1')), ['alias', 'serfHealth'])
  t.equal((await client.api('/v1/agent/health/service/id/web', { headers })).status, 200)

  for (const machine of [client, server]) {
    const { out } = await asOperator(machine, 'checks', '-state=critical', '-filter=ServiceID == ""')
    t.match(out, /^Node .*\nc1 +- +disk \(advisory\) +critical .*refused\n$/)
  }
  t.match((await asOperator(client, 'services')).out, /^web +web .* passing /m)
  t.match(await client.cli('check', path.join(client.conf, 'web.json')), {
    code: 0,
    out: /2 advisory checks not counted/,
  })
  const metrics = await (await client.api('/v1/agent/metrics?format=prometheus', { headers })).text()
  t.match(metrics, 'consul_health_advisory_status{check="disk",node="c1",status="critical"} 1')
  t.notMatch(metrics, /consul_health_(node|service)_status\{check="(disk|slow)"/)
  const listing = '/v1/agent/advisory-checks?node=c1'
  t.match(await read(server, listing), [
    { Status: 'critical', Advisory: true },
    { Status: 'critical', Advisory: true },
  ])
  t.strictSame(await (await server.api(listing)).json(), [], 'ACLs filter the list')

  writeChecks(false)
  await until('the check decides about traffic', async () => (await instances(server, 'follower')).length === 0)
  writeChecks(true)
  await until('it is advisory again', async () => (await instances(server, 'follower')).length === 1)
  // With ACLs, the agent removes the check in a write of its own.
  const checkIds = async () => idsOf(await read(server, '/v1/health/node/c1'))
  await until('the check has left the catalog', async () => !(await checkIds()).includes('slow'))
  t.strictSame(await checkIds(), ['alias', 'serfHealth'])
})

void t.test(
  'a client registers an advisory TTL check, which remains advisory when it is read and sent back',
  async t => {
    const { server } = await startFirstServer(t)
    const put = async (target: string, body?: object) =>
      (await server.api(`/v1/${target}`, { method: 'PUT', headers, body: JSON.stringify(body) })).status
    await put('agent/check/register', { Name: 'backup', TTL: '25h', Advisory: true })
    await put('agent/check/warn/backup')
    const { backup } = await read<Record<string, Check>>(server, '/v1/agent/checks')
    t.equal(await put('agent/check/register', backup), 200)
    await server.stop()
    await server.start()
    const problems = await until('the agent has started', () => read(server, '/v1/agent/problems'))
    t.match(JSON.stringify(problems), 'the advisory check \\"backup\\" is warning')
    t.strictSame(idsOf(await read(server, '/v1/health/node/s1')), ['serfHealth'])
    const external = {
      Node: 'db',
      Address: '192.0.2.1',
      Check: { Name: 'c', Definition: { TCP: 'db:1', Advisory: true } },
    }
    t.equal(await put('catalog/register', external), 400)
  },
)

void t.test('the commands show that a withheld check has not run yet, and do not count it', async t => {
  const { cluster, server } = await startFirstServer(t)
  const client = await addMachine(cluster, 'c1', { token: await createJoinToken(server) })
  const waiting: ServerResponse[] = []
  const port = await listening(
    t,
    createServer((_, response) => waiting.push(response)),
  )
  client.write('web.json', { service: { name: 'web' }, discard_check_output: true })
  await client.start()
  await until('the service is in the catalog', async () => (await instances(server)).length === 1)
  client.write('slow.json', {
    check: { name: 'slow', http: `http://127.0.0.1:${port}/`, interval: '1h', timeout: '1h' },
  })
  const response = await until('the check runs', () => waiting.pop())
  t.match((await asOperator(client, 'checks', '-state=critical')).out, /slow +critical .* has not run yet/)
  t.match((await asOperator(client, 'services')).out, /^web +web .* passing /m)
  response.writeHead(500).end()
  await until('the result counts', async () =>
    /^web +web .* critical /m.test((await asOperator(client, 'services')).out),
  )
})
