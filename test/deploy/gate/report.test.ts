import t from 'tap'
import { allSteps } from '../../../src/deploy/gate/progress.js'
import type { ObservedCheck } from '../../../src/model/observed-check.js'
import { RunRecord } from '../../../src/model/run-record.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { checkOf, Gate, oneRun } from './support.js'

const directory = temporaryDirectory(t)
const finding = { state: 'not-run', kind: 'check', id: 'c', service: 'web', node: '' }

function observe(gate: Gate, checks: readonly ObservedCheck[]): Gate {
  gate.checks = () => checks
  gate.poll()
  return gate
}

const gateWith = (checks: readonly ObservedCheck[]): Gate => observe(new Gate(directory), checks)

t.test('only the leader reports the checks of external nodes, apart from its own', async t => {
  const gate = gateWith([checkOf({}), checkOf({ key: 'db', node: 'db' })])
  t.equal(gate.report.external, undefined)
  gate.isLeader = true
  t.strictSame(gate.report.own, { suspects: [finding], unverified: [] })
  t.strictSame(gate.report.external, { suspects: [{ ...finding, node: 'db' }], unverified: [] })
})

t.test('an agent whose checks do not run reports every step as pending, and no findings', async t => {
  const gate = Object.assign(gateWith([checkOf({})]), { isLeader: true, checks: () => undefined })
  const { pending, own, external } = gate.report
  t.strictSame([pending, own, external], [allSteps, { suspects: [], unverified: [] }, undefined])
})

t.test('a REVISION that differs from the loaded one waits for a reload', async t => {
  for (const revision of ['aaa', undefined]) {
    const gate = gateWith([])
    gate.write(revision)
    t.strictSame(gate.report.pending, ['reload'])
    t.strictSame(gate.report.revisions, [{ directory, running: 'r0', onDisk: revision ?? '' }])
  }
})

t.test('a revision has work pending from its arrival on the disk until a poll after its load', async t => {
  const gate = gateWith([])
  gate.write('aaa')
  gate.poll({ obstacle: 'a setting of the previous revision' })
  t.strictSame(gate.report.pending, ['reload'])
  gate.reload()
  t.strictSame(gate.report.pending, allSteps)
  gate.poll({ obstacle: 'a setting' })
  t.strictSame(gate.report.pending, [])
})

t.test('the age of a revision starts when it is applied, and again when a suspect check succeeds', async t => {
  const runs = oneRun(0, 'passing')
  const gate = gateWith([checkOf({ runs })])
  t.equal(gate.report.revisionAge, undefined)
  gate.load('aaa')
  gate.poll()
  const ages = (['critical', 'passing', 'passing'] as const).map(result => {
    gate.run(runs, result)
    gate.poll()
    return gate.report.revisionAge
  })
  t.strictSame(ages, [10, 0, 10])
})

t.test('each lost tag of a service is a finding', async t => {
  const runs = oneRun(0, 'passing')
  const gate = gateWith(['blue', 'main'].map(id => checkOf({ key: id, id, kind: 'tag', runs })))
  gate.load('aaa')
  gate.poll()
  gate.run(runs, 'critical')
  t.strictSame(
    gate.report.own.suspects,
    ['blue', 'main'].map(id => ({ ...finding, state: 'tag-lost', kind: 'tag', id })),
  )
})

t.test('failures come first, and a list is cut only if it has more than 16 findings', async t => {
  const suspects = (count: number) => {
    const waiting = Array.from({ length: count - 1 }, (_, i) => checkOf({ key: `c${i}`, service: `s${i}` }))
    return gateWith([...waiting, checkOf({ runs: oneRun(0, 'critical') })]).report.own.suspects
  }
  t.strictSame(suspects(16).slice(15), [{ ...finding, service: 's14' }])
  t.strictSame(suspects(17).slice(15), [{ ...finding, id: '', service: '' }])
  t.strictSame(suspects(40)[0], { ...finding, state: 'failed' })
})

