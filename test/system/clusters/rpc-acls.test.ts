import { randomUUID } from 'node:crypto'
import t from 'tap'
import { anonymousAccessor } from '../../../src/model/acl/access.js'
import { allBut, only } from '../../http/access/holders.js'
import { startCluster } from '../../support/cluster.js'
import { rpcMethodNames } from '../../support/rpc-method-names.js'
import { sendAsAgent } from '../../support/send-as-agent.js'

const managementToken = '5c0b6b1e-1c0d-4f4e-9a52-6a0f5a3d0001'

/**
 * The expected result for a caller without a token:
 * - `open`: a response, because the method changes nothing and returns only public data.
 * - `refused`: a denial.
 * - `blind`: a response without protected data; an unknown token is rejected.
 * - `hidden`: a response without protected data, also for an unknown token.
 * - `unverified`: 503, because the request lacks a client agent's challenge; an unknown token is rejected.
 * - `unsealed`: 403 for every caller, because the request is not sealed with the agent's probe key.
 * - `absent`: 404 for every caller, because servers without encryption do not have the method.
 */
interface Expected {
  readonly gets: 'open' | 'refused' | 'blind' | 'hidden' | 'unverified' | 'unsealed' | 'absent'
  /** The permission that allows the call. */
  readonly requires?: string
  /** The request body, sent as an unknown server named `evil`. */
  readonly body?: (evil: object) => unknown
}

const open: Expected = { gets: 'open' }
/** For methods that servers call on each other. */
const operatorOnly: Expected = { gets: 'refused', requires: 'operator:write' }
const coordinate = { vec: [0, 0, 0, 0, 0, 0, 0, 0], error: 1, adjustment: 0, height: 0.1 }
const none = { services: [], checks: [] }
const node = { node: 'evil', id: '', address: '192.0.2.1', taggedAddresses: {}, meta: {} }
const views = { stream: 'x', add: [{ kind: 'nodes', name: '', index: 0 }], remove: [] }

const expected: Readonly<Record<string, Expected>> = {
  'acl/challenge': { gets: 'open', body: () => ({ id: '' }) },
  'acl/decide': { gets: 'unverified', body: () => ({ nodeId: 'x', method: 'GET', target: '/', challenge: 'x' }) },
  'acl/token': { gets: 'blind' },
  'acl/unknown-tokens': { gets: 'open', body: () => ({ secrets: ['x'] }) },
  'changes/inventory': { gets: 'refused' },
  'changes/read': { gets: 'refused' },
  'coordinate/ping': open,
  'coordinate/update': { gets: 'refused', requires: 'node:write s1', body: () => ({ node: 's1', coordinate }) },
  'event/since': { gets: 'blind', body: () => ({ since: 0 }) },
  'fleet/reports': { gets: 'refused' },
  'join/hello': open,
  'keyring/change': { gets: 'absent' },
  'keyring/datacenter': { gets: 'absent' },
  'keyring/list': { gets: 'absent' },
  'member/force-leave': operatorOnly,
  'member/heartbeat': {
    gets: 'refused',
    requires: 'node:write evil',
    body: evil => ({ info: { ...evil, server: false }, tags: {} }),
  },
  'member/investigate': operatorOnly,
  'member/probe': { gets: 'open', body: () => ({ nonce: 'n' }) },
  // The heartbeat above has made it a member.
  'member/restart': {
    gets: 'refused',
    requires: 'node:write evil',
    body: evil => ({ ...evil, info: evil, grace: 1, leaves: false }),
  },
  'member/leave': { gets: 'refused', requires: 'node:write evil', body: evil => ({ ...evil, info: evil }) },
  'member/list': { gets: 'refused', requires: 'node:write s1', body: () => ({ node: 's1' }) },
  'member/standing': open,
  'member/witness': { gets: 'absent' },
  'node/manifest': { gets: 'unsealed' },
  'node/protected': open,
  'server/age': { gets: 'open', body: () => ({ datacenter: '' }) },
  'query/resolve': {
    gets: 'blind',
    body: () => ({ agent: 's1', name: 'geo', client: { address: '127.0.0.1' } }),
  },
  'reads/current': open,
  'reads/follow': open,
  'refusals/list': { gets: 'refused', requires: 'acl:read' },
  'refusals/report': { gets: 'blind', body: () => ({ refused: [] }) },
  'servers/check-ports': open,
  'servers/compare-log': operatorOnly,
  'servers/enter': {
    gets: 'refused',
    requires: 'acl:write',
    body: server => ({ server, token: 'x', peerUrl: 'http://192.0.2.1:8300', etcd: '3.6.0' }),
  },
  'servers/entering': open,
  'servers/gone': operatorOnly,
  'servers/compare-hashes': { gets: 'refused' },
  'servers/hash': { gets: 'refused' },
  'servers/health': operatorOnly,
  'servers/meant': open,
  'servers/members': open,
  'servers/move-leader': operatorOnly,
  'servers/promise': open,
  'servers/readdress': operatorOnly,
  'servers/recovery': open,
  'servers/remove': operatorOnly,
  'servers/secure': operatorOnly,
  'servers/security': operatorOnly,
  'servers/status': open,
  'session/renew': operatorOnly,
  'sync/read': { gets: 'blind', body: () => ({ node: 's1' }) },
  'sync/write': { gets: 'blind', body: () => ({ node, put: none, remove: none }) },
  'view/barrier': { gets: 'open', body: () => ({ stream: 'x', datacenter: '', barrier: 1 }) },
  'view/datacenters': open,
  'view/entries': { gets: 'hidden', body: () => ({ ...views, stream: randomUUID() }) },
  'view/wanted': { gets: 'hidden', body: () => views },
  'wan/hello': { gets: 'open', body: self => ({ self, servers: [] }) },
  'wan/leave': { gets: 'open', body: self => ({ self }) },
  'wan/ping': { gets: 'open', body: self => ({ self }) },
  'wan/query': { gets: 'blind', body: () => ({ query: { service: 'consul' }, limit: 9 }) },
}

