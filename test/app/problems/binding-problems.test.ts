import t from 'tap'
import { bindingProblems } from '../../../src/app/problems/binding-problems.js'
import { Catalog } from '../../../src/catalog/index.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { addToken } from '../../acl/store/requests.js'
import { callerAllowed } from '../../support/caller.js'
import { FakeClock } from '../../support/fake-clock.js'

void t.test('unbound agent tokens are a problem', async t => {
  const clock = new FakeClock()
  const catalog = await Catalog.open({ store: openMemoryStore({ clock }), clock })
  const problems = bindingProblems(catalog)
  const causes = (caller = unrestrictedCaller) => problems(caller).map(({ code, cause }) => `${code}: ${cause}`)
  await addToken(catalog, { description: 'agent n1' })
  t.strictSame(causes(), [], 'other tokens need no binding')

  const description = (node: string): string => `DNS of ${node} in dc1 (muster acl agent-tokens)`
  await addToken(catalog, { description: description('n1'), binding: { node: 'n1', datacenter: 'dc1' } })
  t.strictSame(causes(), [], 'the token is bound')
  for (const node of ['n2', 'n2', 'n3', 'n4', 'n5']) await addToken(catalog, { description: description(node) })
  t.match(causes()[0], 'acl-unbound-tokens: the agent tokens of 4 nodes (n2, n3, n4, ...) are not bound')
  t.match(causes(callerAllowed()).join('\n'), /of 4 nodes are not/, 'names need permissions')
})
