import t from 'tap'
import { initializeClusterId, memberAlive } from '../../../src/catalog/index.js'
import { MemberLists } from '../../../src/cluster/membership/member-lists.js'
import { openCatalog } from '../../catalog/samples.js'
import { agentInfo, serverInfo, uuid } from './samples.js'

void t.test('a client agent gets the whole member list if its revision may be from before a restore', async t => {
  const { catalog } = await openCatalog(t)
  const self = serverInfo('s1', '9')
  const lists = new MemberLists({ catalog, self: () => self, expect: 1 } as never, () => 'alive')
  const { revision: before } = await catalog.execute(memberAlive({ info: self, tags: {} }))
  const { revision: adopted } = await catalog.execute(initializeClusterId(uuid('a')))
  await catalog.execute(memberAlive({ info: agentInfo('c1', '1'), tags: {} }))
  t.strictSame(
    [before, adopted, catalog.revision + 1].map(since => lists.respond({ since }).names),
    [undefined, ['c1'], undefined],
  )
})
