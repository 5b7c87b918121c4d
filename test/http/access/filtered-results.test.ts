import t from 'tap'
import { expected } from './expected.js'
import { allBut } from './holders.js'
import { startWorld } from './world.js'

const header = 'x-consul-results-filtered-by-acls'
const everything =
  'acl = "write" operator = "write" keyring = "write" '
  + ['agent', 'event', 'key', 'node', 'query', 'service', 'session']
    .map(one => `${one}_prefix "" { policy = "write" }`)
    .join(' ')

/** Unnamed prepared queries are private, so omitting them does not set the header. */
const unsaid = '/v1/query without acl:write'

/** The reads that ACLs filter, each with the permission whose absence causes the filtering. */
const filtered = Object.entries(expected).flatMap(([endpoint, requests]) => {
  const [method, path = ''] = endpoint.split(' ')
  return method !== 'GET'
    ? []
    : requests.flatMap(({ target = path, requires }) =>
        typeof requires === 'string'
          ? []
          : Object.entries(requires).flatMap(([right, { status }]) =>
              status === 200 && `${target} without ${right}` !== unsaid ? [{ target, right }] : [],
            ),
      )
})

void t.test('every ACL-filtered list sets X-Consul-Results-Filtered-By-ACLs if the request has a token', async t => {
  const world = await startWorld(t)
  const all = await world.holder(everything)
  t.ok(filtered.length > 20, 'the table contains filtered reads')
  for (const { target, right } of filtered) {
    const headerFor = async (token: string): Promise<unknown> =>
      (await world.get(target, { headers: token === '' ? {} : { 'X-Consul-Token': token } })).headers[header]
    t.strictSame(
      {
        lacking: await headerFor(await world.holder(allBut(right))),
        all: await headerFor(all),
        none: await headerFor(''),
      },
      { lacking: 'true', all: undefined, none: undefined },
      `${target} without ${right}`,
    )
  }
})

void t.test('if ACLs filter out every entry of a list, a hint header names the missing rule', async t => {
  const world = await startWorld(t)
  const hint = async (path: string, token = ''): Promise<unknown> =>
    (await world.get(path, { headers: token === '' ? {} : { 'X-Consul-Token': token } })).headers['x-muster-hint']
  t.equal(
    await hint('/v1/agent/services'),
    'a request without a token lacks service:read; use a token that has service_prefix "" { policy = "read" } in a policy',
  )
  const web = await world.holder('service "web" { policy = "read" }')
  t.match(
    await hint('/v1/catalog/service/web', web),
    /^token [0-9a-f-]{36} lacks node:read; add node_prefix "" { policy = "read" } to/,
  )
  t.equal(await hint('/v1/catalog/services', web), undefined, 'no hint if some entries remain')
  const other = await world.holder('service "other" { policy = "read" } node_prefix "" { policy = "read" }')
  for (const path of ['/v1/catalog/service/web', '/v1/catalog/service/absent'])
    t.equal(await hint(path, other), undefined, `${path}: no hint reveals whether the service exists`)
})
