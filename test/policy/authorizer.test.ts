import assert from 'node:assert/strict'
import t from 'tap'
import { Authorizer } from '../../src/policy/authorizer.js'
import type { DefaultPolicy } from '../../src/policy/authorizer.js'
import { CompiledPolicy } from '../../src/policy/compiled-policy.js'
import type { PolicyRules } from '../../src/policy/merge.js'
import { evaluatePermissionQuery } from '../../src/policy/permission-query.js'
import { recoveryAuthorizer } from '../../src/policy/recovery.js'
import { readRules } from '../../src/policy/rules/read-rules.js'
import type { Level, NamedRule, Rule, WholeRule } from '../../src/policy/rules/types.js'
import { nodeRules, serviceRules } from '../../src/policy/identities/identities.js'
import type { Access, NamedResource, Resource } from '../../src/model/acl/access.js'
import fc from '../support/fast-check.js'
import { propertyRuns } from '../support/property-runs.js'

const authorizer = (texts: readonly string[], otherwise: DefaultPolicy = 'deny'): Authorizer =>
  new Authorizer(
    texts.map((text, i) => ({ policy: `p${i}`, rules: readRules(text) })),
    otherwise,
  )

/** Maps queries such as `key app/x read` to whether they are allowed. */
type Expectations = Readonly<Record<string, boolean>>

function check(permissions: Authorizer, queries: Expectations): void {
  for (const [query, allowed] of Object.entries(queries)) {
    const [resource, access, ...name] = query.split(' ')
    const given = [resource as Resource, access as Access, name.join(' ')] as const
    assert.equal(permissions.allows(...given), allowed, query)
    assert.equal(permissions.explain(...given).allowed, allowed, query)
  }
}

t.test('an exact ACL rule takes precedence over prefix rules, and otherwise the longest prefix applies', async () => {
  const permissions = authorizer([
    `key_prefix "" { policy = "read" } key_prefix "app/" { policy = "write" } key_prefix "app/db/" { policy = "deny" }
     key "app/db/url" { policy = "read" } key "app/locked" { policy = "deny" }
     service_prefix "" { policy = "read" } service_prefix "web-" { policy = "write" } service "web-admin" { policy = "deny" }
     node_prefix "db" { policy = "write" } node "db1" { policy = "read" }
     query_prefix "" { policy = "read" } query "geo" { policy = "write" }
     agent_prefix "n" { policy = "read" } agent "n1" { policy = "write" }`,
  ])
  check(permissions, {
    'key read x': true,
    'key write x': false,
    'key write app/x': true,
    'key write app': false,
    'key read app/db/x': false,
    'key read app/db/url': true,
    'key write app/db/url': false,
    'key read app/db/url2': false,
    'key read app/locked': false,
    'key write app/locked2': true,
    'key list app/x': true,
    'service write web': false,
    'service write web-1': true,
    'service read web-admin': false,
    'service write web-admin2': true,
    'service write Web-1': false,
    'node write db1': false,
    'node read db1': true,
    'node write db10': true,
    'node read web': false,
    'query write geo': true,
    'query write geo2': false,
    'query read': true,
    'agent write n1': true,
    'agent write n2': false,
    'agent read x': false,
    'operator read': false,
    'keyring read': false,
    'acl read': false,
    'intention read web-1': true,
    'intention write web-1': false,
  })
  assert.equal(permissions.allowsAll('key', 'write', 'app/'), false)
  assert.equal(permissions.allowsAll('key', 'write', 'app/y/'), true)
  assert.equal(permissions.allowsSome('service', 'write'), true)
  assert.equal(permissions.allowsSome('event', 'read'), false)
})

t.test('if ACL policies have rules for the same name, deny beats write beats read, in any policy order', async () => {
  const one = `key "a" { policy = "read" } key_prefix "b" { policy = "write" } key "c" { policy = "write" }
    service "web" { policy = "read" } operator = "read" keyring = "write" acl = "read" node_prefix "" { policy = "write" }`
  const two = `key "a" { policy = "write" } key_prefix "b" { policy = "deny" } key "c" { policy = "list" }
    service "web" { policy = "deny" } operator = "write" keyring = "deny" node "n1" { policy = "deny" }`
  const expectations = {
    'key write a': true,
    'key read b': false,
    'key write c': true,
    'service read web': false,
    'operator write': true,
    'mesh write': true,
    'keyring read': false,
    'acl read': true,
    'acl write': false,
    'node read n1': false,
    'node write n2': true,
  }
  check(authorizer([one, two]), expectations)
  check(authorizer([two, one]), expectations)
  assert.equal(authorizer([one, two]).fingerprint, authorizer([two, one]).fingerprint)
  assert.notEqual(authorizer([one, two]).fingerprint, authorizer([one]).fingerprint)
  assert.notEqual(authorizer([one]).fingerprint, authorizer([one], 'allow').fingerprint)
})

