// A server that has not seen a concurrent write yet must not leave a name or a secret reserved.
import assert from 'node:assert'
import t from 'tap'
import { replicateObjects } from '../../../src/acl/replication/index.js'
import { deletePolicy, deleteToken, updatePolicy } from '../../../src/acl/store/index.js'
import { openCatalog, raceWith, uuid } from '../../catalog/samples.js'
import { addPolicy, addToken } from './requests.js'

void t.test('a policy that is renamed while it is deleted or replicated releases that name', async t => {
  for (const action of ['deleted', 'replicated']) {
    const { catalog } = await openCatalog(t)
    const policy = catalog.policies.get(await addPolicy(catalog, 'first')) ?? assert.fail()
    const copy = replicateObjects.policies({ upserts: [{ ...policy, description: 'changed' }], deletes: [] })
    const rename = updatePolicy({ ...policy, name: 'second' })
    await raceWith<unknown>(catalog, action === 'deleted' ? deletePolicy(policy.id) : copy, rename)
    await t.resolves(addPolicy(catalog, 'second'), action)
  }
})

void t.test('a token whose secret changes while it is deleted releases that secret', async t => {
  const { catalog } = await openCatalog(t)
  const token = catalog.tokens.get((await addToken(catalog)).accessor) ?? assert.fail()
  const secret = uuid('7')
  const change = replicateObjects.tokens({ upserts: [{ ...token, secret }], deletes: [] })
  await raceWith(catalog, deleteToken(token.accessor, ''), change)
  await t.resolves(addToken(catalog, { secret }))
})
