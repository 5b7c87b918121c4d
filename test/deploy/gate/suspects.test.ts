import t from 'tap'
import type { ObservedCheck } from '../../../src/model/observed-check.js'
import { RunRecord } from '../../../src/model/run-record.js'
import { checkOf, Gate, idle, oneRun } from './support.js'

/** An agent with one check, which a script of words drives. Time advances with each word. */
function machine(kind: ObservedCheck['kind']) {
  const state = {
    id: 'c',
    version: 0,
    isCritical: false,
    isInMaintenance: false,
    hasShortId: true,
    runs: new RunRecord(),
  }
  let revision = 0
  let isStopped = false
  /** A file that is written again no longer shows its earlier change. */
  let writtenAt: number[] = []
  const observe = () => {
    const { id, version, ...running } = state
    const fields = isStopped ? { isStopped } : running
    const isEditInKey = kind === 'polled' || kind === 'watch'
    const identity = { key: isEditInKey ? `v${version}` : id, version: kind === 'ttl' ? `v${version}` : '' }
    gate.observe([checkOf({ ...identity, kind, id, ...fields })])
  }
  const gate = new Gate()
  const run = (hasSucceeded: boolean, startedAt = gate.now) => {
    state.runs.add(startedAt, hasSucceeded ? 'passing' : 'critical')
    state.isCritical = !hasSucceeded
  }
  const words: Record<string, () => unknown> = {
    'start': () => undefined,
    'pass': () => run(true),
    'fail': () => run(false),
    'slow-pass': () => run(true, gate.now - 15),
    'slow-fail': () => run(false, gate.now - 15),
    'warn': () => state.runs.add(gate.now, 'warning'),
    'expire': () => (state.isCritical = true),
    'edit': () => Object.assign(state, { version: state.version + 1, runs: new RunRecord() }),
    'renumber': () => Object.assign(state, { id: 'c:1', runs: kind === 'ttl' ? new RunRecord() : state.runs }),
    'second-ttl': () => (state.hasShortId = false),
    'arrive': () => [observe(), gate.load(`r${++revision}`, writtenAt)],
    'return': () => [observe(), gate.load(`r${revision}`, writtenAt), words.apply?.()],
    'load': () => [observe(), gate.load(`r${revision}`, writtenAt)],
    'empty': () => [observe(), gate.load('', writtenAt)],
    'write': () => (writtenAt = [gate.now]),
    'apply': () => [observe(), gate.poll()],
    'stall': () => gate.poll({ obstacles: ['an invalid file'] }),
    'stall-unsynced': () => gate.poll({ obstacles: ['an invalid file'], busy: { ...idle, sync: true } }),
    'misrender': () => gate.poll({ obstacles: ['a failed template'], busy: { ...idle, template: true } }),
    'render': () => gate.poll({ busy: { ...idle, template: true } }),
    'revision': () => [words.arrive?.(), words.apply?.()],
    'deregister': () => (isStopped = true),
    'reload': () => [(isStopped = false), (state.runs = new RunRecord())],
    'drain': () => (state.isInMaintenance = true),
    'undrain': () => (state.isInMaintenance = false),
    'restart': () => [(state.runs = new RunRecord()), gate.restart()],
    'old-release': () => gate.restart({ isUpgrade: true }),
  }
  const play = (script: string): string => {
    for (const word of script.split(' ')) {
      gate.now += 10
      const action = words[word]
      if (action === undefined) throw new Error(`unknown word ${word}`)
      action()
      observe()
    }
    const { suspects = [], unverified = [] } = gate.report.own ?? {}
    return [...suspects.map(one => `holds ${one.state}`), ...unverified.map(one => one.state)].join()
  }
  return { play, gate }
}

