import { randomUUID } from 'node:crypto'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

const master: string = randomUUID()

const conf = (more: object, tokens: object) => ({
  'acl.json': {
    acl: {
      enabled: true,
      default_policy: 'deny',
      enable_token_replication: true,
      tokens: { agent: master, ...tokens },
    },
    ...more,
  },
})

/** Resolves with the status and body of the response. */
async function send(agent: ClusterAgent, method: string, target: string, secret: string, body?: object) {
  const response = await agent.api(target, {
    method,
    headers: { 'X-Consul-Token': secret },
    ...(body && { body: JSON.stringify(body) }),
  })
  return `${response.status} ${await response.text()}`
}

void t.test('ACL replication continues after the replicating server crashes', async t => {
  const cluster = newCluster(t)
  const first = await cluster.add({
    name: 'first',
    role: 'server',
    expect: 1,
    conf: conf({ datacenter: 'dc1' }, { initial_management: master }),
  })
  const join = { primary_datacenter: 'dc1', retry_join_wan: [first.address], retry_interval_wan: '1s' }
  const others = await Promise.all(
    [1, 2, 3].map(number =>
      cluster.add({
        name: `s${number}`,
        role: 'server',
        expect: 3,
        conf: conf({ datacenter: 'dc2', ...join }, { replication: master }),
      }),
    ),
  )
  for (const server of others) server.flags = [...others.map(one => `-retry-join=${one.address}`), '-retry-interval=1s']
  await Promise.all([first, ...others].map(agent => agent.start()))

  let policyCount = 0
  /** Creates a token in the primary datacenter, and waits until each server accepts a write with it. */
  const assertReplicated = async (servers: readonly ClusterAgent[]): Promise<string> => {
    const name = `p${++policyCount}`
    const rules = { Name: name, Rules: `key "${name}" { policy = "write" }` }
    await until('there is a policy', async () =>
      (await send(first, 'PUT', '/v1/acl/policy', master, rules)).startsWith('200'),
    )
    const response = await send(first, 'PUT', '/v1/acl/token', master, { Policies: [{ Name: name }] })
    const { SecretID: secret } = JSON.parse(response.slice(4)) as { readonly SecretID: string }
    for (const server of servers)
      await until(`${server.name} accepts a write with the token`, async () => {
        return (await send(server, 'PUT', `/v1/kv/${name}`, secret, {})) === '200 true'
      })
    t.equal(await send(servers[0] ?? first, 'PUT', '/v1/kv/other', secret, {}), '403 Permission denied')
    return secret
  }
  const before = await assertReplicated(others)

  const failed = await cluster.leader(others)
  const survivors = others.filter(one => one !== failed)
  await failed.crash()
  const after = await assertReplicated(survivors)
  t.match(
    await send(survivors[0] ?? first, 'GET', '/v1/acl/replication', master),
    /"Running":true.*"LastErrorMessage":""/,
  )

  await failed.start()
  for (const secret of [before, after])
    await until('the restarted server knows the token', async () =>
      (await send(failed, 'GET', '/v1/acl/token/self', secret)).startsWith('200'),
    )
  await first.crash()
  for (const server of others)
    t.match(await send(server, 'GET', '/v1/acl/token/self', after), /^200/, `${server.name} uses its replica`)
})
