import { randomUUID } from 'node:crypto'
import t from 'tap'
import { bindName } from '../../../src/policy/index.js'
import {
  createBindingRule,
  createLoginToken,
  deleteAuthMethod,
  deleteBindingRule,
  liveToken,
  logout,
  readAuthMethod,
  setAuthMethod,
  updateBindingRule,
} from '../../../src/acl/store/index.js'
import type { Catalog } from '../../../src/catalog/index.js'
import { hours, minutes, seconds } from '../../../src/lib/time/duration.js'
import { MusterError } from '../../../src/lib/errors.js'
import { testCertificate } from '../../support/certificate.js'
import fc from '../../support/fast-check.js'
import { openCatalog } from '../../catalog/samples.js'
import { addRole, addToken, ids, jwtConfig, methodRequest, now, assertRejected, ruleRequest, run } from './requests.js'

const absent = '11111111-2222-3333-4444-555555555555'
const set = (given: Parameters<typeof methodRequest>[0] = {}) => setAuthMethod(methodRequest(given), randomUUID())
const anySelector = (): void => undefined

/** Logs in with an auth method and returns the accessor ID. */
const login = (catalog: Catalog, method = 'm', given: { roles?: readonly string[]; service?: string } = {}) =>
  catalog.execute(
    createLoginToken(
      {
        method,
        description: 'token created via login',
        roles: given.roles ?? [],
        serviceIdentities: given.service === undefined ? [] : [{ service: given.service, datacenters: [] }],
        nodeIdentities: [],
        policies: [],
        templatedPolicies: [],
      },
      ids(),
      now,
    ),
  )

void t.test('an ACL auth method can be created and updated, and invalid definitions are rejected', async t => {
  const { catalog } = await openCatalog(t)
  await run(catalog, set({ displayName: 'M', maxTokenTtl: minutes(90), tokenLocality: 'global' }))
  const { instance } = catalog.authMethods.get('M') ?? {}
  await run(catalog, set({ type: '', description: 'x', config: { ...jwtConfig, BoundIssuer: 'i' } }))
  t.matchStrict(catalog.authMethods.get('m'), {
    type: 'jwt',
    displayName: '',
    description: 'x',
    config: { BoundIssuer: 'i' },
    instance,
  })
  const cases: readonly (readonly [Parameters<typeof methodRequest>[0], string])[] = [
    [{ name: '' }, 'Invalid Auth Method: no Name is set'],
    [{ name: 'bad name' }, "Invalid Auth Method: invalid Name. Only alphanumeric characters, '-' and '_' are allowed"],
    [{ type: 'kubernetes' }, 'the Type field of an Auth Method is immutable'],
    [{ name: 'n', type: 'ldap' }, 'Invalid Auth Method: Type should be one of: [jwt kubernetes]'],
    [{ name: 'n', type: '' }, 'Invalid Auth Method: Type should be one of: [jwt kubernetes]'],
    [{ name: 'n', maxTokenTtl: seconds(30) }, 'MaxTokenTTL 30s cannot be less than 1m0s'],
    [
      { config: { ...jwtConfig, Nope: 1 } },
      "Invalid Auth Method: error decoding config: 1 error(s) decoding:\n\n* '' has invalid keys: Nope",
    ],
    [{ name: 'n', tokenLocality: 'galaxy' }, "Invalid Auth Method: TokenLocality should be one of 'local' or 'global'"],
  ]
  for (const [given, text] of cases) await assertRejected(catalog, set(given), text)
  t.match(readAuthMethod(catalog, methodRequest({ type: '' })), { type: 'jwt' }, 'an omitted type is the stored type')
  t.equal(await run(catalog, deleteAuthMethod('none')), false)
})

