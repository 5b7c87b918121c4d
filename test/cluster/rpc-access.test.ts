import t from 'tap'
import { RpcAccess, ClusterKey } from '../../src/cluster/index.js'
import { Catalog } from '../../src/catalog/index.js'
import { createPolicy, createToken, initializeAcls, TokenPermissions } from '../../src/acl/store/index.js'
import type { RpcRequirements, IncomingCall } from '../../src/cluster/rpc/index.js'
import { openMemoryStore } from '../../src/store/index.js'
import { minutes } from '../../src/lib/time/duration.js'
import { FakeClock } from '../support/fake-clock.js'
import { noRequirements } from '../support/rpc-without-acls.js'

const secret = '00000001-0000-4000-8000-000000000001'
const ops = '00000001-0000-4000-8000-000000000002'
const expired = '00000001-0000-4000-8000-000000000003'
const grants = {
  roles: [],
  serviceIdentities: [],
  nodeIdentities: [],
  templatedPolicies: [],
  accessor: '',
  description: '',
  local: false,
  authMethod: '',
  rules: '',
}

/**
 * Access control that denies by default, with one token that may write the node n1, one for operators, and one that
 * might do both but has expired and is not deleted yet.
 */
async function denying() {
  const clock = new FakeClock()
  const catalog = await Catalog.open({ store: openMemoryStore({ clock }), clock })
  await catalog.execute(initializeAcls({ now: clock.now() }))
  const writesNode = 'node "n1" { policy = "write" }'
  const operates = 'operator = "write"'
  const rules = { [secret]: writesNode, [ops]: operates, [expired]: `${writesNode} ${operates}` }
  for (const [n, [one, text]] of Object.entries(rules).entries()) {
    const id = `00000002-0000-4000-8000-00000000000${n}`
    await catalog.execute(createPolicy({ id, name: `p${n}`, description: '', rules: text, datacenters: [] }))
    const token = {
      ...grants,
      secret: one,
      policies: [{ id, name: '' }],
      ...(one === expired && { expirationTtl: minutes(1) }),
    }
    await catalog.execute(
      createToken(token, { accessor: `00000003-0000-4000-8000-00000000000${n}`, secret: one }, clock.now()),
    )
  }
  await clock.advance(60_000)
  const key = new ClusterKey('', () => undefined)
  const access = new RpcAccess({ aclsEnabled: true, key })
  access.setResolver(
    new TokenPermissions({ state: catalog, datacenter: 'dc1', defaultPolicy: 'deny', now: () => clock.now() }),
  )
  return { access, key }
}

const call = (parts: Partial<IncomingCall> = {}): IncomingCall => ({
  method: 'test/call',
  body: { node: 'n1' },
  token: '',
  proof: '',
  ...parts,
})

const writesNode: RpcRequirements = {
  from: 'agents',
  requires: { resource: 'node', access: 'write', name: body => (body as { readonly node: string }).node },
  filtersBy: 'nothing',
}
const inside: RpcRequirements = {
  from: 'agents',
  requires: { checkedByHandler: 'by its handler' },
  filtersBy: ['service'],
}
const ofServers: RpcRequirements = { from: 'servers', requires: 'server', filtersBy: 'nothing' }

void t.test(
  'an RPC is allowed only if its ACL token is valid and has the permission that the method requires',
  async t => {
    const { access } = await denying()
    const denied = { code: 'ACL_DENIED', status: 403 }
    const cases: readonly (readonly [
      string,
      Partial<IncomingCall>,
      RpcRequirements,
      { readonly code: string } | undefined,
    ])[] = [
      ['with the required permission', { token: secret }, writesNode, undefined],
      ['without a token', {}, writesNode, denied],
      ['with a token that lacks the permission', { token: ops }, writesNode, denied],
      ['on another node', { token: secret, body: { node: 'n2' } }, writesNode, denied],
      ['with an unknown token', { token: 'x' }, writesNode, { code: 'ACL_NOT_FOUND', status: 403 }],
      ['with an expired token', { token: expired }, writesNode, { code: 'ACL_NOT_FOUND', status: 403 }],
      ['expired, authorized by the handler', { token: expired }, inside, { code: 'ACL_NOT_FOUND', status: 403 }],
      ['expired, server-only method', { token: expired }, ofServers, { code: 'ACL_NOT_FOUND', status: 403 }],
      ['operator token, server-only method', { token: ops }, ofServers, undefined],
      ['node token, server-only method', { token: secret }, ofServers, denied],
      ['a method without requirements', { token: 'x' }, noRequirements, undefined],
    ]
    for (const [name, parts, requirements, expectedError] of cases) {
      // Before there is a key, servers cannot be distinguished from other callers.
      const { access: authorizer } = requirements === ofServers ? await withKey() : { access }
      const run = async () => authorizer.admit(call(parts), requirements)
      if (expectedError === undefined) await t.resolves(run(), name)
      else await t.rejects(run(), expectedError, name)
    }
  },
)

async function withKey() {
  const parts = await denying()
  parts.key.setSource(() => 'of the cluster')
  return parts
}

void t.test(
  'servers authenticate RPCs to each other with a signature that is valid for only one method and body',
  async t => {
    const { access, key } = await denying()
    t.equal(access.isServer(call()), true, 'every caller counts as a server until there is a key')
    const persisted: string[] = []
    const other = new ClusterKey('', one => persisted.push(one))
    let now: string | undefined = 'first'
    for (const one of [key, other]) one.setSource(() => now)
    const proof = other.prove('test/call', { node: 'n1' })
    t.equal(access.isServer(call({ proof })), true)
    await t.resolves(async () => access.admit(call({ proof }), ofServers))
    t.equal(access.isServer(call({ proof, body: { node: 'n2' } })), false, 'another body')
    t.equal(access.isServer(call({ proof, method: 'test/other' })), false, 'another method')
    t.equal(access.isServer(call()), false)
    t.equal(access.isServer(call({ proof: new ClusterKey('of others', () => undefined).prove('test/call', 1) })), false)
    t.notMatch(proof, /first/)
    now = undefined
    t.equal(access.isServer(call({ proof })), true, 'the key is cached while the catalog is unavailable')
    t.strictSame(persisted, ['first'], 'the key is persisted once')
  },
)

void t.test('every RPC is allowed when ACLs are disabled', t => {
  const access = new RpcAccess({ aclsEnabled: false, key: new ClusterKey('', () => undefined) })
  t.match(access.admit(call({ token: 'x' }), writesNode), { unrestricted: true })
  t.equal(access.isServer(call()), true)
  t.end()
})

void t.test('an RPC that needs no permission still resolves its ACL token if its response is filtered', async t => {
  const { access } = await denying()
  const caller = await access.admit(call({ token: secret }), { requires: 'nothing', filtersBy: ['node'] })
  t.strictSame([caller.unrestricted, caller.secret], [false, secret])
})

void t.test('an RPC that requires a permission is rejected until the agent can resolve ACL tokens', async t => {
  const access = new RpcAccess({ aclsEnabled: true, key: new ClusterKey('', () => undefined) })
  await t.rejects(Promise.resolve(access.admit(call({ token: secret }), writesNode)), { code: 'NOT_READY' })
})
