import t from 'tap'
import {
  initialProgress,
  isDeploying,
  nextProgress,
  type Progress,
  type ProgressEvent,
  type Stage,
  type Work,
} from '../../../src/deploy/gate/progress.js'
import fc from '../../support/fast-check.js'
import { propertyRuns } from '../../support/property-runs.js'

const stages: readonly Stage[] = ['restarted', 'applying', 'stalled', 'unblocked', 'waiting', 'settled']
const revisionsOf = (revision: string) => new Map([['conf', revision]])
const stateIn = (stage: Stage): Progress => ({ ...initialProgress('waiting', revisionsOf('old'), 0), stage })

const busy = { sync: false, removal: false, declared: false, template: false }
const applied: Work = { now: 100, syncLag: 0, busy, obstacles: [] }
const blocked: Work = { ...applied, obstacles: ['x'] }
const working: Work = { ...blocked, busy: { ...busy, removal: true } }
const ended = (work: Work, isVerified = true): ProgressEvent => ({ type: 'poll-ended', work, isVerified })
const loaded = (revision: string): ProgressEvent => ({ type: 'loaded', now: 0, revisions: revisionsOf(revision) })

/** Each event, and the next stage and the actions for the stages above in their order. `.` is the same stage. */
const table: readonly (readonly [ProgressEvent, string])[] = [
  [loaded('new'), 'applying . applying applying applying applying'],
  [loaded('old'), '. . . . . waiting'],
  [loaded(''), '. . . . . waiting'],
  [{ type: 'disk-changed', revisions: revisionsOf('') }, '. . . . . waiting'],
  [{ type: 'disk-changed', revisions: revisionsOf('new') }, '. . . . . waiting'],
  [{ type: 'overridden', now: 0 }, '. . . . . waiting'],
  [{ type: 'cleared', now: 0, syncLag: 0 }, '. . . . . waiting'],
  [{ type: 'poll-started', work: blocked }, '. . . . . .'],
  [{ type: 'poll-started', work: working }, '. . unblocked . . .'],
  [{ type: 'poll-started', work: applied }, '. . unblocked . . .'],
  [ended(working), '. . . . . .'],
  [ended(blocked), '. stalled+retest . stalled . .'],
  [ended(applied), 'waiting+rerun waiting+retest+rerun waiting+retest+rerun waiting+retest+rerun settled .'],
  [ended(applied, false), 'waiting+rerun waiting+retest+rerun waiting+retest+rerun waiting+retest+rerun . waiting'],
]

t.test('each event leads to the stage that the README lists', async t => {
  for (const [event, expected] of table) {
    const after = stages.map(stage => {
      const { state, actions } = nextProgress(stateIn(stage), event)
      return [state.stage === stage ? '.' : state.stage, ...actions].join('+')
    })
    t.equal(after.join(' '), expected, JSON.stringify(event))
  }
})

t.test('a deployment is open during a copy, and while a new revision makes progress', async t => {
  t.strictSame(
    stages.filter(stage => isDeploying(stateIn(stage))),
    ['applying', 'unblocked'],
  )
  for (const revision of ['', 'new'])
    for (const stage of stages) t.ok(isDeploying({ ...stateIn(stage), onDisk: revisionsOf(revision) }))
})

t.test('a revision starts to run only together with a retest, and with nothing left to wait for', async t => {
  const events = fc.array(fc.constantFrom(...table.map(([event]) => event)), { maxLength: 30, size: 'max' })
  const property = fc.property(events, all => {
    let before = stateIn('waiting')
    for (const event of all) {
      const { state, actions } = nextProgress(before, event)
      const isReady = event.type === 'poll-ended' && event.work.obstacles?.length === 0 && state.pending.length === 0
      const hasStarted = state.running.get('conf') !== before.running.get('conf')
      if (hasStarted && !(isReady && actions.includes('retest'))) return false
      before = state
    }
    return true
  })
  t.doesNotThrow(() => fc.assert(property, { numRuns: propertyRuns(500) }))
})