const table = [
  ['polled', 'start', 'holds not-run'],
  ['polled', 'start fail', 'holds failed'],
  ['polled', 'start pass', ''],
  ['polled', 'pass fail', 'failed-earlier'],
  ['polled', 'pass revision', 'holds not-run'],
  ['polled', 'pass revision slow-pass', 'holds not-run'],
  ['polled', 'pass revision pass', ''],
  ['polled', 'pass revision pass fail', 'failed-earlier'],
  ['polled', 'pass revision fail', 'holds failed'],
  ['polled', 'pass revision fail revision fail', 'holds failed'],
  ['polled', 'pass revision fail restart fail revision fail', 'holds failed'],
  ['polled', 'pass revision fail revision pass', ''],
  ['polled', 'pass revision fail revision', 'holds not-run'],
  ['polled', 'pass revision warn', 'holds warning'],
  ['polled', 'pass revision warn fail', 'holds failed'],
  ['polled', 'pass revision warn fail warn', 'holds warning'],
  ['polled', 'pass revision warn fail pass', ''],
  ['polled', 'pass arrive apply restart warn fail', 'holds failed'],
  ['polled', 'pass revision warn empty fail warn', 'holds warning'],
  ['polled', 'pass revision warn restart revision warn', 'holds warning'],
  ['polled', 'pass revision warn revision pass', ''],
  ['polled', 'pass warn restart revision warn', ''],
  ['polled', 'pass warn revision fail', 'holds failed'],
  ['polled', 'pass edit revision warn', ''],
  ['polled', 'pass edit warn revision warn', ''],
  ['polled', 'pass restart revision fail', 'holds failed'],
  ['polled', 'pass restart', 'holds not-run'],
  ['polled', 'pass restart pass', ''],
  ['polled', 'pass fail pass restart revision fail', 'holds failed'],
  ['polled', 'pass warn pass restart revision warn', 'holds warning'],
  ['polled', 'pass arrive fail revision fail', 'holds failed'],
  ['polled', 'pass arrive slow-fail apply fail', 'holds failed'],
  ['polled', 'pass arrive stall restart fail', 'holds failed'],
  ['polled', 'pass arrive pass apply', 'holds not-run'],
  ['polled', 'pass arrive pass fail apply fail', 'holds failed'],
  ['polled', 'pass fail revision', 'failed-earlier'],
  ['polled', 'pass fail restart revision fail', 'failed-earlier'],
  ['polled', 'pass fail renumber revision fail', 'failed-earlier'],
  ['polled', 'pass fail edit fail', 'holds failed'],
  ['polled', 'pass drain edit revision', 'maintenance'],
  ['polled', 'pass warn drain', ''],
  ['polled', 'pass drain edit revision pass', ''],
  ['polled', 'pass drain edit revision fail undrain', 'holds failed'],
  ['polled', 'pass write fail revision fail', 'holds failed'],
  ['polled', 'pass fail write revision fail', 'failed-earlier'],
  ['polled', 'pass fail restart write fail revision fail', 'failed-earlier'],
  ['polled', 'pass write fail load', 'failed-earlier'],
  ['polled', 'pass write pass fail revision fail', 'holds failed'],
  ['polled', 'pass write fail arrive arrive apply fail', 'holds failed'],
  ['polled', 'pass write fail arrive empty revision fail', 'holds failed'],
  ['polled', 'pass empty pass', ''],
  ['polled', 'pass restart empty pass', ''],
  ['polled', 'pass fail empty warn revision warn', ''],
  ['polled', 'pass warn revision write fail empty warn', ''],
  ['polled', 'pass empty write fail write revision fail', 'holds failed'],
  ['polled', 'pass write fail empty write revision fail', 'holds failed'],
  ['polled', 'pass write warn empty write revision warn', 'holds warning'],
  ['polled', 'pass empty slow-fail write revision fail', 'holds failed'],
  ['polled', 'pass empty warn write revision warn', 'holds warning'],
  ['polled', 'pass warn empty fail revision warn', ''],
  ['polled', 'pass empty fail restart fail write revision fail', 'holds failed'],
  ['polled', 'pass empty restart fail write revision fail', 'holds failed'],
  ['polled', 'pass empty pass apply fail write revision fail', 'holds failed'],
  ['polled', 'pass empty fail return fail', 'holds failed'],
  ['polled', 'pass arrive stall pass fail empty apply revision fail', 'failed-earlier'],
  ['polled', 'pass arrive stall fail empty apply revision fail', 'holds failed'],
  ['polled', 'pass arrive stall pass fail stall apply fail', 'failed-earlier'],
  ['polled', 'pass arrive stall pass stall fail apply fail', 'holds failed'],
  ['polled', 'pass arrive misrender pass fail misrender render apply fail', 'failed-earlier'],
  ['polled', 'pass arrive misrender pass render fail render apply fail', 'holds failed'],
  ['polled', 'pass arrive render pass stall fail stall apply fail', 'holds failed'],
  ['polled', 'pass arrive stall-unsynced pass fail stall-unsynced apply fail', 'holds failed'],
  ['polled', 'pass fail arrive render apply fail', 'failed-earlier'],
  ['polled', 'pass stall', ''],
  ['polled', 'pass arrive apply pass stall', ''],
  ['polled', 'pass empty return', 'holds not-run'],
  ['polled', 'pass empty revision pass fail', 'failed-earlier'],
  ['polled', 'pass fail empty write revision fail', 'failed-earlier'],
  ['polled', 'pass fail empty restart fail revision fail', 'failed-earlier'],
  ['polled', 'pass fail empty pass fail revision fail', 'holds failed'],
  ['polled', 'pass write pass fail empty revision fail', 'failed-earlier'],
  ['polled', 'pass fail deregister reload fail revision fail', 'failed-earlier'],
  ['polled', 'pass fail deregister restart reload fail revision fail', 'failed-earlier'],
  ['polled', 'pass deregister empty reload fail revision fail', 'failed-earlier'],
  ['polled', 'pass deregister reload pass revision fail', 'holds failed'],
  ['polled', 'pass fail deregister revision', ''],
  ['polled', 'pass revision deregister', ''],
  ['polled', 'deregister revision', ''],
  ['polled', 'pass revision fail deregister revision', 'holds failed'],
  ['polled', 'pass write fail deregister revision', 'holds failed'],
  ['polled', 'pass revision fail deregister reload fail', 'holds failed'],
  ['polled', 'pass fail deregister reload edit fail', 'holds failed'],
  ['polled', 'old-release fail revision fail', 'failed-earlier'],
  ['container', 'start', 'holds not-run'],
  ['container', 'start fail revision', 'failed-earlier'],
  ['container', 'pass empty fail revision fail', 'failed-earlier'],
  ['container', 'pass write fail revision fail', 'failed-earlier'],
  ['ttl', 'start revision', 'unreported'],
  ['ttl', 'start revision expire', 'holds awaits-report'],
  ['ttl', 'start fail', 'holds failed'],
  ['ttl', 'pass revision', ''],
  ['ttl', 'pass revision expire', 'failed-earlier'],
  ['ttl', 'pass expire deregister reload revision', 'failed-earlier'],
  ['ttl', 'pass edit revision', ''],
  ['ttl', 'pass edit revision expire', 'holds awaits-report'],
  ['ttl', 'pass renumber revision', 'holds awaits-report'],
  ['ttl', 'pass renumber revision restart edit revision', 'holds awaits-report'],
  ['ttl', 'pass renumber revision pass', ''],
  ['ttl', 'pass restart renumber revision', 'holds awaits-report'],
  ['ttl', 'start edit restart pass restart', ''],
  ['ttl', 'pass second-ttl revision', 'holds awaits-report'],
  ['ttl', 'pass second-ttl revision pass', ''],
  ['tag', 'start fail revision fail', ''],
  ['tag', 'pass empty fail write revision fail', 'holds tag-lost'],
  ['tag', 'pass fail edit revision fail', ''],
  ['tag', 'pass edit revision', 'holds not-run'],
  ['tag', 'pass edit revision fail', 'holds tag-lost'],
  ['template', 'pass revision', ''],
  ['template', 'start', ''],
  ['template', 'pass fail revision', ''],
  ['template', 'pass fail restart fail empty revision', ''],
  ['template', 'pass empty fail revision', 'holds failed'],
  ['template', 'empty fail revision restart fail revision', 'holds failed'],
  ['template', 'pass arrive stall fail apply', 'holds failed'],
  ['template', 'pass empty fail revision pass', ''],
  ['watch', 'start', 'holds not-run'],
  ['watch', 'start fail restart fail', 'holds failed'],
  ['watch', 'pass revision fail', ''],
  ['watch', 'pass restart', ''],
  ['watch', 'pass fail edit fail', 'holds failed'],
] as const