t.test('a report has one finding for each service', async t => {
  const checks = Array.from({ length: 40 }, (_, i) => checkOf({ key: `c${i}`, id: `c${i}`, service: `s${i >> 1}` }))
  t.match(gateWith(checks).report.own.suspects.slice(14), [{ id: 'c28' }, { id: /^$/, service: /^$/ }])
})

t.test('a run with the same result is not persisted', async t => {
  const runs = oneRun(0, 'passing')
  const gate = gateWith([checkOf({ runs })])
  gate.run(runs, 'passing')
  gate.poll()
  t.equal(gate.records.suspects.writes, 1)
})

t.test('the records have the format of 0.8.0', async t => {
  const gate = gateWith([checkOf({ key: 'ttl c', kind: 'ttl', version: 'v' }), checkOf({})])
  t.strictSame(Object.fromEntries(gate.records.suspects), {
    'c': '{"version":"","reason":"added","isFailing":true,"isWarning":false}',
    'ttl c': String.raw`{"version":"v","ttlOwner":"[\"\",\"web\"]","reason":"added","isFailing":true,"isWarning":false}`,
  })
})

t.test('a restored record decides what a warning or a failure means', async t => {
  const table = [
    ['{"version":"","reason":"passed","isFailing":false,"isWarning":true}', 'warning', ['warning']],
    ['{"version":"","reason":"warned","isFailing":true,"isWarning":false}', 'warning', []],
    ['{"version":"","reason":"edited","isFailing":true,"isWarning":false}', 'critical', ['failed']],
    ['{"version":"","isFailing":true,"isWarning":false}', 'critical', []],
    ['{"vers', 'critical', ['failed']],
  ] as const
  for (const [record, result, expected] of table) {
    const gate = new Gate(directory)
    gate.records.suspects.set('c', record)
    gate.restart()
    const { suspects } = observe(gate, [checkOf({ runs: oneRun(0, result) })]).report.own
    t.strictSame(
      suspects.map(({ state }) => state),
      expected,
      record,
    )
  }
})

t.test('a TTL check counts as renamed only if it is new and replaces a TTL check', async t => {
  const ttl = (key: string, version = '') => checkOf({ key, kind: 'ttl', version })
  const table = [
    ['it replaces a TTL check', [ttl('old')], ['awaits-report']],
    ['it replaces an HTTP check', [checkOf({ key: 'old' })], []],
    ['it is edited while another one is removed', [ttl('old'), ttl('c', 'v1')], []],
  ] as const
  for (const [what, before, expected] of table) {
    const gate = gateWith(before.map(check => ({ ...check, runs: oneRun(0, 'passing') })))
    const { suspects } = observe(gate, [ttl('c', 'v2')]).report.own
    t.strictSame(
      suspects.map(({ state }) => state),
      expected,
      what,
    )
  }
})

t.test('the removal of a check deletes only its own record and finding', async t => {
  const db = checkOf({ key: 'db', service: 'db' })
  const web = checkOf({ key: 'web' })
  const gate = observe(gateWith([db, web]), [web])
  t.strictSame([[...gate.records.suspects.keys()], gate.report.own.suspects], [['web'], [finding]])
})

t.test('a report has the digests of up to 100 passing checks of its own instances', async t => {
  const passing = (id: string, fields: Partial<ObservedCheck> = {}) =>
    checkOf({ key: id, id, runs: oneRun(0, 'passing'), ...fields })
  const gate = gateWith([
    passing('polled'),
    passing('ttl', { kind: 'ttl' }),
    passing('expired', { kind: 'ttl', isCritical: true }),
    passing('warns', { runs: oneRun(0, 'warning') }),
    passing('new', { runs: new RunRecord() }),
    passing('of the node', { service: '' }),
    passing('external', { node: 'db' }),
    passing('tag', { kind: 'tag' }),
  ])
  t.strictSame(gate.report.passing, ['#polled', '#ttl'])
  gate.load('aaa')
  gate.poll()
  t.strictSame(gate.report.passing, ['#polled', '#ttl'], 'also while they are retested')
  t.equal(gateWith(Array.from({ length: 150 }, (_, i) => passing(`c${i}`))).report.passing?.length, 100)
})
