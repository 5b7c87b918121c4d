import t from 'tap'
import { reapTokens } from '../../../src/acl/store/commands/token.js'
import {
  bootstrapAcl,
  cloneToken,
  createBindingRule,
  createLoginToken,
  createPolicy,
  createRole,
  createToken,
  deleteAuthMethod,
  deleteBindingRule,
  deletePolicy,
  deleteRole,
  deleteToken,
  logout,
  setAuthMethod,
  TokenPermissions,
  updateBindingRule,
  updatePolicy,
  updateRole,
  updateToken,
} from '../../../src/acl/store/index.js'
import type { Catalog } from '../../../src/catalog/index.js'
import { hours } from '../../../src/lib/time/duration.js'
import { EmptyArray } from '../../support/empty.js'
import { openCatalog, outcomeOf, raceWith } from '../../catalog/samples.js'
import {
  addToken,
  assertRejected,
  byId,
  ids,
  methodRequest,
  now,
  policyData,
  roleRequest,
  ruleRequest,
  run,
  tokenRequest,
} from './requests.js'

const grants = { roles: [], policies: [], nodeIdentities: [], templatedPolicies: [] }
const loginTo = (method: string, made = ids()) =>
  createLoginToken(
    { method, description: '', ...grants, serviceIdentities: [{ service: 'web', datacenters: [] }] },
    made,
    now,
  )

async function addLogin(catalog: Catalog, method: string) {
  const made = ids()
  await run(catalog, setAuthMethod(methodRequest({ name: method, maxTokenTtl: hours(1) }), method))
  await run(catalog, loginTo(method, made))
  return made
}

void t.test('deleting an auth method deletes its own tokens and no others', async t => {
  const { catalog } = await openCatalog(t)
  const tokens = [await addLogin(catalog, 'a'), await addLogin(catalog, 'b'), await addToken(catalog)]
  await run(catalog, deleteAuthMethod('a'))
  t.strictSame(
    tokens.map(({ accessor }) => catalog.tokens.get(accessor) !== undefined),
    [false, true, true],
  )
})

void t.test('no token or binding rule is left of an auth method that is deleted at the same time', async t => {
  const { catalog } = await openCatalog(t)
  const addRule = createBindingRule(ruleRequest({}), () => undefined)
  for (const [command, concurrent] of [
    [loginTo('m'), deleteAuthMethod('m')],
    [addRule, deleteAuthMethod('m')],
    [deleteAuthMethod('m'), addRule],
  ] as const) {
    await run(catalog, setAuthMethod(methodRequest(), 'first'))
    await raceWith<unknown>(catalog, command, concurrent)
    t.match([catalog.tokens.all(), catalog.bindingRules.all()], [EmptyArray, EmptyArray])
  }
})

void t.test('a login token cannot be cloned, and is unknown once it has expired', async t => {
  const { catalog } = await openCatalog(t)
  const { accessor, secret } = await addLogin(catalog, 'a')
  await assertRejected(
    catalog,
    cloneToken(accessor, '', ids(), now),
    'Cannot clone a token created from an auth method',
  )
  t.equal(await outcomeOf(catalog, logout(secret, now + hours(1))), 'ACL_NOT_FOUND')
})

void t.test('only tokens that are invalid at the time of the write are reaped', async t => {
  const { catalog } = await openCatalog(t)
  await addLogin(catalog, 'a')
  t.equal(await run(catalog, reapTokens(catalog.tokens.all(), now)), 0)
  t.equal(await run(catalog, reapTokens(catalog.tokens.all(), now + hours(1))), 1)
})

void t.test("an update may repeat a token's binding, but not change or drop it", async t => {
  const { catalog } = await openCatalog(t)
  const binding = { node: 'web', datacenter: 'dc1' }
  const { accessor } = await addToken(catalog, { binding })
  for (const other of [{ node: 'db' }, { datacenter: 'dc2' }]) {
    const update = updateToken(tokenRequest({ accessor, binding: { ...binding, ...other } }), now)
    await assertRejected(
      catalog,
      update,
      `Cannot change BoundNode or BoundDatacenter of ${accessor}: create another token`,
    )
  }
  await run(catalog, updateToken(tokenRequest({ accessor, binding }), now))
  await run(catalog, updateToken(tokenRequest({ accessor, description: 'new' }), now))
  t.match(catalog.tokens.get(accessor), { description: 'new', boundNode: 'web', boundDatacenter: 'dc1' })
})

void t.test('of two concurrent requests for one secret or for the bootstrap, only the first succeeds', async t => {
  const { catalog } = await openCatalog(t)
  const { secret } = ids()
  const create = () => createToken(tokenRequest({ secret }), ids(), now)
  t.equal(await raceWith(catalog, create(), create()), 'ACL_INVALID')
  const bootstrap = () => bootstrapAcl(ids(), now)
  t.equal(await raceWith(catalog, bootstrap(), bootstrap()), 'ACL_DENIED')
})

void t.test('an update does not bring back an ACL object that is deleted at the same time', async t => {
  const { catalog } = await openCatalog(t)
  const policy = policyData({})
  const role = roleRequest({})
  const rule = ruleRequest({})
  const { accessor } = await addToken(catalog)
  const anySelector = () => undefined
  const creations = [createPolicy(policy), createRole(role), setAuthMethod(methodRequest(), 'first')]
  for (const command of [...creations, createBindingRule(rule, anySelector)]) await run(catalog, command)
  const description = 'changed'
  for (const [update, deletion] of [
    [updateToken(tokenRequest({ accessor, description }), now), deleteToken(accessor, '')],
    [updatePolicy({ ...policy, description }), deletePolicy(policy.id)],
    [updateRole({ ...role, description }), deleteRole(role.id)],
    [updateBindingRule({ ...rule, description }, anySelector), deleteBindingRule(rule.id)],
  ] as const)
    t.equal(await raceWith<unknown>(catalog, update, deletion), 'ACL_INVALID')
  await raceWith(catalog, setAuthMethod(methodRequest({ description }), 'second'), deleteAuthMethod('m'))
  t.equal(catalog.authMethods.get('m')?.instance, 'second', 'the tokens of the deleted method stay invalid')
})

void t.test("the bootstrap token cannot have another token's secret", async t => {
  const { catalog } = await openCatalog(t)
  const { secret } = await addToken(catalog)
  await assertRejected(catalog, bootstrapAcl({ ...ids(), secret }, now), 'Invalid Token: SecretID is already in use')
})

void t.test('a token loses a permission as soon as its role does', async t => {
  const { catalog } = await openCatalog(t)
  const role = roleRequest({ serviceIdentities: [{ service: 'web', datacenters: [] }] })
  await run(catalog, createRole(role))
  const { secret } = await addToken(catalog, { roles: [byId(role.id)] })
  const permissions = new TokenPermissions({ state: catalog, datacenter: 'dc1', defaultPolicy: 'deny', now: () => now })
  const mayWrite = () => permissions.of(secret).authorizer.allows('service', 'write', 'web')
  t.ok(mayWrite())
  await run(catalog, updateRole({ ...role, serviceIdentities: [] }))
  t.notOk(mayWrite())
})
