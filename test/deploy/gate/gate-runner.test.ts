import t from 'tap'
import { allSteps } from '../../../src/deploy/gate/progress.js'
import type { ObservedCheck } from '../../../src/model/observed-check.js'
import { RunRecord } from '../../../src/model/run-record.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { checkOf, Gate, oneRun, type Situation } from './support.js'

const directory = temporaryDirectory(t)
const runningOn = (gate: Gate) => gate.report.revisions[0]?.running

/** Polls until the gate would have settled. */
function pollOften(gate: Gate): void {
  for (let count = 0; count < 3; count++) gate.poll()
}

t.test('a revision runs only when nothing holds it back, and the polling ends after it', async t => {
  const situations: readonly Situation[] = [
    ...allSteps.map(busy => ({ busy })),
    { obstacle: 'x' },
    { obstacle: 'unknown' },
    {},
  ]
  for (const situation of situations) {
    const gate = new Gate(directory)
    gate.load('aaa')
    gate.clock.stall(5000)
    gate.syncLag = Object.keys(situation).length === 0 ? 5010 : 0
    gate.poll(situation)
    t.strictSame([runningOn(gate), gate.isPolling], ['r0', true], JSON.stringify(situation))
    // A short lag is that of a later change.
    gate.syncLag = 20
    pollOften(gate)
    t.strictSame(gate.announcements, [[], [{ directory, running: 'aaa', onDisk: 'aaa' }]], 'no report is sent twice')
    t.strictSame([gate.isPolling, gate.records.revisions.get(directory)], [false, 'aaa'])
  }
})

t.test('a suspect check that succeeds holds the deployment back until its result is synced', async t => {
  const gate = new Gate(directory)
  const runs = new RunRecord()
  gate.checks = () => [checkOf({ runs })]
  gate.poll()
  t.strictSame(gate.report.pending, [])
  gate.clock.stall(5000)
  gate.run(runs, 'passing')
  gate.syncLag = 10
  t.strictSame(gate.report.pending, ['sync'], 'the result is not synced')
  gate.poll()
  gate.clock.stall(5000)
  gate.syncLag = 5020
  gate.poll()
  t.strictSame(gate.report.pending, ['sync'], 'although the load is older than the unsynced change')
  gate.syncLag = 1000
  gate.poll()
  t.strictSame(gate.report.pending, [], 'a later change does not count')
})

t.test('an override is polled until it is applied', async t => {
  const gate = new Gate(directory)
  pollOften(gate)
  gate.notify('override')
  gate.poll({ obstacle: 'x' })
  t.strictSame([gate.announcements.length, gate.isPolling], [2, true], 'the servers learn of its problem')
})

t.test('the gate polls while a suspect check or a template has not caught up', async t => {
  const polls = (checks: readonly ObservedCheck[], fields: Partial<Gate> = {}) => {
    const gate = Object.assign(new Gate(directory), fields, { checks: () => checks })
    gate.load('aaa')
    gate.poll()
    gate.clock.stall(990)
    gate.poll()
    return gate.isPolling
  }
  t.equal(polls([checkOf({})]), true, 'its own check')
  t.equal(polls([checkOf({ node: 'db' })], { isLeader: true }), true, 'an external check')
  t.equal(polls([], { isLeader: true }), false, 'a leader without suspects')
  t.equal(polls([], { templateLag: 1 }), true, 'a template that may not have the latest data')
  t.equal(polls([], { templateLag: 0 }), false, 'a current template')
})

t.test('a revision that is loaded before the checks start does not run until they are retested', async t => {
  for (const situation of [{}, { obstacle: 'x' }, { busy: 'template' }] as const) {
    const gate = new Gate(directory)
    gate.checks = () => [checkOf({ runs: oneRun(0, 'passing') })]
    gate.poll()
    gate.checks = () => undefined
    gate.write('aaa')
    gate.restart()
    gate.poll(situation)
    gate.checks = () => [checkOf({ runs: oneRun(15, 'passing') })]
    t.strictSame([runningOn(gate), gate.report.pending, gate.reruns], ['r0', allSteps, 0])
    gate.poll()
    t.match([runningOn(gate), gate.report.own.suspects], ['aaa', [{ state: 'not-run' }]], JSON.stringify(situation))
  }
})

t.test('external checks are observed until a revision is applied, and while one of them is suspect', async t => {
  const gate = new Gate(directory)
  const runs = oneRun(0, 'passing')
  gate.checks = () => [checkOf({ key: 'own' }), checkOf({ node: 'db', runs })]
  const includesExternal = (situation?: Situation) => {
    gate.poll(situation)
    return gate.observations.at(-1)
  }
  t.equal(includesExternal(), false, 'a suspect check of the agent')
  gate.load('aaa')
  t.equal(includesExternal(), true, 'a new revision')
  t.equal(includesExternal(), true, 'a suspect external check')
  gate.run(runs, 'passing')
  gate.poll()
  t.equal(includesExternal(), false, 'it is no longer suspect')
})

t.test('an empty REVISION retains the running revision, and a deleted one ends it', async t => {
  const gate = new Gate(directory)
  const apply = (revision: string | undefined) => {
    gate.load(revision)
    gate.poll()
    return gate.report.revisions
  }
  t.strictSame(apply(''), [{ directory, running: 'r0', onDisk: '' }])
  t.strictSame(apply(undefined), [])
  t.strictSame(apply(''), [{ directory, running: '', onDisk: '' }])
  t.strictSame([gate.announcements, gate.records.revisions.size], [[[], [], []], 0])
})

t.test('a report has the latest results, and reading it does not record them', async t => {
  const gate = new Gate(directory)
  const suspectsWith = (runs: RunRecord) => {
    gate.checks = () => [checkOf({ runs })]
    return gate.report.own.suspects.map(({ state }) => state)
  }
  t.strictSame(suspectsWith(oneRun(0, 'passing')), [])
  t.strictSame(suspectsWith(new RunRecord()), ['not-run'])
  t.strictSame(suspectsWith(oneRun(0, 'critical')), ['failed'])
})

t.test('slow polls are spaced out, and a stream of reloads does not postpone them', async t => {
  for (const { cost, polls } of [
    { cost: 0, polls: 40 },
    { cost: 20, polls: 5 },
  ]) {
    const gate = new Gate(directory, { usesTimers: true })
    gate.checks = () => {
      gate.clock.stall(cost)
      return []
    }
    while (gate.now < 2000) {
      await gate.clock.advance(10)
      gate.reload()
    }
    t.equal(gate.observations.length, polls, `polls in 2 s, at ${cost} ms each`)
  }
})

t.test('the runs of checks share a poll', async t => {
  const gate = new Gate(directory, { usesTimers: true })
  await gate.clock.advance(1000)
  t.equal(gate.clock.pending, 0)
  gate.notify('change')
  gate.notify('change')
  t.equal(gate.clock.pending, 1)
})
