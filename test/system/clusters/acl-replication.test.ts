import { randomUUID } from 'node:crypto'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

const master: string = randomUUID()

/** The configuration of a server with default-deny ACLs. */
const rules = (more: object, tokens: object) => ({
  'acl.json': { acl: { enabled: true, default_policy: 'deny', tokens: { agent: master, ...tokens } }, ...more },
})

/** Sends a request with a token, and resolves with the status and body. */
async function send(agent: ClusterAgent, request: string, body?: unknown, token = master): Promise<string> {
  const [method = '', target = ''] = request.split(' ')
  const response = await agent.api(`/v1/${target}`, {
    method,
    headers: { 'X-Consul-Token': token },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  })
  return `${response.status} ${await response.text()}`
}

/** Sends a request that must succeed, and resolves with its JSON body. */
async function mustSend(
  agent: ClusterAgent,
  request: string,
  body: unknown,
): Promise<Readonly<Record<string, string>>> {
  const response = await send(agent, request, body)
  if (!response.startsWith('200 ')) throw new Error(`${request}: ${response}`)
  return JSON.parse(response.slice(4)) as Readonly<Record<string, string>>
}

t.test('secondary datacenters replicate ACLs from the primary and enforce them while it is down', async t => {
  const cluster = newCluster(t)
  const first = await cluster.add({
    name: 'first',
    role: 'server',
    expect: 1,
    conf: rules({ datacenter: 'dc1' }, { initial_management: master }),
  })
  const follower = (name: string, datacenter: string) => {
    const join = { primary_datacenter: 'dc1', retry_join_wan: [first.address], retry_interval_wan: '1s' }
    return cluster.add({
      name,
      role: 'server',
      expect: 1,
      conf: rules({ datacenter, ...join }, { replication: master }),
    })
  }
  const second = await follower('second', 'dc2')
  const third = await follower('third', 'dc3')
  second.write('copy.json', { acl: { enable_token_replication: true } })
  await Promise.all([first.start(), second.start(), third.start()])
  for (const agent of [second, third])
    await until(`the management token is known to the server ${agent.name}`, async () =>
      (await send(agent, 'GET acl/token/self')).startsWith('200 '),
    )
  await until('dc2 has replicated tokens', async () =>
    /"ReplicatedTokenIndex":[1-9]/.test(await send(second, 'GET acl/replication')),
  )

  await mustSend(first, 'PUT acl/policy', { Name: 'keys', Rules: 'key_prefix "app/" { policy = "write" }' })
  await mustSend(first, 'PUT acl/role', { Name: 'crew', Policies: [{ Name: 'keys' }] })
  const token = await mustSend(first, 'PUT acl/token', { Roles: [{ Name: 'crew' }] })
  const local = await mustSend(first, 'PUT acl/token', { Roles: [{ Name: 'crew' }], Local: true })
  const write = (secret = ''): Promise<string> => send(second, 'PUT kv/app/a', 1, secret)
  await until('the new token works in dc2', async () => (await write(token.SecretID)) === '200 true', 5000)
  t.equal(await send(second, 'PUT kv/other', 1, token.SecretID), '403 Permission denied')
  t.equal(await write(local.SecretID), '403 ACL not found')
  const writeInThird = (secret = ''): Promise<string> => send(third, 'PUT kv/app/a', 1, secret)
  t.equal(await writeInThird(token.SecretID), '200 true', 'dc3 resolves the token in the primary')
  t.equal(await writeInThird(local.SecretID), '403 Permission denied: This is a local token in datacenter "dc1"')
  t.equal(await writeInThird(randomUUID()), '403 ACL not found')

  const policyFromSecond = await mustSend(second, 'PUT acl/policy', { Name: 'made-in-dc2' })
  t.match(
    await send(first, `GET acl/policy/${policyFromSecond.ID}`),
    /^200 .*made-in-dc2/,
    'the write is forwarded to the primary',
  )
  const localOfSecond = await mustSend(first, 'PUT acl/token?dc=dc2', { Roles: [{ Name: 'crew' }], Local: true })
  await until(
    'a local token of dc2 that was created through dc1 works',
    async () => (await write(localOfSecond.SecretID)) === '200 true',
  )
  t.equal(await send(first, 'GET kv/app/a', undefined, localOfSecond.SecretID), '403 ACL not found')

  const deleted = await mustSend(first, 'PUT acl/token', { Roles: [{ Name: 'crew' }] })
  await until('another token works in dc2', async () => (await write(deleted.SecretID)) === '200 true', 5000)
  t.equal(await send(second, `DELETE acl/token/${deleted.AccessorID}`), '200 true')
  await until('the deletion is replicated', async () => (await write(deleted.SecretID)) === '403 ACL not found', 5000)

  await first.crash()
  t.equal(await write(token.SecretID), '200 true')
  t.equal(await write(localOfSecond.SecretID), '200 true')
  t.equal(await writeInThird(token.SecretID), '200 true', 'dc3 uses its cache')
  t.match(await send(second, 'PUT acl/policy', { Name: 'x' }), /^500 Remote DC has no server currently reachable/)
  await until('the replication status reports the outage', async () =>
    (await send(second, 'GET acl/replication')).includes('"LastErrorMessage":"no server of dc1 can be reached"'),
  )
})
