import t from 'tap'
import { serveAcl } from '../acl/served.js'

void t.test('overwriting a service or check needs permission on it, even if its name is used as the ID', async t => {
  const { ok, call } = await serveAcl(t)
  await ok('PUT', '/v1/catalog/register', {
    Node: 'n2',
    Address: '10.0.0.2',
    Service: { ID: 'web', Service: 'secret', Port: 1 },
    Check: { CheckID: 'up', Name: 'up', ServiceID: 'web', Status: 'passing' },
  })
  await ok('PUT', '/v1/acl/policy', {
    Name: 'web',
    Rules: 'service "web" { policy = "write" } node "n2" { policy = "write" }',
  })
  const { SecretID: token } = await ok('PUT', '/v1/acl/token', { Policies: [{ Name: 'web' }] })
  for (const ID of [undefined, '', 'web']) {
    const service = { ...(ID !== undefined && { ID }), Service: 'web', Port: 2 }
    t.match(
      await call('PUT', '/v1/txn', [{ Service: { Verb: 'set', Node: 'n2', Service: service } }], token),
      { status: 409, body: /"OpIndex":0,"What":"Permission denied"/ },
      `transaction, id ${ID}`,
    )
    t.match(
      await call('PUT', '/v1/catalog/register', { Node: 'n2', SkipNodeUpdate: true, Service: service }, token),
      { status: 403 },
      `registration, id ${ID}`,
    )
  }
  for (const CheckID of [undefined, '', 'up'])
    t.match(
      await call(
        'PUT',
        '/v1/txn',
        [{ Check: { Verb: 'set', Check: { Node: 'n2', ...(CheckID !== undefined && { CheckID }), Name: 'up' } } }],
        token,
      ),
      { status: 409, body: /"OpIndex":0,"What":"Permission denied"/ },
      `check in a transaction, id ${CheckID}`,
    )
  t.match(await ok<unknown>('GET', '/v1/catalog/node/n2'), { Services: { web: { Service: 'secret', Port: 1 } } })
})