t.test('the default ACL policy applies where no rule matches, but never grants acl:read or acl:write', async () => {
  const permissions = authorizer(['key_prefix "secret/" { policy = "deny" } node "ext" { policy = "read" }'], 'allow')
  check(permissions, {
    'key write open': true,
    'key read secret/a': false,
    'node write ext': false,
    'node write ext2': true,
    'operator write': true,
    'keyring write': true,
    'acl read': false,
    'acl write': false,
  })
  assert.equal(permissions.allowsAll('key', 'write'), false)
  assert.equal(permissions.allowsAll('key', 'write', 'open/'), true)
})

t.test('a recursive KV delete requires write access to the prefix and everything under it', async () => {
  const permissions = authorizer([
    `key_prefix "t/" { policy = "write" } key_prefix "t/keep/" { policy = "read" } key "u/x" { policy = "write" }
     key_prefix "v/" { policy = "write" } key "v/pinned" { policy = "read" } key_prefix "z" { policy = "write" }`,
  ])
  const expectations: Expectations = {
    't/': false,
    't/keep/': false,
    't/free/': true,
    'u/x': false,
    'u/': false,
    'v/': false,
    'v/sub/': true,
    'v/pin': false,
    'z': true,
    'y': false,
  }
  for (const [prefix, allowed] of Object.entries(expectations))
    assert.equal(permissions.allowsAll('key', 'write', prefix), allowed, prefix)
})

t.test('explaining an ACL decision names the deciding rule and its policy', async () => {
  const permissions = authorizer(['service "web" { policy = "write" }', 'service "web" { policy = "deny" }'])
  assert.deepEqual(permissions.explain('service', 'read', 'web'), {
    allowed: false,
    policy: 'p1',
    rule: { match: 'exact', resource: 'service', name: 'web', level: 'deny' },
  })
  assert.deepEqual(permissions.explain('service', 'read', 'api'), { allowed: false, byDefault: 'deny' })
})

t.test('intention permissions derive from service rules unless a rule sets intentions', async () => {
  const permissions = authorizer([
    'service "a" { policy = "write" } service "b" { policy = "read" intentions = "write" } service "c" { policy = "deny" }',
    'service "b" { policy = "write" intentions = "read" }',
  ])
  check(permissions, {
    'intention read a': true,
    'intention write a': false,
    'intention write b': true,
    'service write b': true,
    'intention read c': false,
    'intention read *': true,
    'intention write *': false,
  })
})

t.test('an ACL permission query returns allow or deny, or 400 for an unknown resource or access level', async () => {
  const permissions = authorizer([
    'key_prefix "a/" { policy = "write" } key "a/b" { policy = "read" } operator = "read"',
  ])
  const check = (resource: string, access: string, segment = ''): boolean =>
    evaluatePermissionQuery(permissions, { resource, access, segment })
  assert.equal(check('key', 'write-prefix', 'a/'), false)
  assert.equal(check('key', 'write-prefix', 'a/c'), true)
  assert.equal(check('key', 'list', 'a/c'), true)
  assert.equal(check('operator', 'read'), true)
  for (const [resource, access, message] of [
    ['toaster', 'read', 'Bad request: Invalid ACL resource requested: "toaster"'],
    ['toString', 'read', 'Bad request: Invalid ACL resource requested: "toString"'],
    ['service', 'list', 'Bad request: Invalid access level for service resource: list'],
    ['acl', 'write-prefix', 'Bad request: Invalid access level for acl resource: write-prefix'],
  ] as const)
    assert.throws(() => check(resource, access), { message, status: 400 })
})

t.test('the agent recovery token can only write its own agent and read nodes', async () => {
  const permissions = recoveryAuthorizer('n"1')
  check(permissions, {
    'agent write n"1': true,
    'agent read n2': false,
    'node read n2': true,
    'node write n"1': false,
    'key read a': false,
  })
})