void t.test('every RPC method enforces its ACL permission, and an anonymous caller gets only public data', async t => {
  // Only servers with auto_encrypt serve agent/certificate, and the tests of that feature cover it.
  const calls = rpcMethodNames().filter(name => name !== 'agent/certificate')
  t.strictSame(calls, Object.keys(expected).sort(), 'all calls are listed')
  const tokens = { initial_management: managementToken, default: managementToken }
  const acl = { enabled: true, tokens }
  const cluster = await startCluster(t, { servers: 2, conf: { 'acl.json': { acl } } })
  const [server] = cluster.servers
  if (server === undefined) throw new Error('no server')
  // Deny everything to the anonymous token.
  const Rules = ['agent', 'event', 'key', 'node', 'query', 'service', 'session']
    .map(word => `${word}_prefix "" { policy = "deny" }`)
    .join(' ')
  await server.put('/v1/acl/policy', { Name: 'nothing', Rules: `${Rules} operator = "deny" keyring = "deny"` })
  await server.put(`/v1/acl/token/${anonymousAccessor}`, { Policies: [{ Name: 'nothing' }] })
  const post = async (target: string, body: unknown, token = '') => {
    const request = { body: JSON.stringify(body), headers: token === '' ? {} : { 'X-Consul-Token': token } }
    const { status, body: text } = await sendAsAgent(`${server.address}:8301`, 'POST', target, request)
    return { status, text }
  }
  const hello = JSON.parse((await post('/rpc/join/hello', {})).text) as { readonly self: object }
  const evil = { ...hello.self, id: 'deadbeef-0000-4000-8000-000000000001', name: 'evil' }
  for (const [name, { gets, body }] of Object.entries(expected)) {
    const sent = body?.(evil) ?? {}
    const anonymous = await post(`/rpc/${name}`, sent)
    const unknownToken = await post(`/rpc/${name}`, sent, 'deadbeef-0000-4000-8000-000000000000')
    const summary = `${name}: ${JSON.stringify([anonymous, unknownToken])}`
    if (gets === 'absent') t.strictSame([anonymous.status, unknownToken.status], [404, 404], summary)
    else if (gets === 'unsealed') t.strictSame([anonymous.status, unknownToken.status], [403, 403], summary)
    else if (gets === 'hidden') t.notOk(summary.includes(server.address), summary)
    else if (gets === 'open') {
      t.not(anonymous.status, 403, summary)
      t.equal(unknownToken.status, anonymous.status, summary)
    } else {
      t.match(unknownToken, { status: 403, text: /ACL_NOT_FOUND/ }, summary)
      if (gets === 'refused') t.match(anonymous, { status: 403, text: /ACL_DENIED/ }, summary)
      else if (gets === 'unverified') t.match(anonymous, { status: 503, text: /CLUSTER_UNVERIFIED/ }, summary)
      else t.ok(anonymous.status === 200 && !anonymous.text.includes(server.address), summary)
    }
  }
  const nodes = await server.get<readonly { readonly Node: string }[]>('/v1/catalog/nodes')
  t.strictSame(nodes.map(({ Node }) => Node).sort(), ['s1', 's2'], 'no node was added')
  const members = await server.get<readonly { readonly Name: string }[]>('/v1/agent/members')
  t.strictSame(members.map(({ Name }) => Name).sort(), ['s1', 's2'])

  const holderOf = async (name: string, rules: string): Promise<string> => {
    await server.put('/v1/acl/policy', { Name: name, Rules: rules })
    const made = await server.put('/v1/acl/token', { Policies: [{ Name: name }] })
    return (JSON.parse(made) as { readonly SecretID: string }).SecretID
  }
  const permissions = [...new Set(Object.values(expected).flatMap(({ requires }) => requires ?? []))]
  const holders = new Map<string, { readonly has: string; readonly lacks: string }>()
  for (const [i, permission] of permissions.entries())
    holders.set(permission, {
      has: await holderOf(`has-${i}`, only([permission])),
      lacks: await holderOf(`lacks-${i}`, allBut(permission)),
    })
  for (const [name, { requires = '', body }] of Object.entries(expected)) {
    const holder = holders.get(requires)
    if (holder === undefined) continue
    const sent = body?.(evil) ?? {}
    t.match(
      await post(`/rpc/${name}`, sent, holder.lacks),
      { status: 403, text: /ACL_DENIED/ },
      `${name} requires ${requires}`,
    )
    // Skipped: a successful call would add a server that never starts.
    if (name !== 'servers/enter')
      t.notMatch((await post(`/rpc/${name}`, sent, holder.has)).text, /ACL_/, `${name} requires no more`)
  }
})
