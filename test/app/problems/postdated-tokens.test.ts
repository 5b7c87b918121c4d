import t from 'tap'
import { deleteToken, initializeAcls } from '../../../src/acl/store/index.js'
import { postdatedTokenProblems } from '../../../src/app/problems/postdated-tokens.js'
import { hours } from '../../../src/lib/time/duration.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { addToken, now, run } from '../../acl/store/requests.js'
import { openCatalog } from '../../catalog/samples.js'
import { callerAllowed } from '../../support/caller.js'
import { FakeClock } from '../../support/fake-clock.js'

void t.test('a token whose TTL starts in the future is a problem until it is deleted', async t => {
  const { catalog } = await openCatalog(t)
  await run(catalog, initializeAcls({ now }))
  await addToken(catalog)
  const { accessor } = await addToken(catalog, { expirationTtl: hours(1) })
  const clock = new FakeClock()
  const problems = postdatedTokenProblems(catalog, () => undefined, clock)
  clock.jump(now - clock.now() - 60_000)
  t.strictSame(problems(unrestrictedCaller), [], 'clocks may differ a little')
  clock.jump(-86_400_000)
  t.match(problems(unrestrictedCaller), [{ code: 'acl-tokens-postdated', cause: `1 token (${accessor})` }])
  t.notMatch(JSON.stringify(problems(callerAllowed())), accessor)
  await run(catalog, deleteToken(accessor, ''))
  t.strictSame(problems(unrestrictedCaller), [])
})