t.test("the hash of an ACL token's read permissions does not depend on its write permissions", async () => {
  const [web, api, node] = [serviceRules('web'), serviceRules('api'), nodeRules('n1')].map(text => authorizer([text]))
  assert.equal(web?.view('service', 'node'), api?.view('service', 'node'))
  assert.equal(web?.view('service'), node?.view('service'))
  assert.notEqual(web?.view('service', 'node'), node?.view('service', 'node'))
  assert.notEqual(web?.view('service'), web?.view('node'))
  assert.notEqual(authorizer([]).view('key'), authorizer([], 'allow').view('key'))
  assert.equal(authorizer(['key_prefix "" { policy = "read" }']).view('node'), authorizer([]).view('node'))
})

// A naive reference implementation of the same decisions.

const resources = ['agent', 'event', 'key', 'node', 'query', 'service', 'session'] as const
const order = ['read', 'list', 'write'] as const

/** Holds all rules and scans them linearly for each query. */
class Naive {
  readonly #rules: readonly Rule[]
  readonly #otherwise: DefaultPolicy

  constructor(policies: readonly PolicyRules[], otherwise: DefaultPolicy) {
    this.#rules = policies.flatMap(({ rules }) => rules)
    this.#otherwise = otherwise
  }

  allows(resource: Resource, access: Access, name: string): boolean {
    const found =
      resource === 'acl' || resource === 'keyring' || resource === 'operator' || resource === 'mesh'
        ? this.#wholeLevel(resource)
        : resource === 'intention'
          ? this.#intention(name)
          : this.#strongest(this.#deciding(resource, name).map(({ level }) => level))
    if (found === undefined) return this.#otherwise === 'allow' && resource !== 'acl'
    return found !== 'deny' && order.indexOf(found) >= order.indexOf(access)
  }

  #wholeLevel(resource: WholeRule['resource']): Level | undefined {
    const level = this.#strongest(
      this.#rules.filter(rule => rule.match === 'whole' && rule.resource === resource).map(rule => rule.level),
    )
    return level === undefined && resource === 'mesh' ? this.#wholeLevel('operator') : level
  }

  #intention(name: string): Level | undefined {
    const rules = this.#deciding('service', name)
    const explicit = this.#strongest(rules.flatMap(({ intentions }) => intentions ?? []))
    const level = this.#strongest(rules.map(rule => rule.level))
    return explicit ?? (level === undefined || level === 'deny' ? level : 'read')
  }

  /** The rules for exactly this name, or else those for its longest prefix. */
  #deciding(resource: NamedResource, name: string): readonly NamedRule[] {
    const about = this.#rules.flatMap(rule => (rule.match !== 'whole' && rule.resource === resource ? [rule] : []))
    const exact = about.filter(rule => rule.match === 'exact' && rule.name === name)
    if (exact.length > 0) return exact
    const prefixes = about.filter(rule => rule.match === 'prefix' && name.startsWith(rule.name))
    const longest = Math.max(...prefixes.map(rule => rule.name.length))
    return prefixes.filter(rule => rule.name.length === longest)
  }

  #strongest(levels: readonly Level[]): Level | undefined {
    return (['deny', 'write', 'list', 'read'] as const).find(level => levels.includes(level))
  }
}

const name = fc.oneof(fc.stringMatching(/^[ab/]{0,4}$/), fc.string({ unit: 'binary', maxLength: 3 }))
const level = fc.constantFrom<Level>('deny', 'read', 'list', 'write')
const plainLevel = fc.constantFrom<Level>('deny', 'read', 'write')
const rule: fc.Arbitrary<Rule> = fc.oneof(
  fc.record({
    match: fc.constant('whole' as const),
    resource: fc.constantFrom('acl', 'keyring', 'mesh', 'operator'),
    level: plainLevel,
  }),
  fc.record({ match: fc.constantFrom('exact', 'prefix'), resource: fc.constant('key' as const), name, level }),
  fc.record({
    match: fc.constantFrom('exact', 'prefix'),
    resource: fc.constantFrom(...resources.filter(resource => resource !== 'key')),
    name,
    level: plainLevel,
  }),
  fc
    .record({
      match: fc.constantFrom('exact' as const, 'prefix' as const),
      name,
      level: plainLevel,
      intentions: plainLevel,
    })
    .map(given => ({ ...given, resource: 'service' as const })),
)