void t.test('binding rules are validated, updated, and deleted with their auth method', async t => {
  const { catalog } = await openCatalog(t)
  await run(catalog, set({ config: { ...jwtConfig, ClaimMappings: { user: 'user' } } }))
  const { cert } = await testCertificate('localhost')
  const jwt = `${Buffer.from('{}').toString('base64url')}.e30.c2ln`
  const config = { Host: 'https://k', CACert: cert, ServiceAccountJWT: jwt }
  await run(catalog, set({ name: 'k', type: 'kubernetes', config }))
  const create = (given: Parameters<typeof ruleRequest>[0]) => createBindingRule(ruleRequest(given), anySelector)
  const cases: readonly (readonly [Parameters<typeof ruleRequest>[0], string])[] = [
    [{ authMethod: '' }, 'Invalid Binding Rule: no AuthMethod is set'],
    [{ authMethod: 'none' }, 'cannot find auth method with name "none"'],
    [{ bindType: '' }, 'Invalid Binding Rule: no BindType is set'],
    [{ bindName: '' }, 'Invalid Binding Rule: no BindName is set'],
    [{ bindType: 'key' }, 'Invalid Binding Rule: unknown BindType "key"'],
    [{ bindName: 'No' }, 'Invalid Binding Rule: invalid BindName'],
    [
      { bindName: 'a-${value.nope}' },
      'Invalid Binding Rule: invalid BindName: 1:5: unknown variable accessed: value.nope',
    ],
    [{ bindName: '${list.m}' }, 'Invalid Binding Rule: invalid BindName: 1:3: unknown variable accessed: list.m'],
    [
      { bindName: 'a-${value.user' },
      'Invalid Binding Rule: invalid BindName: 1:3: expected "}" but found end of string',
    ],
    [{ bindType: 'role', bindName: 'Fine-${value.user}!' }, 'Invalid Binding Rule: invalid BindName'],
  ]
  for (const [given, text] of cases) await assertRejected(catalog, create(given), text)
  const id = await run(catalog, create({ bindType: 'role', bindName: 'Team_${value.user}', selector: 'x' }))
  await run(catalog, create({ authMethod: 'k', bindName: '${serviceaccount.name}' }))
  const update = (given: Parameters<typeof ruleRequest>[0]) =>
    updateBindingRule(ruleRequest({ id, ...given }), anySelector)
  await assertRejected(catalog, update({ authMethod: 'k' }), 'the AuthMethod field of an Binding Rule is immutable')
  await assertRejected(catalog, update({ id: absent }), `cannot find binding rule ${absent}`)
  await assertRejected(catalog, update({ id: 'x' }), 'Binding Rule ID invalid UUID')
  await assertRejected(
    catalog,
    createBindingRule(ruleRequest({ selector: 'x' }), () => {
      throw new MusterError('ACL_INVALID', 'no selector')
    }),
    'no selector',
  )
  await run(catalog, update({ authMethod: '', bindName: 'svc' }))
  t.matchStrict(catalog.bindingRules.get(id), { authMethod: 'm', bindType: 'service', bindName: 'svc', selector: '' })
  await run(catalog, deleteAuthMethod('m'))
  t.equal(catalog.bindingRules.get(id), undefined, 'rules are deleted with their auth method')
  t.equal(catalog.bindingRules.all().length, 1)
  t.equal(await run(catalog, deleteBindingRule(id)), false)
})

void t.test("a binding rule's BindName is interpolated with lowercased values, and then validated", async t => {
  const pattern = { bindType: 'service', bindName: 'a-${value.x}-${ value.y }' } as const
  t.strictSame(
    bindName(
      pattern,
      new Map([
        ['value.x', 'TEAM'],
        ['value.y', '1'],
      ]),
    ),
    { ok: true, name: 'a-team-1', isValid: true },
  )
  t.strictSame(
    bindName(
      pattern,
      new Map([
        ['value.x', '$'],
        ['value.y', '1'],
      ]),
    ),
    { ok: true, name: 'a-$-1', isValid: false },
  )
  fc.assert(
    fc.property(fc.string(), fc.string(), (text, value) => {
      const bound = bindName({ bindType: 'role', bindName: `x${text}` }, new Map([['v', value]]))
      if (bound.ok && bound.isValid) t.match(bound.name, /^[A-Za-z0-9_-]+$/)
    }),
  )
})

void t.test('a login token gets the roles of the binding rules, and only login tokens can log out', async t => {
  const { catalog } = await openCatalog(t)
  await run(catalog, set({ maxTokenTtl: hours(1) }))
  const role = await addRole(catalog, 'ops')
  const { result } = await login(catalog, 'm', { roles: ['none', 'ops', 'OPS'], service: 'web' })
  const token = liveToken(catalog, result, now)
  t.match(token, { local: true, roles: [role], expirationTime: now + 3_600_000, login: { method: 'm' } })
  await t.rejects(login(catalog, 'none'), { message: 'ACL not found: auth method "none" not found', status: 403 })
  await t.rejects(login(catalog, 'm', { roles: ['none'] }), { message: 'Permission denied', status: 403 })
  const { secret } = await addToken(catalog)
  await assertRejected(catalog, logout(secret, now), 'Permission denied', 403)
  await assertRejected(catalog, logout(absent, now), 'ACL not found', 403)
  await run(catalog, logout(token.secret, now))
  t.equal(catalog.tokens.get(result), undefined)
})

void t.test('login tokens become invalid as soon as their auth method is deleted', async t => {
  const { catalog } = await openCatalog(t)
  await run(catalog, set())
  for (let i = 0; i < 35; i++) await login(catalog, 'm', { service: 'web' })
  await run(catalog, deleteAuthMethod('m'))
  const [left] = catalog.tokens.all()
  t.equal(catalog.tokens.all().length, 5)
  t.throws(() => liveToken(catalog, left?.accessor ?? '', now), { message: 'ACL not found' })
  await run(catalog, set())
  t.throws(() => liveToken(catalog, left?.accessor ?? '', now), { message: 'ACL not found' }, 'method recreated')
})
