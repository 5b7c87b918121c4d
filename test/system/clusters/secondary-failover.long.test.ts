import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { until } from '../../support/until.js'
import { addMachine, asOperator, createJoinToken, quick, read, secured, startFirstServer } from './enrolling-cluster.js'

const root = secured.acl.tokens.initial_management
const template = {
  name: '',
  template: { type: 'name_prefix_match' },
  service: { service: '${name.full}', failover: { nearest_n: 1 } },
}

async function lookUp(agent: ClusterAgent, name: string): Promise<string> {
  const { status, answer } = await agent.dig(`${name}.consul`, 'A')
  return answer.map(record => record.split(' ').at(-1)).join() || status
}

const waitForAnswer = (agent: ClusterAgent, name: string, expected: string) =>
  until(`${agent.name} answers ${name} with ${expected}`, async () => (await lookUp(agent, name)) === expected)

async function execute(agent: ClusterAgent, name: string, token: string) {
  const response = await agent.api(`/v1/query/${name}/execute`, { headers: { 'x-consul-token': token } })
  const { Nodes } = (await response.json()) as { Nodes: unknown[] }
  return [response.status, Nodes.length, response.headers.get('x-muster-warning')]
}

async function createToken(server: ClusterAgent, fields: object): Promise<string> {
  const body = { TemplatedPolicies: [{ TemplateName: 'builtin/dns' }], ...fields }
  return (JSON.parse(await server.put(`/v1/acl/token?token=${root}`, body)) as { SecretID: string }).SecretID
}

const problemOf = async (server: ClusterAgent) =>
  (await read<{ Code: string }[]>(server, '/v1/agent/problems')).find(({ Code }) => Code === 'query-failover-failed')

void t.test('queries of enrolled machines fail over in both directions, and a failed failover is visible', async t => {
  const { cluster, server: primary } = await startFirstServer(t, {
    prepared_queries: [template],
    service: { name: 'db', token: root },
  })
  const settings = {
    ...quick,
    ...secured,
    datacenter: 'dc2',
    primary_datacenter: 'dc1',
    retry_join_wan: [primary.address],
    acl: { ...secured.acl, enable_token_replication: true, tokens: { replication: root } },
    prepared_queries: [template],
    service: { name: 'cache' },
  }
  const secondary = await (
    await cluster.add({ name: 's2', role: 'server', expect: 1, conf: { 'a.json': settings } })
  ).start()
  const enroll = async (name: string, server: ClusterAgent) =>
    (await addMachine(cluster, name, { token: await until('a token exists', () => createJoinToken(server)) })).start()
  const near = await enroll('c1', primary)
  const far = await enroll('c2', secondary)
  await waitForAnswer(far, 'web.query', far.address)

  t.equal(await lookUp(far, 'db.query'), 'SERVFAIL', 'the server has no DNS token yet')
  t.match(await problemOf(secondary), {
    Cause: 'rejected the token',
    Remedy: '"muster acl agent-tokens" on this server',
  })
  t.match(await asOperator(secondary, 'acl agent-tokens'), { code: 0 })
  for (const agent of [secondary, far]) await waitForAnswer(agent, 'db.query', primary.address)
  for (const agent of [primary, near]) await waitForAnswer(agent, 'cache.query', secondary.address)
  t.equal(await lookUp(far, 'absent.query'), 'NXDOMAIN')

  const failed = [200, 0, 'dc1 may have instances, but is down or has rejected the token']
  const local = await createToken(secondary, { Local: true })
  const bound = { Local: true, BoundNode: 'c2' }
  for (const [Name, Token] of Object.entries({ local, global: root })) {
    const body = JSON.stringify({ Name, Token, Service: { Service: 'db', Failover: { NearestN: 1 } } })
    await secondary.api(`/v1/query?token=${root}`, { method: 'POST', body })
  }
  for (const agent of [secondary, far]) {
    t.strictSame(await execute(agent, 'db', await createToken(secondary, bound)), [200, 1, null])
    const withoutRules = await createToken(secondary, { ...bound, TemplatedPolicies: [] })
    t.strictSame(await execute(agent, 'db', withoutRules), [200, 0, null])
    t.strictSame(await execute(agent, 'db', local), failed, 'as ?dc= rejects this token')
    t.strictSame(await execute(agent, 'local', root), failed)
    t.strictSame(
      [await lookUp(agent, 'local.query'), await lookUp(agent, 'global.query')],
      ['SERVFAIL', primary.address],
    )
  }

  const conf = { 'a.json': { ...quick, prepared_queries: [template] } }
  const enrolled = await (await cluster.add({ name: 's3', role: 'unconfigured', conf })).start()
  t.match(await enrolled.cli('join', '-wait=2m', await createJoinToken(secondary, '-server')), { code: 0 })
  await until(
    'a server with local tokens reports the rejection',
    async () =>
      (await lookUp(enrolled, 'db.query')) === 'SERVFAIL'
      && JSON.stringify(await problemOf(enrolled)).includes('rejected'),
  )
  t.match(await asOperator(enrolled, 'acl agent-tokens'), { code: 0 })
  await waitForAnswer(enrolled, 'db.query', primary.address)

  await primary.crash()
  for (const agent of [far, secondary]) {
    await waitForAnswer(agent, 'db.query', 'SERVFAIL')
    t.strictSame(await execute(agent, 'db', root), failed)
  }
  t.match(await problemOf(secondary), { Cause: 'none of its servers responded' })
  await primary.start()
  await waitForAnswer(secondary, 'db.query', primary.address)
  t.equal(await problemOf(secondary), undefined)
})
