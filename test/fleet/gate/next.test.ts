import t from 'tap'
import { RunRecord } from '../../../src/model/run-record.js'
import { EmptyArray } from '../../support/empty.js'
import { checkOf, Gate, idle } from './support.js'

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
