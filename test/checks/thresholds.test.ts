import t from 'tap'
import { applyThresholds, initialCounts } from '../../src/checks/thresholds.js'
import type { CheckResult } from '../../src/checks/index.js'
import fc from '../support/fast-check.js'

const results: Readonly<Record<string, CheckResult>> = {
  p: { status: 'passing', output: '' },
  w: { status: 'warning', output: '' },
  c: { status: 'critical', output: '' },
}

/** Feeds results by letter; gives the reported status of each by letter, `-` for none. */
function reported(sequence: string, success: number, critical: number, warning = 0): string {
  let counts = initialCounts
  let out = ''
  for (const letter of sequence) {
    const result = results[letter]
    if (result === undefined) throw new Error(letter)
    const step = applyThresholds(
      { successBeforePassing: success, failuresBeforeCritical: critical, failuresBeforeWarning: warning },
      counts,
      result,
    )
    counts = step.counts
    out += step.report?.charAt(0) ?? '-'
  }
  return out
}

for (const [name, sequence, expected, success, critical, warning] of [
  ['without success or failure thresholds, every check result is reported', 'pcwpc', 'pcwpc', 0, 0, 0],
  ['success and failure thresholds of 1 report every check result', 'pcwpc', 'pcwpc', 1, 1, 1],
  ['the first result of a check is reported immediately if critical', 'cccc', 'cccc', 0, 3, 0],
  ['the first result of a check is reported immediately if passing', 'pp', 'pp', 5, 0, 0],
  ['a check turns critical after enough consecutive failures', 'pcccc', 'p--cc', 0, 3, 0],
  ['a success resets the count towards failures_before_critical', 'pccpccc', 'p--p--c', 0, 3, 0],
  ['warning results count towards success_before_passing', 'cpwp', 'c--p', 3, 0, 0],
  ['a failure resets the count towards success_before_passing', 'cppcppp', 'c--c--p', 3, 0, 0],
  ['with failures_before_warning, a failing check warns before it turns critical', 'pccccc', 'p-wwcc', 0, 4, 2],
  ['failures_before_warning above failures_before_critical has no effect', 'pccc', 'p-cc', 0, 2, 5],
] as const) {
  void t.test(name, t => {
    t.equal(reported(sequence, success, critical, warning), expected)
    t.end()
  })
}

void t.test('a check changes status only after the configured number of failures or successes in a row', t => {
  fc.assert(
    fc.property(
      fc.array(fc.constantFrom('p', 'w', 'c'), { minLength: 1, maxLength: 60 }),
      fc.nat(5),
      fc.nat(5),
      (letters, success, critical) => {
        const out = reported(letters.join(''), success, critical)
        return [...out].every((report, i) => {
          if (report === '-' || i === 0) return true
          const failing = report === 'c'
          const needed = Math.max(1, failing ? critical : success)
          const run = letters.slice(0, i + 1)
          const sameSort = run.length - 1 - run.findLastIndex(letter => (letter === 'c') !== failing)
          // The counters start full, so results apply at once until the first opposite result.
          return sameSort >= needed || sameSort === run.length
        })
      },
    ),
  )
  t.end()
})
