import { randomUUID } from 'node:crypto'
import t from 'tap'
import {
  createPolicy,
  createRole,
  deletePolicy,
  deleteRole,
  initializeAcls,
  updatePolicy,
  updateRole,
} from '../../../src/acl/store/index.js'
import { managementPolicyId } from '../../../src/catalog/index.js'
import { openCatalog } from '../../catalog/samples.js'
import { addPolicy, addRole, byName, now, policyData, assertRejected, roleRequest, run } from './requests.js'

const absent = '11111111-2222-3333-4444-555555555555'
const badName = "invalid Name. Only alphanumeric characters, '-' and '_' are allowed"

void t.test('ACL policies are created, changed, renamed and deleted', async t => {
  const { catalog } = await openCatalog(t)
  const topic = catalog.policies.topics.all()
  const id = await addPolicy(catalog, 'kv-read', 'key_prefix "" { policy = "read" }')
  t.equal(topic.index, catalog.revision)
  const other = await addPolicy(catalog, 'other')
  const seen = catalog.policies.topics.one(other).index
  await run(catalog, updatePolicy(policyData({ id, name: 'kv-write', rules: 'key_prefix "" { policy = "write" }' })))
  t.equal(catalog.policies.topics.one(other).index, seen, 'another policy is not touched')
  t.equal(catalog.policies.named('kv-read'), undefined)
  t.equal(catalog.policies.named('KV-Write')?.id, id)
  const { modified } = catalog.policies.get(id) ?? {}
  await run(catalog, updatePolicy(policyData({ id, name: 'kv-write', rules: 'key_prefix "" { policy = "write" }' })))
  t.equal(catalog.policies.get(id)?.modified, modified)
  await run(catalog, updatePolicy(policyData({ id, name: 'KV-write' })))
  await addPolicy(catalog, 'kv-read')
  await run(catalog, deletePolicy(id))
  t.equal(await run(catalog, deletePolicy(id)), false)
  await addPolicy(catalog, 'kv-write')
})

void t.test('an ACL policy with a duplicate or invalid name, invalid rules or an unknown ID is rejected', async t => {
  const { catalog } = await openCatalog(t)
  const id = await addPolicy(catalog, 'taken')
  const second = await addPolicy(catalog, 'second')
  const create = (given: Parameters<typeof policyData>[0]) => createPolicy(policyData(given))
  await assertRejected(catalog, create({ name: 'Taken' }), 'Invalid Policy: A Policy with Name "Taken" already exists')
  await assertRejected(catalog, create({ name: 'bad name!' }), `Invalid Policy: ${badName}`)
  await assertRejected(catalog, create({ name: 'p'.repeat(129) }), `Invalid Policy: ${badName}`)
  await assertRejected(catalog, create({ name: '' }), 'Invalid Policy: no Name is set')
  await assertRejected(catalog, create({ name: 'n', rules: 'acl = "list"' }), 'Invalid acl policy: "list"')
  await run(catalog, create({ name: 'p'.repeat(128) }))
  const update = (given: Parameters<typeof policyData>[0]) => updatePolicy(policyData(given))
  await assertRejected(catalog, update({ id: absent }), `cannot find policy ${absent}`)
  await assertRejected(catalog, update({ id: 'x' }), 'Policy ID invalid UUID')
  await assertRejected(
    catalog,
    update({ id: second, name: 'taken' }),
    'Invalid Policy: A policy with name "taken" already exists',
  )
  await assertRejected(
    catalog,
    update({ id, name: 'taken', rules: 'acl = ' }),
    'Failed to parse ACL rules: At 1:6: expected a value for "acl", found the end of the file',
  )
  await Promise.allSettled([create({ name: 'race' }), create({ name: 'RACE' })].map(one => catalog.execute(one)))
  t.equal(catalog.policies.all().filter(({ name }) => name.toLowerCase() === 'race').length, 1)
})

void t.test('the global-management policy can be renamed, but not deleted, and its rules are immutable', async t => {
  const { catalog } = await openCatalog(t)
  t.equal(await run(catalog, initializeAcls({ now })), true)
  t.equal(await run(catalog, initializeAcls({ now })), false, 'a second initialization changes nothing')
  const builtin = catalog.policies.named('global-management')
  t.equal(builtin?.id, managementPolicyId)
  const { rules = '' } = builtin ?? {}
  const update = (given: Parameters<typeof policyData>[0]) =>
    updatePolicy(policyData({ id: managementPolicyId, name: 'global-management', rules, ...given }))
  await assertRejected(
    catalog,
    update({ rules: '' }),
    'Changing the Rules for the builtin global-management policy is not permitted',
  )
  await assertRejected(
    catalog,
    update({ datacenters: ['dc1'] }),
    'Changing the Datacenters for the builtin global-management policy is not permitted',
  )
  await assertRejected(
    catalog,
    deletePolicy(managementPolicyId),
    'Delete operation not permitted on the builtin global-management policy',
  )
  await run(catalog, update({ name: 'boss', description: 'renamed' }))
  t.match(catalog.policies.get(managementPolicyId), { name: 'boss', rules })
  t.equal(await run(catalog, initializeAcls({ now })), false, 'initialization does not undo the rename')
})

void t.test('ACL roles are created, changed, renamed and deleted', async t => {
  const { catalog } = await openCatalog(t)
  const policy = await addPolicy(catalog, 'read-kv')
  const id = await addRole(catalog, 'readers', { description: 'd', policies: [byName('read-kv')] })
  t.match(catalog.roles.get(id), { name: 'readers', policies: [policy] })
  await run(catalog, updateRole(roleRequest({ id, name: 'writers', policies: [byName('read-kv')] })))
  t.equal(catalog.roles.named('writers')?.id, id)
  t.equal(catalog.roles.named('readers'), undefined)
  const create = (given: Parameters<typeof roleRequest>[0]) => createRole(roleRequest(given))
  await assertRejected(catalog, create({ name: 'writers' }), 'Invalid Role: A Role with Name "writers" already exists')
  await assertRejected(catalog, create({ name: 'a b' }), `Invalid Role: ${badName}`)
  await assertRejected(catalog, create({ name: 'r'.repeat(257) }), `Invalid Role: ${badName}`)
  await assertRejected(catalog, create({ name: '' }), 'Invalid Role: no Name is set')
  await assertRejected(
    catalog,
    create({ name: 'x', policies: [byName('absent')] }),
    'No such ACL policy with name "absent"',
  )
  await assertRejected(
    catalog,
    create({ name: 'x', nodeIdentities: [{ node: 'n9', datacenter: '' }] }),
    'Node identity is missing the datacenter field on this role',
  )
  await assertRejected(
    catalog,
    create({ name: 'x', templatedPolicies: [{ template: 'x', name: '', datacenters: [] }] }),
    'no such ACL templated policy with Name "x"',
  )
  await run(catalog, create({ name: 'r'.repeat(256) }))
  const other = await addRole(catalog, 'other')
  await assertRejected(
    catalog,
    updateRole(roleRequest({ id: other, name: 'writers' })),
    'Invalid Role: A role with name "writers" already exists',
  )
  await assertRejected(catalog, updateRole(roleRequest({ id: absent, name: 'back' })), `cannot find role ${absent}`)
  await assertRejected(catalog, updateRole(roleRequest({ id: 'x', name: 'back' })), 'Role ID invalid UUID')
  await run(catalog, deleteRole(id))
  t.equal(await run(catalog, deleteRole(randomUUID())), false)
  t.equal(catalog.roles.get(id), undefined)
  await addRole(catalog, 'writers')
})
