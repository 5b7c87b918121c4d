import t from 'tap'
import { MachineReader } from '../../../src/migration/export/machines.js'
import { uuid } from '../../catalog/samples.js'
import { agentInfo } from '../../cluster/membership/samples.js'

void t.test("a member's node is not exported if it is a mirrored copy, or has another ID", async t => {
  const info = agentInfo('web', 'a')
  const isExported = async (more: object): Promise<boolean> => {
    const node = { node: 'web', id: info.id, address: '192.0.2.1', ...more }
    const catalog = {
      members: { all: () => [{ info, state: 'alive' }] },
      nodes: { find: () => node, topics: { one: () => ({ index: 1 }) } },
      services: { ofNode: () => [] },
      checks: { ofNode: () => [], get: () => undefined },
    }
    return (await new MachineReader(catalog as never).read(uuid('c'))).get('web')?.copy !== undefined
  }
  t.equal(await isExported({}), true)
  t.equal(await isExported({ origin: 'consul' }), false)
  t.equal(await isExported({ id: uuid('b') }), false)
})
