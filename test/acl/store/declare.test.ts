import { randomUUID } from 'node:crypto'
import t from 'tap'
import {
  createBindingRule,
  declaredId,
  putDeclaredObject,
  revokeMachine,
  setAuthMethod,
} from '../../../src/acl/store/index.js'
import { agentTokenDescription } from '../../../src/model/acl/agent-token-names.js'
import type { DeclaredAclObject } from '../../../src/policy/index.js'
import { hours } from '../../../src/lib/time/duration.js'
import { openCatalog, outcomeOf } from '../../catalog/samples.js'
import { addJoinToken, joinTokenRequest } from './enrollments.js'
import { addPolicy, addRole, addToken, methodRequest, now, policyData, ruleRequest } from './requests.js'

const grants = { policies: [], serviceIdentities: [], nodeIdentities: [], templatedPolicies: [] }
const named = { name: 'm', description: '' }
const token = { kind: 'token', ...named, ...grants, accessor: '', secretFile: '', roles: [], local: false } as const
const objects = {
  policy: { kind: 'policy', ...policyData(named) },
  role: { kind: 'role', ...named, ...grants },
  method: { kind: 'auth-method', ...methodRequest(), type: 'jwt', tokenLocality: '' },
  rule: { kind: 'binding-rule', ...named, ...ruleRequest({}), bindType: 'service' },
  token,
  joinToken: { kind: 'join-token', ...joinTokenRequest(), ...named, secretFile: '' },
} as const

const declare = (object: DeclaredAclObject, secret: string = randomUUID()) =>
  putDeclaredObject(object, {
    location: 'conf/acl.json:1',
    server: 'a',
    assertSelector: () => undefined,
    secretOf: () => secret,
    joinSecretOf: () => ({ hash: secret, ca: 'the CA' }),
    now,
  })

void t.test('files write and rewrite their own ACL objects', async t => {
  const { catalog } = await openCatalog(t)
  for (const object of Object.values(objects))
    for (const description of ['first', 'second'])
      t.equal(await outcomeOf(catalog, declare({ ...object, description })), true, object.kind)
})

void t.test('files do not take over an ACL object that was created through the API', async t => {
  const { catalog } = await openCatalog(t)
  await addPolicy(catalog, 'm')
  await addRole(catalog, 'm')
  await catalog.execute(setAuthMethod(methodRequest(), 'first'))
  await catalog.execute(createBindingRule(ruleRequest({ id: declaredId(objects.rule) }), () => undefined))
  await addToken(catalog, { accessor: declaredId(token) })
  await addJoinToken(catalog, { id: declaredId(objects.joinToken) })
  for (const object of Object.values(objects))
    t.equal(await outcomeOf(catalog, declare(object)), 'ACL_NAME_TAKEN', object.kind)
})

void t.test("a declared token or join token cannot have another's secret", async t => {
  const { catalog } = await openCatalog(t)
  const { secret, accessor } = await addToken(catalog)
  t.match(await outcomeOf(catalog, declare(token, secret)), /ACL_INVALID/)
  t.match(await outcomeOf(catalog, declare({ ...token, accessor: secret })), /ACL_INVALID/)
  t.equal(catalog.tokens.withSecret(secret)?.accessor, accessor)
  const { hash } = await addJoinToken(catalog)
  t.equal(await outcomeOf(catalog, declare(objects.joinToken, hash)), 'JOIN_TOKEN_INVALID')
})

void t.test('removing a machine deletes only the tokens that this datacenter has created for it', async t => {
  const { catalog } = await openCatalog(t)
  const bound = (description: string, node: string, datacenter: string, local: boolean) =>
    addToken(catalog, { description, local, binding: { node, datacenter } })
  await bound('local', 'web', 'dc2', true)
  await bound('global', 'web', 'dc2', false)
  await bound('other datacenter', 'web', 'dc1', true)
  await bound('other node', 'web-2', 'dc2', true)
  const declared = agentTokenDescription('agent', 'web', 'dc2', 'acl agent-tokens')
  await catalog.execute(declare({ ...token, description: declared, local: true }))
  const { result } = await catalog.execute(
    revokeMachine({ node: 'web', datacenter: 'dc2', isSecondary: true }, '', now),
  )
  const descriptions = (tokens: typeof result.deleted) => new Set(tokens.map(({ description }) => description))
  t.strictSame(descriptions(result.deleted), new Set(['local']))
  t.strictSame(descriptions(result.remaining), new Set(['global', declared]))
})

void t.test('a declared join token is not deleted, however long ago it expired', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(declare({ ...objects.joinToken, expirationTime: now }))
  await addJoinToken(catalog, {}, now + hours(1000))
  t.equal(catalog.joinTokens.all().length, 2)
})
