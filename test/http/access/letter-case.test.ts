import t from 'tap'
import { ids, startWorld } from './world.js'

const everything = ['event', 'key', 'node', 'query', 'service', 'session']
  .map(word => `${word}_prefix "" { policy = "write" }`)
  .join('\n')

const deniedInTransaction = { status: 409, body: /"OpIndex":0,"What":"Permission denied"/ }
const denied = { status: 403, body: 'Permission denied' }

/** ACL rules are case-sensitive, but node and service lookups are not. */
void t.test('changing the letter case of a resource name does not bypass an ACL denial', async t => {
  const world = await startWorld(t)
  const { catalog } = world
  const call = async (token: string, method: string, path: string, body?: unknown) =>
    world.get(path, { method, body, headers: { 'X-Consul-Token': token } })

  const withoutNode = await world.holder(
    `${everything} node "box" { policy = "deny" } session "box" { policy = "deny" }`,
  )
  const coordinate = { Node: 'BOX', Coord: { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1, Height: 0.5 } }
  const before = catalog.revision
  for (const [method, path, body, denial] of [
    ['GET', '/v1/coordinate/node/BOX', undefined, denied],
    ['PUT', '/v1/coordinate/update', coordinate, denied],
    ['PUT', '/v1/session/create', { Node: 'BOX', Checks: [] }, denied],
    ['PUT', '/v1/catalog/register', { Node: 'BOX', Address: '192.0.2.7' }, denied],
    ['PUT', '/v1/catalog/register', { Node: 'BOX', ID: ids.node, Address: '192.0.2.1' }, denied],
    ['PUT', '/v1/catalog/deregister', { Node: 'BOX' }, denied],
    ['PUT', '/v1/txn', [{ Node: { Verb: 'delete', Node: { Node: 'BOX' } } }], deniedInTransaction],
    ['PUT', '/v1/txn', [{ Check: { Verb: 'set', Check: { Node: 'BOX', Name: 'x' } } }], deniedInTransaction],
  ] as const)
    t.match(await call(withoutNode, method, path, body), denial, `${method} ${path}`)

  const withoutService = await world.holder(`${everything} service "web" { policy = "read" }`)
  const service = { Service: 'WEB', Port: 1 }
  for (const [path, body, denial] of [
    ['/v1/catalog/register', { Node: 'mine', Address: '192.0.2.66', Service: service }, denied],
    ['/v1/txn', [{ Service: { Verb: 'set', Node: 'box', Service: service } }], deniedInTransaction],
  ] as const)
    t.match(await call(withoutService, 'PUT', path, body), denial, `cannot register web as WEB: ${path}`)
  t.equal(catalog.revision - before, 2, 'nothing was written but a policy and its token')
})
