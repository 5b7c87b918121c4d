import t from 'tap'
import { decodeBindingRule } from '../../../src/catalog/acl/acl-codec.js'
import { policyWrites } from '../../../src/acl/store/commands/policy.js'
import { initializeAcls } from '../../../src/acl/store/index.js'
import { drafted } from '../../../src/catalog/commands/draft.js'
import { readOnlyPolicyId } from '../../../src/catalog/index.js'
import { revision } from '../../../src/store/store.js'
import { signed, signingKey } from '../../acl/auth/signing.js'
import { serveAcl } from './served.js'

const readOnly = 'builtin/global-read-only'

void t.test('the built-in read-only policy reads everything, writes nothing and cannot be changed', async t => {
  const { ok, call } = await serveAcl(t)
  const { SecretID } = await ok('PUT', '/v1/acl/token', { Policies: [{ Name: readOnly }] })
  for (const [Access, Allow] of [
    ['read', true],
    ['write', false],
  ] as const) {
    const checks = 'acl agent event intention key keyring mesh node operator peering query service session'
      .split(' ')
      .map(Resource => ({ Resource, Segment: 'x', Access }))
    t.strictSame(
      await ok('POST', '/v1/internal/acl/authorize', checks, SecretID),
      checks.map(one => ({ ...one, Allow })),
    )
  }
  const policy = await ok('GET', `/v1/acl/policy/name/${readOnly}`)
  const path = `/v1/acl/policy/${readOnlyPolicyId}`
  t.equal(policy.ID, '00000000-0000-0000-0000-000000000002')
  await ok('PUT', path, { ...policy, Description: 'for auditors' })
  t.match(await call('PUT', path, { ...policy, Rules: 'acl = "write"' }), { status: 500, body: 'is not permitted' })
  t.match(await call('DELETE', path), { status: 500, body: 'not permitted on the builtin' })
  t.notMatch((await call('GET', '/v1/acl/policies')).body, readOnly)
  t.match((await (await serveAcl(t, { consulVersion: '1.21' })).call('GET', '/v1/acl/policies')).body, readOnly)
})

void t.test('the built-in read-only policy is added to a catalog or restored snapshot that lacks it', async t => {
  const { catalog, call } = await serveAcl(t)
  const found = () => catalog.policies.named(readOnly)
  await catalog.execute(
    drafted(draft => {
      policyWrites.remove(draft, found() ?? { id: '', name: '', modified: catalog.revision })
    }),
  )
  t.equal(found(), undefined)
  const { bytes } = await call('GET', '/v1/snapshot')
  await catalog.execute(initializeAcls({ now: Date.now() }))
  t.ok(found(), 'after a new leader initializes ACLs')
  t.match(await call('PUT', '/v1/snapshot', bytes), { status: 200 })
  t.ok(found(), 'after a restore')
})

void t.test('an ACL policy name may contain one slash, but may not start with "builtin/"', async t => {
  const { ok, call } = await serveAcl(t)
  const { ID } = await ok('PUT', '/v1/acl/policy', { Name: 'team/web' })
  for (const name of ['team/web', 'team%2Fweb']) t.match(await ok('GET', `/v1/acl/policy/name/${name}`), { ID })
  for (const Name of ['a/b/c', '/a', 'builtin/mine', 'Builtin/mine']) {
    t.match(await call('PUT', '/v1/acl/policy', { Name }), { status: 500, body: 'invalid Name' }, Name)
    t.match(await call('PUT', `/v1/acl/policy/${ID}`, { Name }), { status: 500, body: 'invalid Name' }, Name)
  }
  t.match(await call('PUT', '/v1/acl/role', { Name: 'a/b' }), { status: 500, body: 'invalid Name' })
})

void t.test('binding rules grant policies and templated policies to the token that a login creates', async t => {
  const { ok, call } = await serveAcl(t, { consulVersion: '1.21' })
  const key = signingKey('ES256')
  const Config = { JWTValidationPubKeys: [key.pem], ClaimMappings: { app: 'app' } }
  await ok('PUT', '/v1/acl/auth-method', { Name: 'ci', Type: 'jwt', MaxTokenTTL: '8760h', Config })
  await ok('PUT', '/v1/acl/policy', { Name: 'team/web', Rules: 'key "a" { policy = "write" }' })
  const bind = (rule: object) => call('PUT', '/v1/acl/binding-rule', { AuthMethod: 'ci', ...rule })
  const login = async (app: string) =>
    call(
      'POST',
      '/v1/acl/login',
      { AuthMethod: 'ci', BearerToken: await signed({ exp: Date.now() / 1000 + 60, app }, key) },
      '',
    )
  await bind({ BindType: 'policy', BindName: 'team/${value.app}' })
  t.match(await login('db'), { status: 403 }, 'a policy that does not exist grants nothing')
  const templated = { BindType: 'templated-policy', BindName: 'builtin/service', BindVars: { name: '${value.app}' } }
  t.match((await bind(templated)).json(), templated)
  await bind({ BindType: 'templated-policy', BindName: 'builtin/dns' })
  const token = (await login('Web')).json() as Readonly<Record<string, string>>
  t.match(token, {
    Policies: [{ Name: 'team/web' }],
    TemplatedPolicies: [
      { TemplateName: 'builtin/dns' },
      { TemplateName: 'builtin/service', TemplateVariables: { name: 'web' } },
    ],
  })
  await ok('PUT', '/v1/kv/a', '', token.SecretID)
  t.match(await login('a" { policy'), { status: 500 }, 'a claim cannot add rules to a template')
  for (const [rule, body] of [
    [{ ...templated, BindType: 'service', BindName: 'web' }, 'BindVars cannot be set'],
    [{ ...templated, BindVars: null }, 'takes a name'],
    [{ ...templated, BindName: 'builtin/nope' }, 'no such ACL templated policy'],
    [{ ...templated, BindVars: { Name: '${value.nope}' } }, 'unknown variable'],
  ] as const)
    t.match(await bind(rule), { status: 500, body })
})

void t.test('a "policy" binding rule that 0.8.0 has stored as a "role" rule still binds the policy', async t => {
  const binding = { bindType: 'policy', bindName: 'web' }
  const stored = { id: 'the-id', authMethod: 'ci', selector: '', bindType: 'role', bindName: 'the-id', binding }
  const entry = { key: '', value: Buffer.from(JSON.stringify(stored)), created: revision(1), modified: revision(1) }
  t.hasStrict(decodeBindingRule(entry), binding)
})
