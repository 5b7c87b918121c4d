import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { startEngine } from '../../support/scripted-engine.js'
import { until } from '../../support/until.js'
import { addMachine, asOperator, createJoinToken, read, secured, startFirstServer } from './enrolling-cluster.js'

interface Problem {
  Code: string
  Subject: string
  Cause: string
  Remedy: string
}

const problemsOf = async (agent: ClusterAgent): Promise<Problem[]> =>
  (await read<Problem[]>(agent, '/v1/agent/problems')).filter(({ Code }) => Code === 'alias-unreadable')

const checkOf = async (agent: ClusterAgent, id: string) =>
  (await read<Record<string, { Status: string; Output: string }>>(agent, '/v1/agent/checks'))[id]

const waitForCheck = (agent: ClusterAgent, id: string, expected: RegExp) =>
  until(`${id} is ${expected.source}`, async () => {
    const { Status = '', Output = '' } = (await checkOf(agent, id)) ?? {}
    if (!expected.test(`${Status}: ${Output}`)) throw new Error(`${Status}: ${Output}`)
    return true
  })

void t.test('an alias on a client agent follows another node with the token that syncs it', async t => {
  const { cluster, server } = await startFirstServer(t)
  const declareDb = (check: object) => {
    server.write('db.json', {
      service: { id: 'db1', name: 'db', token: secured.acl.tokens.agent, check: { interval: '1s', ...check } },
    })
  }
  declareDb({ tcp: `${server.address}:8500` })
  const settings = { acl: { token_ttl: '1s' }, leave_on_terminate: false }
  const client = await addMachine(cluster, 'c1', { token: await createJoinToken(server), settings })
  const aliases = [
    { id: 'db', alias_node: 's1', alias_service: 'db1' },
    { id: 'absent', alias_node: 's1', alias_service: 'nothing' },
  ]
  client.write('web.json', { service: { name: 'web', checks: aliases } })
  await client.start()

  await waitForCheck(client, 'db', /^critical: permission denied: the token of the check lacks node:read on "s1", /)
  const [problem] = await problemsOf(client)
  t.match(problem, { Subject: 'check "db"' })
  t.match((await asOperator(server, 'status')).code, 2)
  const [, policy = '', rules = '', accessor = ''] =
    /^muster acl policy create -name (\S+) -rules '(.*)' && muster acl token update -id (\S+) /.exec(
      problem?.Remedy ?? '',
    ) ?? []
  t.equal(rules, 'node "s1" { policy = "read" }')
  await asOperator(server, 'acl policy create', '-name', policy, '-rules', rules)
  await asOperator(server, 'acl token update', '-id', accessor, '-append-policy-name', policy)
  await waitForCheck(client, 'db', /^passing: All checks passing/)
  await waitForCheck(client, 'absent', /^critical: Service nothing could not be found on node s1/)
  t.strictSame(await problemsOf(client), [])

  declareDb({ tcp: '127.0.0.1:1' })
  await waitForCheck(client, 'db', /^critical: Aliased check .* connection refused/)
  declareDb({ tcp: `${server.address}:8500` })
  await waitForCheck(client, 'db', /^passing/)

  const { out } = await asOperator(
    server,
    'acl policy create',
    '-name=app',
    '-format=json',
    '-rules',
    'service "web" { policy = "write" } node "s1" { policy = "read" }',
  )
  const created = await asOperator(
    server,
    'acl token create',
    '-format=json',
    `-policy-id=${(JSON.parse(out) as { ID: string }).ID}`,
  )
  const { SecretID: token, AccessorID: id } = JSON.parse(created.out) as { SecretID: string; AccessorID: string }
  const register = async (AliasNode: string) => {
    const body = JSON.stringify({ Name: 'own', ServiceID: 'web', AliasNode, AliasService: 'db1' })
    return (await client.api('/v1/agent/check/register', { method: 'PUT', body, headers: { 'x-consul-token': token } }))
      .status
  }
  const engine = await startEngine(t)
  engine.start('curious', { labels: { 'muster.name': 'web', 'muster.check.alias_node': 'c1' } })
  client.write('docker.json', { sources: { docker: { host: engine.host, token } } })
  await waitForCheck(client, 'service:web:curious', /^critical: .* token for containers lacks node:read on "c1"/)
  t.strictSame([await register('s2'), await register('s1')], [403, 200], 'whatever the agent has cached')
  await waitForCheck(client, 'own', /^critical: the node "s1" has no service with the ID "db1" that the token/)
  await asOperator(server, 'acl token delete', `-id=${id}`)
  await waitForCheck(client, 'own', /^critical: .* the token of the check is mistyped, was deleted/)
})

void t.test('an alias retains its status while the agent has no data, and a new alias does not pass', async t => {
  const cluster = newCluster(t)
  const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1 })).start()
  const conf = { 'old.json': { check: { name: 'old', alias_node: 's1' } } }
  const flags = [`-retry-join=${server.address}`]
  const client = await (await cluster.add({ name: 'c1', role: 'client', flags, conf })).start()
  await waitForCheck(client, 'old', /^passing: All checks passing/)
  await server.crash()
  await client.stop('SIGUSR2')
  client.write('new.json', { check: { name: 'new', alias_node: 's1' } })
  await client.start()
  const problems = await until('the missing data is a problem', async () => {
    const found = await problemsOf(client)
    return found.length === 2 && found
  })
  t.match(problems[0], { Cause: /has no data of the node "s1"/ })
  t.match([await checkOf(client, 'old'), await checkOf(client, 'new')], [{ Status: 'passing' }, { Status: 'critical' }])
  await server.start()
  await waitForCheck(client, 'new', /^passing: All checks passing/)
  t.strictSame(await problemsOf(client), [])
})
