import t from 'tap'
import { newCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

const root = '11111111-2222-4333-8444-555555555555'
const rules = ['agent', 'key', 'node', 'service'].map(word => `${word}_prefix "" { policy = "read" }`).join('\n')

void t.test(
  'a client agent ends streams and blocking queries when their token loses access, before its token cache expires',
  async t => {
    const acl = {
      enabled: true,
      default_policy: 'deny',
      token_ttl: '1h',
      tokens: { initial_management: root, agent: root },
    }
    const cluster = newCluster(t)
    const server = await cluster.add({ name: 's1', role: 'server', expect: 1, conf: { 'acl.json': { acl } } })
    const client = await cluster.add({
      name: 'c1',
      role: 'client',
      flags: [`-retry-join=${server.address}`, '-retry-interval=1s'],
      conf: { 'acl.json': { acl } },
    })
    await Promise.all([server.start(), client.start()])
    const as = (token: string): RequestInit => ({ headers: { 'X-Consul-Token': token } })
    const put = async (path: string, body: object): Promise<Record<'ID' | 'SecretID', string>> => {
      const response = await client.api(`/v1/acl/${path}`, { ...as(root), method: 'PUT', body: JSON.stringify(body) })
      return (await response.json()) as Record<'ID' | 'SecretID', string>
    }
    const policy = await until('a policy is created', () => put('policy', { Name: 'reader', Rules: rules }))
    // A token for each request, so that no request benefits from another one's token lookup.
    const open = async (path: string): Promise<Response> =>
      client.api(`/v1/${path}`, as((await put('token', { Policies: [{ Name: 'reader' }] })).SecretID))
    const [monitor, stream] = await Promise.all([open('agent/monitor'), open('agent/stream?watch=/v1/agent/self')])
    const nodes = open('catalog/nodes?index=1000000')
    await until('the query blocks', async () =>
      /http_blocked_queries 1\b/.test(await (await client.api('/metrics', as(root))).text()),
    )
    await put(`policy/${policy.ID}`, { Name: 'reader', Rules: '' })
    t.strictSame(await (await nodes).json(), [])
    t.match(await stream.text(), /"status":200[^]*"status":403/)
    await t.resolves(monitor.text())
  },
)