t.test('a check is suspect from a change until it next succeeds', async t => {
  for (const [kind, script, expected] of table) t.equal(machine(kind).play(script), expected, `${kind}: ${script}`)
})

t.test('the checks run again once for each revision, and after a restart only if one is suspect', async t => {
  const reruns = {
    'pass apply': 0,
    'pass arrive': 0,
    'pass revision apply': 1,
    'pass restart apply': 0,
    'edit restart apply': 1,
  }
  for (const [script, expected] of Object.entries(reruns)) {
    const { play, gate } = machine('polled')
    play(script)
    t.equal(gate.actionsOf('rerun-checks').length, expected, script)
  }
})

t.test('a report has one finding for each service, and a last one for all that do not fit', async t => {
  const gate = new Gate()
  gate.observe(Array.from({ length: 40 }, (_, i) => checkOf({ key: `c${i}`, id: `c${i}`, service: `s${i >> 1}` })))
  t.match(gate.report.own?.suspects.slice(14), [{ id: 'c28' }, { id: /^$/, service: /^$/, state: 'not-run' }])
})

t.test('a run with the same result changes nothing, and is not persisted', async t => {
  const gate = new Gate()
  const runs = new RunRecord()
  const pass = () => {
    runs.add((gate.now += 10), 'passing')
    gate.observe([checkOf({ runs })])
    return [gate.state.checks, gate.actionsOf('persist-check').length]
  }
  const [checks] = pass()
  const [later, writes] = pass()
  t.equal(later, checks)
  t.equal(writes, 1)
})

