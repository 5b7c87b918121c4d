import { randomUUID } from 'node:crypto'
import t from 'tap'
import type { ClusterAgent } from '../support/cluster-agent.js'
import { newCluster } from '../support/cluster.js'
import { until } from '../support/until.js'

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
async function ask(agent: ClusterAgent, method: string, target: string, secret: string, body?: object) {
  const answer = await agent.api(target, {
    method,
    headers: { 'X-Consul-Token': secret },
    ...(body && { body: JSON.stringify(body) }),
  })
  return `${answer.status} ${await answer.text()}`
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

  let made = 0
  /** Creates a token in the primary datacenter, and waits until each server accepts a write with it. */
  const reaches = async (servers: readonly ClusterAgent[]): Promise<string> => {
    const name = `p${++made}`
    const rules = { Name: name, Rules: `key "${name}" { policy = "write" }` }
    await until('there is a policy', async () =>
      (await ask(first, 'PUT', '/v1/acl/policy', master, rules)).startsWith('200'),
    )
    const answer = await ask(first, 'PUT', '/v1/acl/token', master, { Policies: [{ Name: name }] })
    const { SecretID: secret } = JSON.parse(answer.slice(4)) as { readonly SecretID: string }
    for (const server of servers)
      await until(`${server.name} lets its holder write`, async () => {
        return (await ask(server, 'PUT', `/v1/kv/${name}`, secret, {})) === '200 true'
      })
    t.equal(await ask(servers[0] ?? first, 'PUT', '/v1/kv/other', secret, {}), '403 Permission denied')
    return secret
  }
  const before = await reaches(others)

  const copies = (server: ClusterAgent): boolean => server.output.includes('cluster leadership acquired')
  const copying = others.filter(copies)
  t.equal(copying.length, 1)
  const [failed = first] = copying
  const left = others.filter(one => one !== failed)
  await failed.crash()
  const after = await reaches(left)
  t.match(await ask(left[0] ?? first, 'GET', '/v1/acl/replication', master), /"Running":true.*"LastErrorMessage":""/)

  await failed.start()
  for (const secret of [before, after])
    await until('who comes back knows all tokens', async () =>
      (await ask(failed, 'GET', '/v1/acl/token/self', secret)).startsWith('200'),
    )
  await first.crash()
  for (const server of others)
    t.match(await ask(server, 'GET', '/v1/acl/token/self', after), /^200/, `${server.name} goes by the copies`)
})
