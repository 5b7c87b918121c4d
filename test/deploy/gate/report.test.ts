import t from 'tap'
import { reportOf } from '../../../src/deploy/gate/report.js'
import { checkOf, Gate, oneRun } from './support.js'

const finding = { state: 'not-run', kind: 'check', id: 'c', service: 'web', node: '' }
const noFindings = { suspects: [], unverified: [] }

t.test('only the leader reports the checks of external nodes, apart from its own', async t => {
  const gate = new Gate()
  gate.observe([checkOf({}), checkOf({ key: 'db', node: 'db' })])
  t.equal(gate.report.external, undefined)
  gate.isLeader = true
  gate.poll()
  t.strictSame(gate.report.own, { suspects: [finding], unverified: [] })
  t.strictSame(gate.report.external, { suspects: [{ ...finding, node: 'db' }], unverified: [] })
})

t.test('an agent whose checks do not run reports every step as pending, and no findings', async t => {
  const gate = new Gate()
  const expected = [['sync', 'removal', 'declared', 'template'], noFindings, undefined]
  const reported = () => [gate.report.pending, gate.report.own, gate.report.external]
  t.strictSame(reported(), expected, 'starting')
  Object.assign(gate, { now: 100, isLeader: true })
  gate.observe([checkOf({})])
  gate.poll()
  gate.pollWithoutChecks()
  t.strictSame(reported(), expected, 'stopping')
})

t.test('a REVISION that differs from the loaded one waits for a reload', async t => {
  for (const revision of ['aaa', undefined]) {
    const gate = new Gate()
    gate.write(revision)
    gate.poll()
    t.strictSame(gate.report.pending, ['reload'])
    t.strictSame(gate.report.revisions, [{ directory: 'conf', running: 'r0', onDisk: revision ?? '' }])
  }
})

t.test('the age of a revision starts when it is applied, and again when a suspect check succeeds', async t => {
  const gate = new Gate()
  const ageAt = (now: number) => reportOf({ ...gate.state, readings: { ...gate.state.readings, now } }).revisionAge
  gate.observe([checkOf({ runs: oneRun(0, 'passing') })])
  t.equal(ageAt(50), undefined)
  gate.load('aaa')
  gate.now = 100
  gate.poll()
  gate.now = 150
  gate.observe([checkOf({ runs: oneRun(150, 'critical') })])
  t.equal(ageAt(150), 50, 'a failure does not count')
  gate.now = 200
  gate.observe([checkOf({ runs: oneRun(200, 'passing') })])
  t.equal(ageAt(210), 10)
  gate.now = 300
  gate.observe([checkOf({ runs: oneRun(300, 'passing') })])
  t.equal(ageAt(300), 100, 'a later success does not count')
})

t.test('each lost tag of a service is a finding', async t => {
  const gate = new Gate()
  const tags = (result: 'passing' | 'critical') =>
    ['blue', 'main'].map(id => checkOf({ key: id, id, kind: 'tag', runs: oneRun(gate.now, result) }))
  gate.observe(tags('passing'))
  gate.load('aaa')
  gate.now = 100
  gate.poll()
  gate.observe(tags('critical'))
  t.strictSame(
    gate.report.own?.suspects,
    ['blue', 'main'].map(id => ({ ...finding, state: 'tag-lost', kind: 'tag', id })),
  )
})

t.test('failures come first, and a list is cut only if it has more than 16 findings', async t => {
  const suspects = (count: number) => {
    const gate = new Gate()
    const waiting = Array.from({ length: count - 1 }, (_, i) => checkOf({ key: `c${i}`, service: `s${i}` }))
    gate.observe([...waiting, checkOf({ runs: oneRun(0, 'critical') })])
    return gate.report.own?.suspects ?? []
  }
  t.strictSame(suspects(16).slice(15), [{ ...finding, service: 's14' }])
  t.strictSame(suspects(17).slice(15), [{ ...finding, id: '', service: '' }])
  t.strictSame(suspects(40)[0], { ...finding, state: 'failed' })
})
