import t from 'tap'
import { isSuspect, nextBlame, type Blame, type BlameEvent } from '../../../src/deploy/gate/blame.js'
import { decodeCheck, encodeCheck } from '../../../src/deploy/gate/check-records.js'
import type { CheckStatus } from '../../../src/model/catalog/health.js'
import fc from '../../support/fast-check.js'
import { propertyRuns } from '../../support/property-runs.js'

const since = 10
const states = {
  'passing': { kind: 'passing' },
  'warning': { kind: 'warning' },
  'critical': { kind: 'critical' },
  'new': { kind: 'new', reason: 'added', since },
  'retesting/passing': { kind: 'retesting', before: 'passing', since },
  'retesting/warning': { kind: 'retesting', before: 'warning', since },
  'broken/passing': { kind: 'broken', before: 'passing', since },
  'broken/warning': { kind: 'broken', before: 'warning', since },
} satisfies Record<string, Blame>

const nameOf = (blame: Blame): string => ('before' in blame ? `${blame.kind}/${blame.before}` : blame.kind)

const ran = (result: CheckStatus, isDeploying = false, startedAt = since): BlameEvent => ({
  type: 'ran',
  run: { result, startedAt },
  isDeploying,
})

/** Each event, and the next state of the states above in their order. `.` is the same state. */
const table: readonly (readonly [BlameEvent, string])[] = [
  [ran('passing'), '. passing passing passing passing passing passing passing'],
  [ran('passing', true), '. passing passing passing passing passing passing passing'],
  [ran('passing', false, since - 1), '. passing passing . . . . .'],
  [ran('warning'), 'warning . warning warning broken/passing warning . warning'],
  [ran('warning', true), 'broken/passing . warning warning broken/passing warning . warning'],
  [ran('critical'), 'critical critical . . broken/passing broken/warning . .'],
  [ran('critical', true), 'broken/passing broken/warning . . broken/passing broken/warning . .'],
  [{ type: 'retest', since }, 'retesting/passing retesting/warning . . . . . .'],
  [{ type: 'edited', since }, 'new new new . . . . .'],
  [{ type: 'renamed', since }, 'new new new . new new new new'],
  [{ type: 'stopped' }, 'critical critical . . critical critical . .'],
]

t.test('each event leads to the state that the README lists', async t => {
  for (const [event, expected] of table) {
    const after = Object.entries(states).map(([name, blame]) => {
      const next = nameOf(nextBlame(blame, event))
      return next === name ? '.' : next
    })
    t.equal(after.join(' '), expected, JSON.stringify(event))
  }
})

t.test('blame lasts until the check succeeds, whatever else happens and across restarts', async t => {
  const restarted = (blame: Blame): Blame =>
    decodeCheck(encodeCheck({ blame, version: '', ttlOwner: undefined, check: undefined })).blame
  const withoutSuccess = table
    .map(([event]) => event)
    .filter(event => event.type !== 'ran' || event.run.result === 'critical')
  const first = fc.constantFrom<Blame>(states.new, states['broken/passing'], states['broken/warning'])
  const steps = fc.array(fc.constantFrom<BlameEvent | 'restart'>('restart', ...withoutSuccess))
  const property = fc.property(first, steps, (start, events) => {
    const last = events.reduce(
      (blame, event) => (event === 'restart' ? restarted(blame) : nextBlame(blame, event)),
      start,
    )
    return isSuspect(last) && nextBlame(last, ran('passing')).kind === 'passing'
  })
  t.doesNotThrow(() => fc.assert(property, { numRuns: propertyRuns(500) }))
  for (const [name, blame] of Object.entries(states)) t.equal(nameOf(restarted(blame)), name, `${name} is persisted`)
})
