// The lines that end a test run.
import { findTests, isRecordedCase, isUnitTest, suiteOf } from './suites.mjs'

/** Starts the reason of a skip that CI accepts, here and in test/support/needs.ts. */
export const otherPlatform = 'other platform: '

const count = (number, noun) => `${number} ${noun}${number === 1 ? '' : 's'}`

/** Such as "12 files and 3 recorded cases". */
function describe(tests) {
  const cases = tests.filter(isRecordedCase).length
  const files = tests.length - cases
  const parts = [files > 0 && count(files, 'file'), cases > 0 && count(cases, 'recorded Consul case')]
  return parts.filter(Boolean).join(' and ') || 'no files'
}

/**
 * Returns the `text` that lists the skipped tests, the failed files and the totals, and whether the run has `passed`.
 * @param advice paragraphs to show before the totals
 */
export function summarize({ results, tests, advice, skipsFail }) {
  const allSkips = results.flatMap(({ name, skips }) => skips.map(reason => `  ${name}: ${reason}`))
  const foreign = allSkips.filter(line => line.includes(otherPlatform))
  const skips = allSkips.filter(line => !foreign.includes(line))
  // A CI service may show only the end of a long log, so each failed file has the start of its first error.
  const failures = results.flatMap(({ name, errors: [first] }) =>
    first === undefined ? [] : `  ${name}: ${first.split('\n')[0].slice(0, 300)}`,
  )
  const total = countOf => results.reduce((sum, result) => sum + countOf(result), 0)
  const passed = total(result => result.passed)
  // A file that fails outside of its tests counts as one failed test.
  const failed = total(result => result.failed || Math.sign(result.errors.length)) + (skipsFail ? skips.length : 0)
  const skipCount = (skipsFail ? foreign : allSkips).length
  const paragraphs = [
    foreign.length > 0 && `not for this platform:\n${foreign.join('\n').replaceAll(otherPlatform, '')}`,
    skips.length > 0 && `skipped${skipsFail ? ', which is a failure in CI' : ''}:\n${skips.join('\n')}`,
    ...advice,
    failures.length > 0 && `failed:\n${failures.join('\n')}`,
    `Tests of ${describe(tests)}:\n${passed} passed, ${failed} failed${skipCount === 0 ? '' : `, ${skipCount} skipped`}`,
  ]
  return { text: paragraphs.filter(Boolean).join('\n\n'), passed: failed === 0 && passed + allSkips.length > 0 }
}

/** Says which tests a run of the quick suite or of folders has left out, and how to run them. Empty if none. */
export function leftOut({ isQuickSuite, paths, tests }) {
  const omitted = [...new Set((isQuickSuite ? ['test'] : paths).flatMap(findTests))].filter(one => !tests.includes(one))
  const [extended, long] = ['extended', 'long'].map(suite => omitted.filter(file => suiteOf(file) === suite))
  if (!isQuickSuite)
    return long.length === 0
      ? ''
      : `Left out: ${describe(long)} of long tests. To run them too: npm run test:long -- ${paths.join(' ')}`
  return `Left out (see test/README.md):
  npm run test:extended   ${describe(extended)}: clusters, other system tests and ${count(extended.filter(isUnitTest).length, 'heavy unit test')}
  npm run test:long       ${describe(long)} that need packages, virtual machines, other programs or many rounds`
}
