import t from 'tap'
import { overrideProblems } from '../../../src/app/problems/config-problems.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { settingsWith } from '../../http/support/settings.js'

t.test('the first 50 overrides are a problem each, and one more problem counts the rest', async t => {
  const at = { file: 'web.json', line: 1, column: 1 }
  const override = {
    kind: 'service',
    id: 'web',
    serviceId: 'web',
    service: 'web',
    action: 'replaced',
    at,
    since: 0,
  } as const
  const problemsOf = (length: number) =>
    overrideProblems({ settings: settingsWith(), overrides: () => Array.from({ length }, () => override) })(
      unrestrictedCaller,
    )
  t.equal(problemsOf(50).length, 50)
  t.match([problemsOf(1000).length, problemsOf(1000).at(-1)], [51, { cause: /^950 more services and checks/ }])
})
