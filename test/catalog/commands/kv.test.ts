import t from 'tap'
import { kvAcquire, kvPut, kvRelease } from '../../../src/catalog/index.js'
import { addSession, kvData, openCatalog } from '../samples.js'

void t.test('a write of an overlong key is rejected', async t => {
  const { catalog } = await openCatalog(t)
  await t.rejects(catalog.execute(kvPut(kvData('k'.repeat(100_000)))), { code: /^(KV|CATALOG)_/ })
})

void t.test('a plain write resets the lock index, as in Consul', async t => {
  const { catalog } = await openCatalog(t)
  const session = await addSession(catalog)
  for (const command of [kvAcquire(kvData('a'), session), kvRelease(kvData('a'), session), kvPut(kvData('a', 'new'))])
    await catalog.execute(command)
  t.equal(catalog.kv.get('a')?.lockIndex, 0)
})
