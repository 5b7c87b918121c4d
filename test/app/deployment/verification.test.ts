import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { noPersistence } from '../../../src/agent/index.js'
import { findingsOf } from '../../../src/app/deployment/findings.js'
import { Verification } from '../../../src/app/deployment/verification.js'
import type { ObservedCheck } from '../../../src/model/observed-check.js'
import { noRuns, RunRecord } from '../../../src/model/run-record.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

/** An agent with one check, which a script of words drives. Time advances with each word. */
function machine(kind: ObservedCheck['kind'], configPaths: string[] = []) {
  const state = { time: 0, id: 'c', version: 0, isCritical: false, isInMaintenance: false, runs: new RunRecord() }
  const persistence = { ...noPersistence() }
  const clock = { monotonic: () => state.time, now: () => Date.now() }
  const observeChecks = (): ObservedCheck[] => {
    const { id, version, runs, isCritical, isInMaintenance } = state
    const isEditInKey = kind === 'polled' || kind === 'watch'
    const identity = { key: isEditInKey ? `v${version}` : id, version: kind === 'ttl' ? `v${version}` : '' }
    return [{ ...identity, kind, id, service: 'web', runs, isCritical, isInMaintenance }]
  }
  const counts = { reruns: 0 }
  const open = () =>
    new Verification({
      agent: { observeChecks, rerunChecks: () => counts.reruns++, configPaths, revisionFiles: [{}] },
      watches: { observe: () => [], retry: () => undefined },
      persistence,
      clock,
    } as never)
  let verification: Verification | undefined
  const current = () => (verification ??= open())
  const run = (hasSucceeded: boolean, startedAt = state.time) => {
    state.runs.add(startedAt, hasSucceeded ? 'passing' : 'critical')
    state.isCritical = !hasSucceeded
  }
  const words: Record<string, () => unknown> = {
    'pass': () => run(true),
    'fail': () => run(false),
    'slow-pass': () => run(true, state.time - 15),
    'warn': () => state.runs.add(state.time, 'warning'),
    'expire': () => (state.isCritical = true),
    'edit': () => Object.assign(state, { version: state.version + 1, runs: new RunRecord() }),
    'renumber': () => Object.assign(state, { id: 'c:1', runs: kind === 'ttl' ? new RunRecord() : state.runs }),
    'arrive': () => current().revisionArrived(),
    'apply': () => current().filesApplied(),
    'revision': () => [current().revisionArrived(), current().filesApplied()],
    'drain': () => (state.isInMaintenance = true),
    'undrain': () => (state.isInMaintenance = false),
    'restart': () => [(state.runs = new RunRecord()), (verification = open())],
    'old-release': () => (persistence.restore = () => ({ statuses: new Map([['c', {}]]) }) as never),
  }
  const play = (script: string): string => {
    for (const word of script.split(' ')) {
      state.time += 10
      words[word]?.()
      current().result()
    }
    const { suspects = [], unverified = [] } = current().result()?.own ?? {}
    return [...suspects.map(one => `holds ${one.state}`), ...unverified.map(one => one.state)].join()
  }
  return { play, counts }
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
  ['polled', 'pass revision warn', 'holds warning'],
  ['polled', 'pass revision warn restart revision warn', 'holds warning'],
  ['polled', 'pass revision warn revision pass', ''],
  ['polled', 'pass warn restart revision warn', ''],
  ['polled', 'pass warn revision fail', 'holds failed'],
  ['polled', 'pass edit revision warn', ''],
  ['polled', 'pass edit warn revision warn', ''],
  ['polled', 'pass restart revision fail', 'holds failed'],
  ['polled', 'pass arrive fail revision fail', 'holds failed'],
  ['polled', 'pass arrive pass apply', 'holds not-run'],
  ['polled', 'pass arrive pass fail apply fail', 'holds failed'],
  ['polled', 'pass fail revision', 'failed-earlier'],
  ['polled', 'pass fail restart revision fail', 'failed-earlier'],
  ['polled', 'pass fail renumber revision fail', 'failed-earlier'],
  ['polled', 'pass fail edit fail', 'holds failed'],
  ['polled', 'pass drain edit revision', 'maintenance'],
  ['polled', 'pass drain edit revision pass', ''],
  ['polled', 'pass drain edit revision fail undrain', 'holds failed'],
  ['polled', 'old-release fail revision fail', 'failed-earlier'],
  ['container', 'start', 'holds not-run'],
  ['container', 'start fail revision', 'failed-earlier'],
  ['ttl', 'start revision', 'unreported'],
  ['ttl', 'start revision expire', 'holds awaits-report'],
  ['ttl', 'start fail', 'holds failed'],
  ['ttl', 'pass revision', ''],
  ['ttl', 'pass revision expire', 'failed-earlier'],
  ['ttl', 'pass edit revision', ''],
  ['ttl', 'pass edit revision expire', 'holds awaits-report'],
  ['ttl', 'pass renumber revision', 'holds awaits-report'],
  ['ttl', 'pass renumber revision restart edit revision', 'holds awaits-report'],
  ['ttl', 'pass renumber revision pass', ''],
  ['tag', 'start fail revision fail', ''],
  ['tag', 'pass fail edit revision fail', ''],
  ['tag', 'pass edit revision', 'holds not-run'],
  ['tag', 'pass edit revision fail', 'holds tag-lost'],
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
    const { play, counts } = machine('polled')
    play(script)
    t.equal(counts.reruns, expected, script)
  }
})

t.test('a failure between the copy of a script and of REVISION is blamed on the deployment', async t => {
  for (const isCopiedFirst of [true, false]) {
    const directory = temporaryDirectory(t, { scripts: { 'db.sh': '' } })
    const tick = async () => {
      const before = Date.now()
      await until('the clock of the file system has advanced', () => Date.now() > before + 50)
    }
    const runs = new RunRecord()
    const check = { key: 'k', kind: 'polled', id: 'c', service: '', runs }
    await tick()
    const verification = new Verification({
      agent: { observeChecks: () => [check], configPaths: [directory] },
      watches: { observe: () => [] },
      persistence: noPersistence(),
      clock: { monotonic: Date.now, now: Date.now },
    } as never)
    runs.add(Date.now(), 'passing')
    verification.result()
    const copy = () => fs.writeFileSync(path.join(directory, 'scripts/db.sh'), 'exit 2')
    const fail = () => runs.add(Date.now(), 'critical')
    for (const step of isCopiedFirst ? [copy, fail] : [fail, copy]) await tick().then(step)
    verification.revisionArrived()
    t.equal(verification.result()?.own?.suspects.length, Number(isCopiedFirst))
  }
})

t.test('a report has one finding for each service, and a last one for all that do not fit', async t => {
  const checks = Array.from({ length: 40 }, (_, i) => ({
    kind: 'polled',
    id: `c${i}`,
    service: `s${i >> 1}`,
    runs: noRuns,
  }))
  const { suspects } = findingsOf(checks as never, () => undefined)
  t.match(suspects.slice(14), [{ id: 'c28' }, { id: /^$/, service: /^$/, state: 'not-run' }])
})
