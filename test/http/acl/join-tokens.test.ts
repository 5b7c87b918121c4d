import t from 'tap'
import { addPolicy, addToken, byName } from '../../acl/store/requests.js'
import { serve } from '../support/serve.js'

void t.test("a server's join token must expire soon and have few uses, and is never listed", async t => {
  const ca = Buffer.alloc(32).toString('base64url')
  const joinTokens = { ca: () => ca, prepare: () => ({ ca, addresses: [] }) }
  const { catalog, get, put } = await serve(t, {}, { acl: true, joinTokens })
  await addPolicy(catalog, 'admin', 'acl = "write"')
  const options = { headers: { 'X-Consul-Token': (await addToken(catalog, { policies: [byName('admin')] })).secret } }
  const create = (body: object) => put('/v1/acl/join-token', { Server: true, ...body }, options)
  for (const body of [{ TTL: '0s' }, { TTL: '25h' }, { Uses: 0 }, { Uses: 10 }, { Ephemeral: true }])
    t.equal((await create(body)).status, 400, JSON.stringify(body))
  t.match((await create({})).json(), { Uses: 1, ExpirationTime: String, Token: /^muster1_server_/ })
  t.equal((await create({ TTL: '24h', Uses: 9 })).status, 200)
  const { body } = await get('/v1/acl/join-tokens', options)
  t.match(body, 'valid')
  t.notMatch(body, /muster1_|[0-9a-f]{64}/)
})