/** The text of a rule, so that the parser is tested too. */
const textOf = (given: Rule): string =>
  given.match === 'whole'
    ? `"${given.resource}": ${JSON.stringify(given.level)}`
    : `${JSON.stringify(given.match === 'exact' ? given.resource : `${given.resource}_prefix`)}: ${JSON.stringify({
        [given.name]: { policy: given.level, ...(given.intentions && { intentions: given.intentions }) },
      })}`

const policies = fc
  .array(fc.array(rule, { maxLength: 8 }), { maxLength: 4 })
  .map(lists => lists.map((rules, i): PolicyRules => ({ policy: `p${i}`, rules })))
const otherwise = fc.constantFrom<DefaultPolicy>('allow', 'deny')
const query = fc.tuple(
  fc.constantFrom<Resource>(...resources, 'acl', 'keyring', 'mesh', 'operator', 'intention'),
  fc.constantFrom<Access>(...order),
  name.filter(text => text !== '*'),
)

t.test('every ACL decision equals that of a plain reference implementation', async () => {
  fc.assert(
    fc.property(policies, otherwise, fc.array(query, { minLength: 1, maxLength: 30 }), (given, fallback, requests) => {
      const permissions = new Authorizer(given, fallback)
      const naive = new Naive(given, fallback)
      for (const one of requests) assert.equal(permissions.allows(...one), naive.allows(...one), JSON.stringify(one))
    }),
    { numRuns: propertyRuns(2000) },
  )
})

/** One policy that has, for each name, the single rule that merging all policies yields. */
function mergedForm(given: readonly PolicyRules[]): { readonly rules: readonly Rule[]; owner(rule: Rule): string } {
  const precedence = ['deny', 'write', 'list', 'read'] as const
  const target = (one: Rule): string => JSON.stringify([one.resource, one.match, one.match === 'whole' ? '' : one.name])
  const all = given.flatMap(({ policy, rules }) => rules.map(one => ({ policy, one })))
  const winners = new Map<string, { readonly policy: string; readonly one: Rule }>()
  for (const key of new Set(all.map(({ one }) => target(one)))) {
    const rivals = all.filter(({ one }) => target(one) === key)
    const [best] = rivals.toSorted((a, b) => precedence.indexOf(a.one.level) - precedence.indexOf(b.one.level))
    const intentions = precedence.find(word => rivals.some(({ one }) => 'intentions' in one && one.intentions === word))
    if (best) winners.set(key, { policy: best.policy, one: { ...best.one, ...(intentions && { intentions }) } })
  }
  return { rules: [...winners.values()].map(({ one }) => one), owner: one => winners.get(target(one))?.policy ?? '' }
}

t.test('an authorizer over separate policies decides and explains as if they were merged into one', async () => {
  const many = fc.array(fc.array(rule, { maxLength: 8 }), { maxLength: 40, size: 'max' })
  const queries = fc.array(query, { minLength: 1, maxLength: 30, size: 'max' })
  fc.assert(
    fc.property(many, otherwise, queries, (lists, fallback, requests) => {
      const given = lists.map((rules, i): PolicyRules => ({ policy: `p${i}`, rules }))
      const form = mergedForm(given)
      const merged = new Authorizer([{ policy: 'merged', rules: form.rules }], fallback)
      const compiled = given.map(policy => new CompiledPolicy(policy))
      // A second token has the same policies but one, and must not affect the first.
      new Authorizer(compiled.slice(1), fallback).view(...resources)
      const shared = new Authorizer(compiled, fallback)
      assert.equal(shared.view(...resources), merged.view(...resources))
      for (const [resource, access, text] of requests) {
        const actual = shared.explain(resource, access, text)
        const expected = merged.explain(resource, access, text)
        assert.equal(actual.allowed, expected.allowed)
        assert.deepEqual(
          'rule' in actual && [actual.policy, actual.rule.level],
          'rule' in expected && [form.owner(expected.rule), expected.rule.level],
        )
        for (const about of ['key', 'service', 'intention'] as const) {
          assert.equal(shared.allowsSome(about, access), merged.allowsSome(about, access))
          assert.equal(shared.allowsAll(about, access, text), merged.allowsAll(about, access, text))
        }
      }
    }),
    { numRuns: propertyRuns(400) },
  )
})

