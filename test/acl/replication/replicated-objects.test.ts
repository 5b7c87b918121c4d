import t from 'tap'
import { replicatedKinds, type Catalog, type ReplicatedKind } from '../../../src/catalog/index.js'
import {
  replicationDiff,
  replicateObjects,
  listReplicated,
  decodeReplicated,
  encodeReplicated,
  type ListedObject,
} from '../../../src/acl/replication/index.js'
import {
  createLoginToken,
  createPolicy,
  createToken,
  deletePolicy,
  deleteToken,
  initializeAcls,
  liveToken,
  setAuthMethod,
  updatePolicy,
} from '../../../src/acl/store/index.js'
import { hasBuiltinAcls, readListed } from '../../../src/acl/replication/replicated-objects.js'
import { updateReplicationState } from '../../../src/acl/replication/replicate.js'
import fc from '../../support/fast-check.js'
import { openCatalog, uuid } from '../../catalog/samples.js'
import {
  addPolicy,
  addRole,
  addToken,
  byName,
  ids,
  methodRequest,
  now,
  policyData,
  run,
  tokenRequest,
} from '../store/requests.js'

const cases: readonly (readonly [string, ListedObject[], ListedObject[], string[], string[]])[] = [
  ['no objects', [], [], [], []],
  [
    'the same objects in another order',
    [
      ['a', '1'],
      ['b', '2'],
    ],
    [
      ['b', '2'],
      ['a', '1'],
    ],
    [],
    [],
  ],
  [
    'an object that only the primary has',
    [['a', '1']],
    [
      ['a', '1'],
      ['b', '2'],
    ],
    ['b'],
    [],
  ],
  ['an object whose content differs', [['a', '1']], [['a', '2']], ['a'], []],
  [
    'an object that the primary has deleted',
    [
      ['a', '1'],
      ['b', '2'],
    ],
    [['a', '1']],
    [],
    ['b'],
  ],
]

void t.test('the ACL replication diff lists the objects to write and to delete', async t => {
  for (const [what, here, there, wanted, surplus] of cases) {
    const difference = replicationDiff(here, there)
    t.strictSame([[...difference.upserts.keys()], difference.deletes], [wanted, surplus], what)
    t.equal(replicationDiff(here, there, difference.upserts).upserts.size, 0, `${what}, after it was replicated`)
  }
  const settled = replicationDiff([['a', '1']], [['a', '2']]).upserts
  t.equal(replicationDiff([['a', '1']], [['a', '3']], settled).upserts.size, 1, 'changed again after replication')
})

/** Replicates one kind of object between datacenters, as the replicator does, and reports conflicts. */
async function copy<Kind extends ReplicatedKind>(kind: Kind, from: Catalog, to: Catalog): Promise<readonly string[]> {
  const { upserts, deletes } = replicationDiff(listReplicated(to, kind, now), listReplicated(from, kind, now))
  if (upserts.size + deletes.length === 0) return []
  await run(to, replicateObjects[kind]({ upserts: [], deletes }))
  const body = JSON.stringify(encodeReplicated(from, kind, [...upserts.keys()], now))
  return run(to, replicateObjects[kind]({ upserts: decodeReplicated(kind, body), deletes: [] }))
}

const names = fc.constantFrom('a', 'b', 'c', 'd')
const number = fc.constantFrom('1', '2', '3', '4')
const change = fc.oneof(
  fc.record({ kind: fc.constant('put' as const), number, name: names, rules: fc.constantFrom('', 'acl = "read"') }),
  fc.record({ kind: fc.constant('delete' as const), number }),
  fc.record({ kind: fc.constant('swap' as const), number, other: number }),
  fc.record({ kind: fc.constant('copy' as const) }),
)

void t.test('after random ACL policy changes, replication converges and then writes nothing', async t => {
  await fc.assert(
    fc.asyncProperty(fc.array(change, { maxLength: 25 }), async changes => {
      const closing: (() => unknown)[] = []
      const test = { teardown: (close: () => unknown) => closing.push(close) }
      const [{ catalog: from }, { catalog: to }] = await Promise.all([openCatalog(test), openCatalog(test)])
      const attempt = (command: Parameters<Catalog['execute']>[0]) => from.execute(command).catch(() => undefined)
      for (const change of [...changes, { kind: 'copy' } as const]) {
        if (change.kind === 'delete') await attempt(deletePolicy(uuid(change.number)))
        else if (change.kind === 'put') {
          const data = policyData({ id: uuid(change.number), name: change.name, rules: change.rules })
          await attempt(from.policies.get(data.id) === undefined ? createPolicy(data) : updatePolicy(data))
        } else if (change.kind === 'swap') {
          const one = from.policies.get(uuid(change.number))
          const other = from.policies.get(uuid(change.other))
          if (one === undefined || other === undefined || one === other) continue
          await attempt(updatePolicy({ ...policyData(one), name: 'between' }))
          await attempt(updatePolicy({ ...policyData(other), name: one.name }))
          await attempt(updatePolicy({ ...policyData(one), name: other.name }))
        } else {
          // An object with a name conflict is replicated in the next round.
          for (let round = 0; round < 2; round++) await copy('policies', from, to)
          const revision = to.revision
          await copy('policies', from, to)
          t.equal(to.revision, revision)
          t.strictSame(to.policies.all().map(withoutRevisions), from.policies.all().map(withoutRevisions))
          for (const { id, name } of from.policies.all()) t.equal(to.policies.named(name)?.id, id)
        }
      }
      for (const close of closing) await close()
    }),
    { numRuns: 60 },
  )
})

