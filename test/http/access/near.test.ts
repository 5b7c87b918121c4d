import t from 'tap'
import { register, updateCoordinates } from '../../../src/catalog/index.js'
import { startCoordinate } from '../../../src/model/catalog/coordinate.js'
import { startWorld } from './world.js'

void t.test('?near does not reveal the coordinate of a node that the token cannot read', async t => {
  const { catalog, get, holder } = await startWorld(t)
  // The further a node is from `box`, the earlier its name comes.
  for (const [at, node] of ['a', 'b', 'c'].entries()) {
    await catalog.execute(register({ node, address: `192.0.2.${at + 10}` }))
    const vec = startCoordinate.vec.map((_, axis) => (axis === 0 ? 0.3 - at / 10 : 0))
    await catalog.execute(updateCoordinates([{ node, coordinate: { ...startCoordinate, vec } }]))
  }
  const names = async (token: string, near: string): Promise<string> => {
    const reply = await get(`/v1/catalog/nodes?near=${near}`, { headers: { 'X-Consul-Token': token } })
    return (reply.json() as { Node: string }[]).map(({ Node }) => Node).join()
  }
  const all = await holder('node_prefix "" { policy = "read" }')
  const some = await holder('node_prefix "" { policy = "read" } node "box" { policy = "deny" }')
  t.equal(await names(all, 'box'), 'box,c,b,a')
  for (const near of ['box', 'BOX', 'absent']) t.equal(await names(some, near), 'a,b,c', near)
  t.equal(await names(some, 'c'), 'c,b,a')
})
