import t from 'tap'
import { setAuthMethod } from '../../../src/acl/store/index.js'
import { isLive, type TokenData } from '../../../src/catalog/index.js'
import { addToken, methodRequest, now } from '../../acl/store/requests.js'
import { openCatalog } from '../samples.js'

void t.test('a token is invalid from its expiration time, and without the auth method that issued it', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(setAuthMethod(methodRequest({ name: 'm' }), 'second'))
  const token = catalog.tokens.get((await addToken(catalog)).accessor)
  const cases: readonly (readonly [Partial<TokenData>, boolean])[] = [
    [{}, true],
    [{ expirationTime: now + 1 }, true],
    [{ expirationTime: now }, false],
    [{ login: { method: 'm', instance: 'second' } }, true],
    [{ login: { method: 'm', instance: 'first' } }, false],
    [{ login: { method: 'deleted', instance: 'second' } }, false],
    [{ login: { method: 'of the primary datacenter', instance: '' } }, true],
  ]
  for (const [fields, expected] of cases)
    t.equal(token && isLive(catalog, { ...token, ...fields }, now), expected, JSON.stringify(fields))
})
