import t, { type Test } from 'tap'
import { replicatedKinds, type Catalog, type ReplicatedKind } from '../../../src/catalog/index.js'
import { replicateFromPrimary } from '../../../src/acl/replication/index.js'
import { errorMessage } from '../../../src/lib/errors.js'
import { openCatalog } from '../../catalog/samples.js'
import { scaledClock } from '../../support/scaled-clock.js'
import { until } from '../../support/until.js'
import { sendRequest } from '../support/send-request.js'
import { master, serveAcl, type ServedAcl } from './served.js'

/** Replicates ACLs from an API to a catalog until the test ends, and collects the errors. */
async function replicate(
  t: Test,
  { port }: ServedAcl,
  catalog: Catalog,
  {
    token = master,
    kinds = replicatedKinds,
  }: { readonly token?: string; readonly kinds?: readonly ReplicatedKind[] } = {},
) {
  const closed = new AbortController()
  const errors = new Set<string>()
  const line = { cut: false }
  const running = replicateFromPrimary(
    {
      catalog,
      source: 'dc1',
      kinds,
      request: async (target, signal) => {
        if (line.cut) return undefined
        const { status, headers, body } = await sendRequest(port, target, {
          headers: { 'X-Consul-Token': token },
          signal,
        })
        return { status, index: String(headers['x-consul-index']), body }
      },
      clock: scaledClock(50),
      onReplicated: () => undefined,
      onError: (kind, error) => errors.add(`${kind}: ${errorMessage(error)}`),
    },
    closed.signal,
  )
  t.teardown(async () => {
    closed.abort()
    await running
  })
  return { errors, line }
}

void t.test('ACL changes are replicated to a secondary datacenter, also after an outage of the primary', async t => {
  const primary = await serveAcl(t)
  const { catalog } = await openCatalog(t)
  const { errors, line } = await replicate(t, primary, catalog)
  await until('the management token is replicated', () => catalog.tokens.withSecret(master))
  const policy = await primary.ok('PUT', '/v1/acl/policy', { Name: 'web', Rules: 'service "web" { policy = "read" }' })
  const token = await primary.ok('PUT', '/v1/acl/token', { Policies: [{ Name: 'web' }] })
  const local = await primary.ok('PUT', '/v1/acl/token', { Local: true })
  const copied = await until('the token is replicated', () => catalog.tokens.withSecret(token.SecretID ?? ''))
  await until('the policy is replicated', () => catalog.policies.get(policy.ID ?? ''))
  t.strictSame(copied.policies, [policy.ID])
  await primary.ok('PUT', `/v1/acl/policy/${policy.ID}`, { Name: 'web', Rules: 'service "api" { policy = "read" }' })
  await until('the policy has the new rules', () => catalog.policies.named('web')?.rules.includes('api'))
  t.matchStrict(catalog.aclReplication.get('dc1'), { isRunning: true, reason: '' })
  t.ok((catalog.aclReplication.get('dc1')?.copiedTo.policies ?? 0) > 0)

  line.cut = true
  await primary.ok('PUT', `/v1/acl/token/${token.AccessorID}`, { Description: 'x' })
  await until('the outage is recorded', () => catalog.aclReplication.get('dc1')?.reason)
  t.strictSame(
    [...new Set([...errors].map(message => message.replace(/^\w+: /, '')))],
    ['no server of dc1 can be reached'],
  )
  t.not(catalog.tokens.withSecret(token.SecretID ?? ''), undefined, 'tokens survive the outage')
  line.cut = false
  await primary.ok('DELETE', `/v1/acl/token/${token.AccessorID}`)
  await until('a deleted token is gone', () => catalog.tokens.withSecret(token.SecretID ?? '') === undefined)
  t.equal(catalog.tokens.withSecret(local.SecretID ?? ''), undefined, 'local tokens are not replicated')
})

void t.test('ACL replication with an insufficient token reports the missing permission', async t => {
  const primary = await serveAcl(t)
  const { ID: policy } = await primary.ok('PUT', '/v1/acl/policy', { Name: 'reader', Rules: 'acl = "read"' })
  const { SecretID: token = '' } = await primary.ok('PUT', '/v1/acl/token', { Policies: [{ ID: policy }] })
  const { catalog } = await openCatalog(t)
  const { errors } = await replicate(t, primary, catalog, { token })
  await until('policies are replicated', () => catalog.policies.named('reader'))
  await until('token replication fails', () => errors.size > 0)
  const denial = 'the replication token needs acl:write in dc1 to replicate tokens'
  t.strictSame([...errors], [`tokens: ${denial}`])
  await until('the status has the reason', () => catalog.aclReplication.get('dc1')?.reason === denial)
  t.strictSame(catalog.tokens.all(), [])
  const { errors: unknown } = await replicate(t, primary, catalog, { token: 'x', kinds: ['roles'] })
  await until('replication with an unknown token fails', () => unknown.size > 0)
  t.strictSame([...unknown], ['roles: dc1 does not know the replication token'])
})

void t.test('/v1/acl/replication reports the replication status', async t => {
  const none = '0001-01-01T00:00:00Z'
  const off = { Enabled: false, Running: false, SourceDatacenter: '', ReplicationType: '', LastSuccess: none }
  t.match(await (await serveAcl(t)).ok('GET', '/v1/acl/replication'), off)
  const second = await serveAcl(t, { datacenter: 'dc2', primaryDatacenter: 'dc1' })
  const { errors } = await replicate(t, await serveAcl(t), second.catalog, { kinds: ['policies'] })
  const response = await until('replication has succeeded', async () => {
    const state = await second.ok<Record<string, unknown>>('GET', '/v1/acl/replication')
    return state.LastSuccess !== none && state
  })
  t.match(response, {
    Enabled: true,
    Running: true,
    SourceDatacenter: 'dc1',
    ReplicationType: 'policies',
    LastError: none,
  })
  t.ok(Number(response.ReplicatedIndex) > 0)
  t.strictSame([...errors], [])
  t.match(await second.call('GET', '/v1/internal/acl/copies/policies'), {
    status: 503,
    body: 'ACLs are replicated from dc1, not from dc2',
  })
})

void t.test('an ACL token resolves to only those policies that apply in the requesting datacenter', async t => {
  const primary = await serveAcl(t)
  const rules = 'key "a" { policy = "write" }'
  await primary.ok('PUT', '/v1/acl/policy', { Name: 'everywhere', Rules: rules })
  await primary.ok('PUT', '/v1/acl/policy', { Name: 'here', Rules: rules, Datacenters: ['dc1'] })
  const Policies = [{ Name: 'everywhere' }, { Name: 'here' }]
  const token = await primary.ok('PUT', '/v1/acl/token', { Policies })
  const local = await primary.ok('PUT', '/v1/acl/token', { Policies, Local: true })
  const response = (datacenter: string, secret = '') =>
    primary.call('GET', `/v1/internal/acl/rights?for=${datacenter}`, undefined, secret)
  t.match((await response('dc1', token.SecretID)).json(), { accessor: token.AccessorID, parts: [Object, Object] })
  t.match((await response('dc2', token.SecretID)).json(), { parts: [{ policy: 'everywhere', rules }] })
  t.equal((await response('dc1', local.SecretID)).status, 200)
  t.match(await response('dc2', local.SecretID), {
    status: 403,
    body: 'Permission denied: This is a local token in datacenter "dc1"',
  })
})
