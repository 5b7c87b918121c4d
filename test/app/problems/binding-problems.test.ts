import t from 'tap'
import { bindingProblems } from '../../../src/app/problems/binding-problems.js'
import { Catalog } from '../../../src/catalog/index.js'
import type { Member } from '../../../src/cluster/index.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { buildTag } from '../../../src/version.js'
import { addToken } from '../../acl/store/requests.js'
import { callerAllowed } from '../../support/caller.js'
import { FakeClock } from '../../support/fake-clock.js'

const member = (name: string, version: string, status: Member['status'] = 'alive'): Member => ({
  name,
  id: name,
  address: '192.0.2.1',
  port: 8301,
  status,
  tags: { build: buildTag(version) },
})

void t.test('unbound agent tokens are a problem, and so are agents that ignore a binding', async t => {
  const clock = new FakeClock()
  const catalog = await Catalog.open({ store: openMemoryStore({ clock }), clock })
  const members = [member('new', '0.4.0'), member('old', '0.3.0'), member('gone', '0.2.0', 'left')]
  const problems = bindingProblems(catalog, () => members)
  const causes = (caller = unrestrictedCaller) => problems(caller).map(({ code, cause }) => `${code}: ${cause}`)
  await addToken(catalog, { description: 'agent n1' })
  t.strictSame(causes(), [], 'other tokens need no binding')

  const description = (node: string): string => `DNS of ${node} in dc1 (muster acl agent-tokens)`
  await addToken(catalog, { description: description('n1'), binding: { node: 'n1', datacenter: 'dc1' } })
  t.match(causes().join('\n'), /^acl-binding-ignored: .* through 1 agent \(old\) of 0.3.0 or earlier$/)
  for (const node of ['n2', 'n2', 'n3', 'n4', 'n5']) await addToken(catalog, { description: description(node) })
  t.match(causes()[0], 'acl-unbound-tokens: the agent tokens of 4 nodes (n2, n3, n4, ...) are not bound')
  t.match(causes(callerAllowed()).join('\n'), /of 4 nodes are not.*\n.* through 1 agent of/, 'names need permissions')
})