t.test('the records have the format of 0.7.0', async t => {
  const gate = new Gate()
  gate.observe([checkOf({ key: 'ttl c', kind: 'ttl', version: 'v' }), checkOf({})])
  t.strictSame(Object.fromEntries(gate.records), {
    'c': '{"version":"","reason":"added","isFailing":true,"isWarning":false}',
    'ttl c': String.raw`{"version":"v","ttlOwner":"[\"\",\"web\"]","reason":"added","isFailing":true,"isWarning":false}`,
  })
})

t.test('a check that has passed between two observations is no longer suspect, even if it fails now', async t => {
  const { play, gate } = machine('polled')
  play('pass revision')
  const runs = oneRun(100, 'passing')
  runs.add(110, 'critical')
  gate.observe([checkOf({ key: 'v0', runs })])
  t.strictSame(gate.report.own?.suspects, [])
})

t.test('a success ends a suspicion even if the runs have no time of a pass, as on an external node', async t => {
  const { play, gate } = machine('polled')
  play('pass revision')
  gate.observe([checkOf({ key: 'v0', runs: { latestAt: 100, succeededAt: 100, failingSince: undefined } })])
  t.strictSame(gate.report.own?.suspects, [])
})

t.test('a TTL check counts as renamed only if it is new and replaces a TTL check', async t => {
  const ttl = (key: string, version = '') => checkOf({ key, kind: 'ttl', version })
  const table = [
    ['it replaces a TTL check', [ttl('old')], ['awaits-report']],
    ['it replaces an HTTP check', [checkOf({ key: 'old' })], []],
    ['it is edited while another one is removed', [ttl('old'), ttl('c', 'v1')], []],
  ] as const
  for (const [what, before, expected] of table) {
    const gate = new Gate()
    gate.observe(before.map(check => ({ ...check, runs: oneRun(0, 'passing') })))
    gate.observe([ttl('c', 'v2')])
    t.strictSame(
      gate.report.own?.suspects.map(({ state }) => state),
      expected,
      what,
    )
  }
})

t.test('the removal of a check deletes only its own record and finding', async t => {
  const gate = new Gate()
  gate.observe(['db', 'web'].map(name => checkOf({ key: name, service: name })))
  gate.observe([], ['db', 'unknown'])
  t.strictSame([...gate.records.keys()], ['web'])
  t.strictSame(gate.report.own.suspects, [{ state: 'not-run', kind: 'check', id: 'c', service: 'web', node: '' }])
})

t.test('a check is suspect if its record is damaged, or if the first revision after an upgrade adds it', async t => {
  const damaged = new Gate()
  damaged.records.set('c', '{"vers')
  damaged.restart()
  const upgraded = new Gate()
  upgraded.restart({ isUpgrade: true })
  upgraded.load('aaa')
  for (const gate of [damaged, upgraded]) {
    gate.observe([checkOf({ runs: oneRun(0, 'critical') })])
    t.match(gate.report.own?.suspects, [{ state: 'failed' }])
  }
})

t.test('a copy is not blamed for a file that a check has passed with, whatever other checks do', async t => {
  const gate = new Gate()
  const runs = new RunRecord()
  const old = checkOf({ key: 'old', service: 'db', runs: oneRun(0, 'critical') })
  const expired = checkOf({ key: 'ttl', kind: 'ttl', runs: oneRun(0, 'passing'), isCritical: true })
  gate.restart({ isUpgrade: true })
  for (const result of ['passing', 'critical'] as const) {
    runs.add((gate.now += 100), result)
    gate.observe([old, expired, checkOf({ runs })])
  }
  gate.load('', [50])
  t.strictSame(gate.report.own?.suspects, [])
})
