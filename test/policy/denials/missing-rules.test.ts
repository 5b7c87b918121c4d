import t from 'tap'
import { Authorizer, missingRules, readRules, type MissingPermission } from '../../../src/policy/index.js'
import fc from '../../support/fast-check.js'

const permission = (
  resource: MissingPermission['resource'],
  access: MissingPermission['access'],
  name?: string,
  isPrefix = false,
): MissingPermission => ({ resource, access, name, isPrefix })

const own = (text: string) => (text === '' ? [] : [{ policy: 'own', rules: readRules(text) }])

const examples: readonly {
  readonly name: string
  readonly has?: string
  readonly missing: readonly MissingPermission[]
  readonly rules: readonly string[]
}[] = [
  {
    name: 'suggested ACL rules for the same resource name are merged',
    missing: [
      permission('service', 'read', 'web'),
      permission('service', 'write', 'web'),
      permission('operator', 'read'),
    ],
    rules: ['service "web" { policy = "write" }', 'operator = "read"'],
  },
  {
    name: 'a suggested ACL rule is omitted if a suggested prefix rule covers it',
    missing: [
      permission('key', 'read', 'app/a'),
      permission('key', 'write', 'app/', true),
      permission('key', 'list', 'app/b/'),
      permission('key', 'read', 'other'),
    ],
    rules: ['key_prefix "app/" { policy = "write" }', 'key "other" { policy = "read" }'],
  },
  {
    name: 'no ACL rule is suggested for a permission that the token already has',
    has: 'key_prefix "" { policy = "read" }',
    missing: [permission('key', 'read', 'a'), permission('key', 'write', 'a')],
    rules: ['key "a" { policy = "write" }'],
  },
  {
    name: 'suggested ACL rules for a prefix also upgrade weaker existing rules under that prefix',
    has: 'key "app/x" { policy = "read" }',
    missing: [permission('key', 'write', 'app/', true)],
    rules: ['key_prefix "app/" { policy = "write" }', 'key "app/x" { policy = "write" }'],
  },
  {
    name: 'the ACL rule suggested for a missing permission with an empty name covers no other name',
    missing: [permission('session', 'write', '')],
    rules: ['session "" { policy = "write" }'],
  },
]

for (const { name, has = '', missing, rules } of examples)
  t.test(name, async t => {
    t.strictSame(missingRules(missing, own(has), 'deny').rules, rules)
  })

t.test('a permission that an ACL deny rule blocks is reported with that rule and its policy', async t => {
  const { rules, denied } = missingRules(
    [permission('key', 'read', 'a'), permission('key', 'read', 'b')],
    own('key "a" { policy = "deny" }'),
    'deny',
  )
  t.strictSame(rules, ['key "b" { policy = "read" }'])
  t.match(denied, [{ permission: { name: 'a' }, policy: 'own', rule: 'key "a" { policy = "deny" }' }])
})

t.test('a permission on a prefix is reported with the ACL deny rule for a name below it', async t => {
  const has = own('service "a/" { policy = "deny" }\nservice "" { policy = "read" }')
  const missing = [permission('service', 'write', '', true), permission('service', 'write', '')]
  const { rules, denied } = missingRules(missing, has, 'allow')
  t.strictSame(rules, ['service "" { policy = "write" }'])
  t.strictSame(denied, [{ permission: missing[0], policy: 'own', rule: 'service "a/" { policy = "deny" }' }])
})

const name = fc.constantFrom('', 'a', 'a/', 'a/b', 'a/b/', 'a/b/c', 'b')
const named = fc.constantFrom('key', 'service', 'node', 'session')
const ownRule = fc
  .tuple(named, fc.boolean(), name, fc.constantFrom('deny', 'read', 'write'))
  .map(([word, isPrefix, of, policy]) => `${word}${isPrefix ? '_prefix' : ''} "${of}" { policy = "${policy}" }`)
const anyPermission = fc.oneof(
  fc
    .tuple(named, fc.constantFrom('read', 'write'), name, fc.boolean())
    .map(([resource, access, of, isPrefix]) => permission(resource, access, of, isPrefix)),
  fc.constantFrom('acl', 'operator', 'keyring').map(resource => permission(resource, 'write')),
)

/** Whether a permission is granted, checked the same way as by the code that denies requests. */
const may = (authorizer: Authorizer, { resource, access, name: of, isPrefix }: MissingPermission): boolean =>
  isPrefix && (resource === 'key' || resource === 'service' || resource === 'node' || resource === 'session')
    ? authorizer.allowsAll(resource, access, of)
    : authorizer.allows(resource, access, of)

t.test('suggested ACL rules are minimal, and grant each missing permission not blocked by a deny rule', async () => {
  const defaults = fc.constantFrom('allow', 'deny')
  fc.assert(
    fc.property(
      fc.array(ownRule, { maxLength: 5 }),
      fc.array(anyPermission, { minLength: 1, maxLength: 8 }),
      defaults,
      (texts, permissions, defaultPolicy) => {
        const policies = texts.map((text, i) => ({ policy: String(i), rules: readRules(text) }))
        const { missing, rules, denied } = missingRules(permissions, policies, defaultPolicy)
        const granting = (some: readonly string[]): boolean => {
          const given = { policy: 'missing', rules: readRules(some.join('\n')) }
          const authorizer = new Authorizer([...policies, given], defaultPolicy)
          return permissions.every(one => may(authorizer, one) || denied.some(known => known.permission === one))
        }
        const before = new Authorizer(policies, defaultPolicy)
        return (
          granting(rules)
          && rules.every(rule => !granting(rules.filter(other => other !== rule)))
          && permissions.every(one => missing.includes(one) !== may(before, one))
        )
      },
    ),
    { numRuns: 2000 },
  )
})
