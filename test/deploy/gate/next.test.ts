import t from 'tap'
import { awaitsExternalChecks } from '../../../src/deploy/gate/next.js'
import { RunRecord } from '../../../src/model/run-record.js'
import { EmptyArray } from '../../support/empty.js'
import { checkOf, Gate, idle, oneRun } from './support.js'

t.test('a revision runs only when nothing holds it back, and the gate then settles', async t => {
  const obstacles = {
    ...Object.fromEntries(Object.keys(idle).map(step => [step, { busy: { ...idle, [step]: true } }])),
    'problem': { obstacles: ['x'] },
    'unknown problems': { obstacles: undefined },
    'unsynced change': {},
  }
  for (const [name, progress] of Object.entries(obstacles)) {
    const gate = new Gate()
    gate.load('aaa')
    gate.now = 5000
    gate.syncLag = name === 'unsynced change' ? 5000 : 0
    gate.poll(progress)
    t.strictSame([gate.report.revisions[0]?.running, gate.state.isSettled], ['r0', false], name)
    // A short lag is that of a later change.
    gate.syncLag = 20
    gate.poll()
    t.strictSame(gate.actionsOf('report').at(-1), {
      type: 'report',
      started: [{ directory: 'conf', running: 'aaa', onDisk: 'aaa' }],
    })
    t.ok(gate.state.isSettled)
    gate.poll()
    t.equal(gate.actionsOf('report').length, 2, 'an unchanged report is not sent again')
  }
})

t.test('a suspect check that succeeds holds the deployment back until its result is synced', async t => {
  const gate = new Gate()
  const runs = new RunRecord()
  gate.observe([checkOf({ runs })])
  gate.now = 5000
  gate.poll()
  t.strictSame(gate.report.pending, [])
  runs.add(gate.now, 'passing')
  Object.assign(gate, { now: 5010, syncLag: 10 })
  gate.observe([checkOf({ runs })])
  t.strictSame(gate.report.pending, ['sync'], 'the result is not synced')
  Object.assign(gate, { now: 10_000, syncLag: 5000 })
  gate.poll()
  t.strictSame(gate.report.pending, ['sync'], 'although the load is older than the unsynced change')
  Object.assign(gate, { now: 11_000, syncLag: 1000 })
  gate.poll()
  t.strictSame(gate.report.pending, [], 'a later change does not count')
})

t.test('a REVISION that has always been empty marks no deployment', async t => {
  const gate = new Gate(new Map())
  const runs = new RunRecord()
  gate.load('')
  for (const result of ['passing', 'critical'] as const) {
    runs.add((gate.now += 10), result)
    gate.observe([checkOf({ runs })])
  }
  t.match(gate.report.own, { suspects: EmptyArray, unverified: [{ state: 'failed-earlier' }] })
})

t.test('an override is polled until it is applied', async t => {
  const gate = new Gate()
  gate.poll()
  gate.override()
  t.equal(gate.state.isSettled, false)
  gate.poll({ obstacles: ['x'] })
  t.equal(gate.actionsOf('report').length, 2, 'the servers learn of its problem')
})

t.test('the gate does not settle while a suspect check or a template has not caught up', async t => {
  const settles = (checks: Parameters<Gate['observe']>[0], fields: Partial<Gate> = {}) => {
    const gate = Object.assign(new Gate(), fields)
    gate.observe(checks)
    gate.load('aaa')
    for (const now of [100, 1100]) {
      gate.now = now
      gate.poll()
    }
    return gate.state.isSettled
  }
  t.equal(settles([checkOf({})]), false, 'its own check')
  t.equal(settles([checkOf({ node: 'db' })], { isLeader: true }), false, 'an external check on the leader')
  t.equal(settles([checkOf({ node: 'db' })]), true, 'an external check on another server')
  t.equal(settles([], { isLeader: true }), true, 'a leader without suspects')
  t.equal(settles([], { templateLag: 1 }), false, 'a template that may not have the latest data')
  t.equal(settles([], { templateLag: 0 }), true, 'a current template')
})