const withoutRevisions = ({
  created: _created,
  modified: _modified,
  ...rest
}: ReturnType<Catalog['policies']['all']>[number]) => rest

void t.test('ACL replication copies global tokens and leaves local tokens alone', async t => {
  const [{ catalog: from }, { catalog: to }] = await Promise.all([openCatalog(t), openCatalog(t)])
  await addPolicy(from, 'alpha')
  await addRole(from, 'crew', { policies: [byName('alpha')] })
  const everywhere = await addToken(from, { policies: [byName('alpha')], roles: [byName('crew')] })
  const there = await addToken(from, { local: true })
  const here = await addToken(to, { local: true })
  for (const kind of replicatedKinds) t.strictSame(await copy(kind, from, to), [])
  t.match(to.tokens.withSecret(everywhere.secret), { accessor: everywhere.accessor, createTime: now, local: false })
  t.equal(to.policies.named('alpha')?.id, from.policies.named('alpha')?.id)
  t.equal(to.tokens.withSecret(there.secret), undefined)
  t.not(to.tokens.withSecret(here.secret), undefined)

  await run(from, deleteToken(everywhere.accessor, ''))
  await run(from, createToken(tokenRequest({ secret: here.secret }), ids(), now))
  const late = await copy('tokens', from, to)
  t.strictSame(late, [from.tokens.withSecret(here.secret)?.accessor], 'conflicts with the secret of a local token')
  t.strictSame(
    to.tokens.all().map(({ accessor }) => accessor),
    [here.accessor],
  )
})

void t.test('a replicated login token is valid although its auth method exists only in the primary', async t => {
  const [{ catalog: from }, { catalog: to }] = await Promise.all([openCatalog(t), openCatalog(t)])
  await addRole(from, 'crew')
  await run(from, setAuthMethod(methodRequest({ tokenLocality: 'global' }), 'first'))
  const login = {
    method: 'm',
    description: '',
    roles: ['crew'],
    serviceIdentities: [],
    nodeIdentities: [],
    policies: [],
    templatedPolicies: [],
  }
  const accessor = await run(from, createLoginToken(login, ids(), now))
  t.strictSame(await copy('tokens', from, to), [])
  const token = liveToken(to, accessor, now)
  t.strictSame(token.login, { method: 'm', instance: '' })
  t.equal(replicationDiff(listReplicated(to, 'tokens', now), listReplicated(from, 'tokens', now)).upserts.size, 0)
})

void t.test('concurrent updates of the policy, role and token replication indexes are all stored', async t => {
  const { catalog } = await openCatalog(t)
  await Promise.all(
    replicatedKinds.map((kind, i) => run(catalog, updateReplicationState('dc1', { copiedTo: { [kind]: i + 1 } }))),
  )
  t.strictSame(catalog.aclReplication.get('dc1')?.copiedTo, { policies: 1, roles: 2, tokens: 3 })
})

void t.test('a local or expired token is not handed out, even if another datacenter requests its ID', async t => {
  const { catalog } = await openCatalog(t)
  const tokens = [await addToken(catalog, { local: true }), await addToken(catalog, { expirationTime: now + 60_000 })]
  const accessors = tokens.map(({ accessor }) => accessor)
  t.strictSame(encodeReplicated(catalog, 'tokens', accessors, now + 60_000), [])
  t.strictSame(listReplicated(catalog, 'tokens', now + 60_000), [])
})

void t.test(
  'replication neither overwrites nor deletes a local token that has the accessor ID of a global',
  async t => {
    const [{ catalog: from }, { catalog: to }] = await Promise.all([openCatalog(t), openCatalog(t)])
    const { accessor, secret } = await addToken(to, { local: true })
    await addToken(from, { accessor })
    t.strictSame(await copy('tokens', from, to), [accessor])
    await run(to, replicateObjects.tokens({ upserts: [], deletes: [accessor] }))
    t.match(to.tokens.get(accessor), { secret, local: true })
  },
)

void t.test('a damaged response of the primary is an error, and not a list without objects', async t => {
  const unreadable = { code: 'ACL_COPY_UNREADABLE' }
  for (const body of ['', '{}', '<html>', '[1]', '[["id"]]', '[[1, "hash"]]'])
    t.throws(() => readListed(body), unreadable, body)
  t.throws(() => decodeReplicated('policies', '["{}"]'), unreadable)
})

void t.test('a replicated change of a token is written without deleting the token first', async t => {
  const { catalog } = await openCatalog(t)
  const { accessor } = await addToken(catalog)
  const upserts = [{ ...liveToken(catalog, accessor, now), description: 'changed' }]
  t.strictSame(await run(catalog, replicateObjects.tokens({ upserts, deletes: [] })), [])
  t.equal(catalog.tokens.get(accessor)?.description, 'changed')
})

void t.test('a datacenter has nothing to replicate until its built-in ACL objects exist', async t => {
  const { catalog } = await openCatalog(t)
  t.equal(hasBuiltinAcls(catalog), false)
  await run(catalog, initializeAcls({ now }))
  t.equal(hasBuiltinAcls(catalog), true)
})
