import t from 'tap'
import { updateReplicationState } from '../../src/acl/replication/replicate.js'
import { bootstrapAcl, createPolicy, initializeAcls } from '../../src/acl/store/index.js'
import { encodeAclOrigin } from '../../src/catalog/acl/acl-codec.js'
import { countWrittenData, kvPut, register, type CatalogCommand } from '../../src/catalog/index.js'
import { aclOriginKey, declaredKey } from '../../src/catalog/keys.js'
import { openCatalog, uuid } from './samples.js'

const owner = { id: uuid('a'), name: 'own', initialToken: uuid('b') }
const builtIn = initializeAcls({ now: 1 })
const policy = createPolicy({ id: uuid('c'), name: 'web', description: '', rules: '', datacenters: [] })
const origin = { kind: 'policy', id: uuid('c'), name: 'web', location: 'acl.hcl:1', server: owner.id } as const
const declared: CatalogCommand<true> = () => ({
  when: [],
  then: [{ kind: 'put', key: aclOriginKey(declaredKey(origin)), value: encodeAclOrigin(origin) }],
  result: true,
})

const cases: readonly (readonly [string, readonly CatalogCommand<unknown>[], Readonly<Record<string, number>>])[] = [
  ['its own node', [register({ node: 'OWN', address: '192.0.2.1' })], {}],
  ['its own node under an earlier name', [register({ node: 'before', id: owner.id, address: '192.0.2.1' })], {}],
  [
    'the node of the server that it was cloned from',
    [register({ node: 'original', address: '192.0.2.1', service: { name: 'consul' } })],
    {},
  ],
  ['the configured token', [initializeAcls({ now: 1, initial: { accessor: uuid('d'), secret: uuid('b') } })], {}],
  ['a policy from a config file', [builtIn, policy, declared], {}],
  ['a replicated policy', [builtIn, policy, updateReplicationState('dc1', {})], {}],
  ['a key', [kvPut({ key: 'a', value: Buffer.from('1'), flags: 0n })], { keys: 1 }],
  ['an external node', [register({ node: 'db', address: '192.0.2.2' })], { 'other nodes': 1 }],
  ['a policy from the API', [builtIn, policy], { 'ACL objects': 1 }],
  ['a bootstrap token', [builtIn, bootstrapAcl({ accessor: uuid('d'), secret: uuid('e') }, 1)], { 'ACL objects': 1 }],
]

void t.test('counting the data that a single server would lose skips its own node and configured ACLs', async t => {
  for (const [what, commands, expected] of cases) {
    const { catalog } = await openCatalog(t)
    for (const command of commands) await catalog.execute(command)
    t.strictSame(countWrittenData(catalog, owner), expected, what)
  }
})
