import t from 'tap'
import type { CheckStatus } from '../../../src/model/catalog/health.js'
import type { ObservedCheck } from '../../../src/model/observed-check.js'
import { RunRecord } from '../../../src/model/run-record.js'
import fc from '../../support/fast-check.js'
import { propertyRuns } from '../../support/property-runs.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { checkOf, Gate } from './support.js'

const directory = temporaryDirectory(t)

/**
 * An agent with one check, which a script of words drives. Time advances with each word. The gate polls only at the
 * words that say so, as on a busy agent.
 */
function machine(kind: ObservedCheck['kind'], options: { readonly revision?: null } = {}) {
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
  const gate = new Gate(directory, options)
  gate.checks = () => {
    const { id, version, ...running } = state
    const isEditInKey = kind === 'polled' || kind === 'watch'
    const identity = { key: isEditInKey ? `v${version}` : id, version: kind === 'ttl' ? `v${version}` : '' }
    return [checkOf({ ...identity, kind, id, ...(isStopped ? { isStopped } : running) })]
  }
  const run = (result: CheckStatus, startedAt = gate.now) => {
    // A template has no runner that would read the disk.
    if (kind === 'template') state.runs.add(startedAt, result)
    else gate.run(state.runs, result, startedAt)
    state.isCritical = result === 'critical'
  }
  /** The gate sees the checks before and after each change of their definitions. */
  const change = (apply: () => unknown) => () => [gate.runner.flush(), apply(), gate.runner.flush()]
  const words: Record<string, () => unknown> = {
    'start': () => undefined,
    'start-deregistered': () => (isStopped = true),
    'pass': () => run('passing'),
    'fail': () => run('critical'),
    'warn': () => run('warning'),
    'slow-pass': () => run('passing', gate.now - 15),
    'slow-fail': () => run('critical', gate.now - 15),
    'expire': () => (state.isCritical = true),
    'edit': change(() => Object.assign(state, { version: state.version + 1, runs: new RunRecord() })),
    'renumber': change(() => Object.assign(state, { id: 'c:1', runs: kind === 'ttl' ? new RunRecord() : state.runs })),
    'second-ttl': change(() => (state.hasShortId = false)),
    'deregister': change(() => (isStopped = true)),
    'reload': change(() => [(isStopped = false), (state.runs = new RunRecord())]),
    'drain': () => (state.isInMaintenance = true),
    'undrain': () => (state.isInMaintenance = false),
    // The agent has not loaded what these write.
    'write-empty': () => gate.write(''),
    'write-next': () => gate.write(`r${++revision}`),
    'write-same': () => gate.write(`r${revision}`),
    'load': () => gate.reload(),
    'report': () => gate.report,
    'empty': () => gate.load(''),
    'arrive': () => gate.load(`r${++revision}`),
    'revision': () => [words.arrive?.(), gate.poll()],
    'return': () => [gate.load(`r${revision}`), gate.poll()],
    'apply': () => gate.poll(),
    'stall': () => gate.poll({ obstacle: 'an invalid file' }),
    'stall-unsynced': () => gate.poll({ obstacle: 'an invalid file', busy: 'sync' }),
    'misrender': () => gate.poll({ obstacle: 'a failed template', busy: 'template' }),
    'render': () => gate.poll({ busy: 'template' }),
    'restart': () => [gate.runner.flush(), (state.runs = new RunRecord()), gate.restart()],
  }
  const play = (script: string): string => {
    for (const word of script.split(' ')) {
      gate.clock.stall(10)
      const action = words[word]
      if (action === undefined) throw new Error(`unknown word ${word}`)
      action()
    }
    const { suspects, unverified } = gate.report.own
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
  ['polled', 'pass empty pass', ''],
  ['polled', 'pass restart empty pass', ''],
  ['polled', 'pass fail empty warn revision warn', ''],
  ['polled', 'pass empty fail revision fail', 'holds failed'],
  ['polled', 'pass empty slow-fail revision fail', 'holds failed'],
  ['polled', 'pass empty warn revision warn', 'holds warning'],
  ['polled', 'pass warn empty fail revision warn', ''],
  ['polled', 'pass empty fail restart fail revision fail', 'holds failed'],
  ['polled', 'pass empty restart fail revision fail', 'holds failed'],
  ['polled', 'pass empty pass apply fail revision fail', 'holds failed'],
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
  ['polled', 'pass fail empty revision fail', 'failed-earlier'],
  ['polled', 'pass fail empty restart fail revision fail', 'failed-earlier'],
  ['polled', 'pass fail empty pass fail revision fail', 'holds failed'],
  ['polled', 'pass fail deregister reload fail revision fail', 'failed-earlier'],
  ['polled', 'pass fail deregister restart reload fail revision fail', 'failed-earlier'],
  ['polled', 'pass deregister empty reload fail revision fail', 'failed-earlier'],
  ['polled', 'pass deregister reload pass revision fail', 'holds failed'],
  ['polled', 'pass fail deregister revision', ''],
  ['polled', 'pass revision deregister', ''],
  ['polled', 'start-deregistered revision', ''],
  ['polled', 'pass revision fail deregister revision', 'holds failed'],
  ['polled', 'pass revision fail deregister reload fail', 'holds failed'],
  ['polled', 'pass fail deregister reload edit fail', 'holds failed'],
  ['container', 'start', 'holds not-run'],
  ['container', 'start fail revision', 'failed-earlier'],
  ['container', 'pass empty fail revision fail', 'failed-earlier'],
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
  ['tag', 'pass empty fail revision fail', 'holds tag-lost'],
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

const starts = [
  ['pass fail write-empty load revision fail', 'failed-earlier'],
  ['pass fail write-next apply load apply fail', 'failed-earlier'],
  ['pass warn write-empty warn revision warn', ''],
  ['pass write-empty fail load revision fail', 'holds failed'],
  ['pass write-empty fail write-next load apply fail', 'holds failed'],
  ['pass write-empty warn write-next load apply warn', 'holds warning'],
  ['pass write-empty slow-fail revision fail', 'holds failed'],
  ['pass write-empty restart fail revision fail', 'holds failed'],
  ['pass write-next fail load apply fail', 'holds failed'],
] as const

t.test('what is on the disk when a check gets worse decides the blame, also in the first deployment', async t => {
  for (const [script, expected] of starts) {
    t.equal(machine('polled').play(script), expected, script)
    t.equal(machine('polled', { revision: null }).play(script), expected, `without a revision: ${script}`)
  }
})

t.test('the same revision is new after an empty file that the agent has reported, but never loaded', async t => {
  t.equal(machine('polled').play('pass apply write-empty report write-same load apply'), 'holds not-run')
  t.equal(machine('polled').play('pass apply write-same load apply'), '')
})

t.test('however late the agent polls and loads, only a failure after the empty file is blamed', async t => {
  const noise = (...words: readonly string[]) =>
    fc.array(fc.constantFrom('apply', 'load', 'report', ...words), { maxLength: 5 })
  const scripts = fc.record({
    before: noise('pass', 'fail', 'warn', 'restart'),
    last: fc.constantFrom('pass', 'fail'),
    untilCopy: noise('restart'),
    untilFailure: noise('restart'),
    untilRevision: noise('fail', 'restart'),
    after: noise('fail', 'restart', 'stall', 'revision'),
    isFirst: fc.boolean(),
  })
  const property = fc.property(scripts, ({ before, last, untilCopy, untilFailure, untilRevision, after, isFirst }) => {
    const copy = ['write-empty', ...untilFailure, 'fail', ...untilRevision, 'write-next', ...after]
    const script = ['pass', 'apply', ...before, last, ...untilCopy, ...copy, 'load', 'apply', 'fail'].join(' ')
    const verdict = machine('polled', isFirst ? { revision: null } : {}).play(script)
    return verdict === (last === 'pass' ? 'holds failed' : 'failed-earlier')
  })
  t.doesNotThrow(() => fc.assert(property, { numRuns: propertyRuns(1000) }))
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
    t.equal(gate.reruns, expected, script)
  }
})
