import assert from 'node:assert/strict'
import t from 'tap'
import { kvDeleteTree, kvPut } from '../../../src/catalog/index.js'
import fc from '../../support/fast-check.js'
import { addPolicy, addRole, addToken, byName } from '../../acl/store/requests.js'
import { serve } from '../support/serve.js'
import { settingsWith } from '../support/settings.js'
import { Reference, rulesText, type Level, type PlainRule } from './reference.js'

/** Names that are often prefixes of each other, with characters that need escaping or have case variants. */
const name = fc.string({
  unit: fc.constantFrom(...'aaaabbbb//', 'A', '/', '-', ' ', '%', '+', '"', '\\', '*', 'é', 'ß', '😀'),
  maxLength: 4,
})
const level = (...levels: readonly Level[]): fc.Arbitrary<Level> => fc.constantFrom('deny', 'read', 'write', ...levels)
const named = ['agent', 'event', 'node', 'query', 'service', 'session'] as const
const match = fc.constantFrom('exact', 'prefix')
const rule: fc.Arbitrary<PlainRule> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ resource: fc.constant('key'), match, name, policy: level('list') }) },
  { weight: 2, arbitrary: fc.record({ resource: fc.constantFrom(...named), match, name, policy: level() }) },
  fc.record({
    resource: fc.constantFrom('acl', 'keyring', 'operator'),
    match: fc.constant('exact' as const),
    name: fc.constant(undefined),
    policy: level(),
  }),
)
const policy = fc.uniqueArray(rule, {
  maxLength: 8,
  selector: ({ resource, match: how, name: of }) => `${resource} ${how} ${of}`,
})

/** The rules that the service identity `web` grants. */
const identity: readonly PlainRule[] = [
  { resource: 'service', match: 'exact', name: 'web', policy: 'write' },
  { resource: 'service', match: 'exact', name: 'web-sidecar-proxy', policy: 'write' },
  { resource: 'service', match: 'prefix', name: '', policy: 'read' },
  { resource: 'node', match: 'prefix', name: '', policy: 'read' },
]

const holder = fc.record({
  policies: fc.array(policy, { maxLength: 3 }),
  ofRole: fc.array(policy, { maxLength: 1 }),
  isWeb: fc.boolean(),
})
const key = name.filter(text => text !== '')
const wanted = fc.record({
  keys: fc.uniqueArray(key, { maxLength: 6 }),
  testedKeys: fc.array(key, { minLength: 1, maxLength: 4 }),
  prefixes: fc.array(name, { minLength: 1, maxLength: 4 }),
  checks: fc.array(
    fc.tuple(fc.constantFrom('key', ...named), fc.constantFrom('read', 'write'), fc.oneof(name, fc.constant('web'))),
    { maxLength: 8 },
  ),
})

const path = (text: string): string => `/v1/kv/${encodeURIComponent(text)}`
const base64 = (text: string): string => Buffer.from(text).toString('base64')

for (const lists of [false, true])
  void t.test(`decisions for random ACL rules match a reference model (enable_key_list_policy=${lists})`, async t => {
    const { acl } = settingsWith()
    const served = await serve(t, { acl: { ...acl, enableKeyListPolicy: lists } }, { acl: true })
    const { catalog, get } = served
    let made = 0
    const policiesOf = (lists: readonly (readonly PlainRule[])[]): Promise<readonly string[]> =>
      Promise.all(
        lists.map(async rules => {
          const name = `p${made++}`
          await addPolicy(catalog, name, rulesText(rules))
          return name
        }),
      )
    await fc.assert(
      fc.asyncProperty(holder, wanted, async ({ policies, ofRole, isWeb }, { keys, testedKeys, prefixes, checks }) => {
        const role = `r${made++}`
        await addRole(catalog, role, { policies: (await policiesOf(ofRole)).map(byName) })
        const { secret } = await addToken(catalog, {
          policies: (await policiesOf(policies)).map(byName),
          roles: [byName(role)],
          serviceIdentities: isWeb ? [{ service: 'web', datacenters: [] }] : [],
        })
        const reference = new Reference([...policies.flat(), ...ofRole.flat(), ...(isWeb ? identity : [])])
        const may = (access: string, one: string): boolean => reference.allows('key', access, one)
        const call = (target: string, method = 'GET', body?: unknown) =>
          get(target, { method, body, headers: { 'X-Consul-Token': secret } })
        const present = new Set(keys)
        const fill = async (): Promise<void> => {
          await catalog.execute(kvDeleteTree(''))
          for (const one of present) await catalog.execute(kvPut({ key: one, value: Buffer.from('x'), flags: 0n }))
        }
        await fill()

        for (const prefix of prefixes) {
          const seen = [...present].filter(one => one.startsWith(prefix) && may('read', one)).sort()
          const isDenied = lists && !may('list', prefix)
          const whole = await call(`${path(prefix)}?recurse`)
          const shown = whole.status === 200 ? (whole.json() as { Key: string }[]).map(({ Key }) => Key).sort() : []
          assert.equal(whole.status, isDenied ? 403 : seen.length > 0 ? 200 : 404, `recurse ${prefix}`)
          if (!isDenied) assert.deepEqual(shown, seen, `recurse ${prefix}`)
          const names = await call(`${path(prefix)}?keys`)
          if (isDenied) assert.equal(names.status, 403, `keys ${prefix}`)
          else assert.deepEqual(names.status === 200 ? (names.json() as string[]).sort() : [], seen, `keys ${prefix}`)
        }
        for (const one of testedKeys) {
          assert.equal(
            (await call(path(one))).status,
            !may('read', one) ? 403 : present.has(one) ? 200 : 404,
            `get ${one}`,
          )
          assert.equal((await call(path(one), 'PUT', 'y')).status, may('write', one) ? 200 : 403, `put ${one}`)
          if (may('write', one)) present.add(one)
        }
        const operations = [
          ...testedKeys.map(Key => ({ denied: !may('write', Key), KV: { Verb: 'set', Key, Value: base64('z') } })),
          ...testedKeys.map(Key => ({ denied: !may('read', Key), KV: { Verb: 'check-session', Key, Session: '' } })),
          ...prefixes.map(Key => ({ denied: !reference.deletesTree(Key), KV: { Verb: 'delete-tree', Key } })),
        ]
        const transaction = await call(
          '/v1/txn',
          'PUT',
          operations.map(({ KV }) => ({ KV })),
        )
        const { Errors } = transaction.json() as { Errors: { OpIndex: number; What: string }[] | null }
        assert.deepEqual(
          (Errors ?? []).filter(({ What }) => What === 'Permission denied').map(({ OpIndex }) => OpIndex),
          operations.flatMap(({ denied }, at) => (denied ? [at] : [])),
          'transaction',
        )
        await fill()
        for (const prefix of prefixes) {
          const { status } = await call(`${path(prefix)}?recurse`, 'DELETE')
          assert.equal(status, reference.deletesTree(prefix) ? 200 : 403, `delete below ${prefix}`)
        }
        const results = await call(
          '/v1/internal/acl/authorize',
          'POST',
          checks.map(([Resource, Access, Segment]) => ({ Resource, Access, Segment })),
        )
        assert.deepEqual(
          (results.json() as { Allow: boolean }[]).map(({ Allow }) => Allow),
          checks.map(([resource, access, of]) => reference.allows(resource, access, of)),
          JSON.stringify(checks),
        )
      }),
      { numRuns: 60 },
    )
  })