t.test("the cached hash of a token's read permissions equals the hash computed from its merged rules", async () => {
  const text = fc.stringMatching(/^[ab]{0,2}$/)
  const one = fc.record({ match: fc.constantFrom('exact', 'prefix'), resource: fc.constant('key'), name: text, level })
  const identities = fc.array(fc.array(one, { maxLength: 3 }), { maxLength: 3 })
  const base = fc.array(one, { maxLength: 10 })
  fc.assert(
    fc.property(base, fc.array(identities), otherwise, (rules, tokens, fallback) => {
      const common = new CompiledPolicy({ policy: 'common', rules })
      for (const own of tokens) {
        const shared = new Authorizer([common, ...own.map(list => ({ policy: 'own', rules: list }))], fallback)
        // Padded with rules that change nothing, so that its table is not looked up in the cache by content.
        const padding = ['1', '2', '3', '4', '5'].map((suffix): Rule => {
          const name = `z${suffix}`
          return { match: 'exact', resource: 'key', name, level: shared.allows('key', 'read', name) ? 'read' : 'deny' }
        })
        const merged = new Authorizer([{ policy: 'merged', rules: [...rules, ...own.flat(), ...padding] }], fallback)
        assert.equal(shared.view('key'), merged.view('key'))
      }
    }),
    { numRuns: propertyRuns(600) },
  )
})

t.test("the hash of a token's read permissions is pinned, since agents compare it across versions", async () => {
  const permissions = authorizer([
    serviceRules('web'),
    'service "db" { policy = "deny" } node_prefix "x" { policy = "deny" }',
  ])
  assert.equal(permissions.view('node', 'service'), 'w8gcMWQOjtxpVvg6QhNeFKhiSx-hS50EEJ-d0RSn_MA')
})

t.test('access that ACLs allow for a whole prefix is allowed for every name with that prefix', async () => {
  const resource = fc.constantFrom<NamedResource>('key', 'service')
  fc.assert(
    fc.property(policies, otherwise, resource, name, fc.array(name), (given, fallback, about, prefix, rest) => {
      const permissions = new Authorizer(given, fallback)
      const naive = new Naive(given, fallback)
      const names = given.flatMap(({ rules }) => rules.flatMap(one => (one.match === 'whole' ? [] : [one.name])))
      const below = [...rest.map(more => prefix + more), ...names.filter(one => one.startsWith(prefix))]
      if (permissions.allowsAll(about, 'write', prefix))
        for (const one of below) assert.ok(naive.allows(about, 'write', one), JSON.stringify(one))
      if (below.some(one => naive.allows(about, 'write', one))) assert.ok(permissions.allowsSome(about, 'write'))
    }),
    { numRuns: propertyRuns(2000) },
  )
})

t.test('two tokens have the same read-permission hash if and only if they can read the same names', async () => {
  const resource = fc.constantFrom<NamedResource>('key', 'service')
  let equal = 0
  fc.assert(
    fc.property(policies, policies, otherwise, resource, fc.array(name), (one, two, fallback, about, more) => {
      const a = new Authorizer(one, fallback)
      const b = new Authorizer(two, fallback)
      const named = [...one, ...two]
        .flatMap(({ rules }) => rules)
        .flatMap(given => (given.match === 'whole' ? [] : [given.name]))
      // No rule matches a name with this suffix exactly, so the prefix rule decides.
      const names = [...more, ...named, ...named.map(text => `${text}zz`), 'zz']
      const differ = names.some(text => a.allows(about, 'read', text) !== b.allows(about, 'read', text))
      assert.equal(a.view(about) === b.view(about), !differ)
      if (!differ) equal++
    }),
    { numRuns: propertyRuns(2000) },
  )
  assert.ok(equal > 100, 'too few pairs are equal for a meaningful test')
})

t.test('ACL rules have the same fingerprint after a round trip through JSON', async () => {
  fc.assert(
    fc.property(fc.uniqueArray(rule, { maxLength: 6, selector: one => textOf(one).split(':')[0] }), rules => {
      fc.pre(!rules.some(one => one.match !== 'whole' && /\$\{|__proto__/.test(one.name)))
      const read = readRules(`{${rules.map(textOf).join(',')}}`)
      const [a, b] = [rules, read].map(list => new Authorizer([{ policy: 'p', rules: list }], 'deny').fingerprint)
      assert.equal(a, b)
    }),
  )
})
