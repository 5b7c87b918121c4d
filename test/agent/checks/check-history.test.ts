import t from 'tap'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { CheckHistory } from '../../../src/agent/checks/check-history.js'
import { LocalState } from '../../../src/agent/local-state.js'
import { check } from '../definitions.js'

t.test('the history of a check has its last 20 status changes, newest first', async t => {
  let now = 0
  const local = new LocalState({ discardOutput: false, now: () => now })
  const history = new CheckHistory(local, () => now)
  const shown = (): readonly string[] => history.of('disk').map(({ status, at, output }) => `${at} ${status} ${output}`)
  t.strictSame(shown(), [])
  local.putCheck(check('disk'), apiOrigin)
  t.strictSame(shown(), ['0 critical '])
  local.setStatus('disk', 'critical', 'the first result')
  t.strictSame(shown(), ['0 critical the first result'], 'the first output is added to the initial status')
  local.setStatus('disk', 'critical', 'another one')
  t.strictSame(shown(), ['0 critical the first result'])
  for (now = 1; now <= 30; now++) local.setStatus('disk', now % 2 === 0 ? 'critical' : 'passing', `run ${now}`)
  t.equal(shown().length, 20)
  t.strictSame([shown()[0], shown().at(-1)], ['30 critical run 30', '11 passing run 11'])
  local.removeCheck('disk')
  t.strictSame(shown(), [])
})