t.test('a revision that is loaded before the checks start blames them once they run', async t => {
  for (const progress of [{}, { obstacles: ['x'] }, { busy: { ...idle, template: true } }]) {
    const gate = new Gate()
    gate.observe([checkOf({ runs: oneRun(0, 'passing') })])
    gate.restart()
    gate.load('aaa')
    gate.now = 100
    gate.pollWithoutChecks(progress)
    t.strictSame([gate.state.isSettled, gate.actionsOf('rerun-checks')], [false, []])
    gate.now = 200
    gate.observe([checkOf({ runs: oneRun(50, 'critical') })])
    gate.poll()
    t.match(gate.report.own?.suspects, [{ state: 'not-run' }], JSON.stringify(progress))
  }
})

t.test('a revision does not pass between the start of the checks and their rerun', async t => {
  const gate = new Gate()
  gate.load('aaa')
  gate.now = 100
  gate.pollWithoutChecks()
  gate.now = 200
  gate.observe([checkOf({ runs: oneRun(50, 'passing') })])
  t.strictSame([gate.report.revisions[0]?.running, gate.report.pending], ['r0', Object.keys(idle)])
  gate.poll()
  t.strictSame([gate.report.revisions[0]?.running, gate.report.pending], ['aaa', []])
  t.match(gate.report.own?.suspects, [{ state: 'not-run' }])
})

t.test('external checks are observed until a revision is applied, and while one of them is suspect', async t => {
  const gate = new Gate()
  const own = checkOf({ key: 'own' })
  gate.observe([own])
  t.equal(awaitsExternalChecks(gate.state), false, 'a suspect check of the agent')
  gate.load('aaa')
  t.equal(awaitsExternalChecks(gate.state), true, 'a new revision')
  gate.now = 100
  gate.poll()
  gate.observe([own, checkOf({ node: 'db' })])
  t.equal(awaitsExternalChecks(gate.state), true, 'a suspect external check')
  for (const result of ['passing', 'critical'] as const) {
    gate.observe([own, checkOf({ node: 'db', runs: oneRun((gate.now += 10), result) })])
    t.equal(awaitsExternalChecks(gate.state), false, `no longer suspect, and ${result}`)
  }
  gate.restart()
  gate.load('bbb')
  gate.now += 100
  gate.poll()
  t.equal(awaitsExternalChecks(gate.state), false, 'restored checks that have not been observed')
})

t.test('an empty REVISION retains the running revision, and a deleted one ends it', async t => {
  const gate = new Gate()
  const apply = (revision: string | undefined) => {
    gate.load(revision)
    gate.now += 100
    gate.poll()
    return gate.report.revisions
  }
  t.strictSame(apply(''), [{ directory: 'conf', running: 'r0', onDisk: '' }])
  t.strictSame(apply(undefined), [])
  t.strictSame(gate.actionsOf('report').at(-1), { type: 'report', started: [] })
  t.strictSame(apply(''), [{ directory: 'conf', running: '', onDisk: '' }])
  t.strictSame(gate.actionsOf('persist-revision'), [
    { type: 'persist-revision', directory: 'conf', revision: undefined },
  ])
})

t.test('a file that changed more than five minutes before REVISION is no part of the deployment', async t => {
  for (const [loadedAt, suspects] of [
    [300_000, 1],
    [400_000, 0],
  ] as const) {
    const gate = new Gate()
    gate.observe([checkOf({ runs: oneRun(0, 'passing') })])
    gate.now = 200_000
    gate.observe([checkOf({ runs: oneRun(200_000, 'critical') })])
    gate.now = loadedAt
    gate.load('aaa', [50_000])
    gate.poll()
    t.equal(gate.report.own?.suspects.length, suspects)
  }
})

t.test('the sync is pending once, and only while a change waits for the catalog', async t => {
  for (const [syncLag, pending] of [
    [0, []],
    [5000, ['sync']],
  ] as const) {
    const gate = Object.assign(new Gate(), { now: 100, syncLag })
    gate.observe([checkOf({})])
    gate.poll()
    t.strictSame(gate.report.pending, pending)
    gate.observe([checkOf({ runs: oneRun(100, 'passing') })])
    t.strictSame([gate.report.pending, gate.state.isSettled], [pending, false])
  }
})
