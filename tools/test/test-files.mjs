// Test files in a process of their own, without tap's runner: that would cost a second of computing for each file.
import { runProcess } from './process.mjs'
import { isAvailable } from './programs.mjs'
import { requirementsOf } from './requirements.mjs'
import { readTap, showFailure } from './tap-output.mjs'

/** How long a test may take that sets no limit itself, in seconds: for the slowest machine, it only ends what hangs. */
const testSeconds = 600

/** The same for those that run with --long only. */
const longTestSeconds = 1800

/** How much longer its process may take, in seconds, before it is ended. */
const graceSeconds = 30

/**
 * Runs test files, given by name, in one process. Resolves with the counts of their assertions, the lines to show, and
 * by name how each went: whether it `failed`, its `seconds`, and those for which it kept a core busy (`computing`).
 * A file that ends with an error, breaks off, or has to be ended has at least one failure, and so have those after it.
 */
export async function runTestFiles(names) {
  const usual = names.some(name => name.endsWith('.long.test.ts')) ? longTestSeconds : testSeconds
  const limit = Math.max(usual, Number(process.env.HISTORY_SECONDS ?? 0) + 180)
  const built = names.map(name => [name, `build/${name.replace(/\.ts$/, '.js')}`])
  const ended = await runProcess(['--enable-source-maps', 'tools/test/run-files.mjs'], {
    maxSeconds: limit + graceSeconds,
    env: { TAP: '1', TAP_TIMEOUT: String(limit), TEST_FILES: JSON.stringify(built), ...authoritiesFor(names) },
    wrapper: needsOwnNetwork(names) ? ['unshare', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'] : [],
  })
  const { failures, noise, skips, complete, failed } = readTap(ended.stdout)
  const reports = new Map(
    ended.report
      .split('\n')
      .filter(line => line !== '')
      .map(line => JSON.parse(line))
      .map(({ name, ...report }) => [name, report]),
  )
  const fault = faultOf(ended, failed, complete)
  const results = names.map(name => {
    const report = reports.get(name)
    const own = failures.filter(failure => failure.names[0] === name)
    const wrong = report === undefined ? 1 : Math.max(report.failed, own.length > 0 ? 1 : 0)
    const reasons = skips.filter(({ file = names[0] }) => file === name).map(skip => skip.reason)
    return {
      name,
      seconds: ended.seconds,
      computing: 0,
      passed: 0,
      ...report,
      failed: wrong,
      failures: own,
      skips: reasons,
    }
  })
  // What is wrong with the process as a whole is told with the file that ran last.
  const last = results.findLast(({ name }) => reports.has(name)) ?? results[0]
  if (fault !== undefined) last.failed = Math.max(last.failed, 1)
  return {
    results,
    lines: [
      ...results.flatMap(result => [
        summary(result, result === last ? fault : undefined),
        ...(result.failures.length > 0 ? ['', ...result.failures.flatMap(showFailure)] : []),
      ]),
      ...[...noise, ...ended.stderr.split('\n')].filter(line => line.trim() !== '').map(line => `     | ${line}`),
      // Where it stopped is all that can be told of a file that did not get to its end.
      ...(fault === undefined ? [] : [...ended.stdout.trimEnd().split('\n').slice(-40), '']),
    ],
  }
}

/** Only packages come from outside, and their registry may have a certificate of an authority that the machine adds. */
const authoritiesFor = names =>
  names.some(name => name.endsWith('.long.test.ts') || requirementsOf(name).requires.includes('npm'))
    ? { NODE_EXTRA_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS ?? '' }
    : {}

/**
 * Chromium aborts its requests when any interface changes, and other tests add interfaces. They need root, so without
 * root the browser is safe anyway. A test that requires `own-network` must never reach the host's network.
 */
const needsOwnNetwork = names =>
  names.every(name => requirementsOf(name).requires.some(one => one === 'chromium' || one === 'own-network'))
  && isAvailable('own-network')

function summary({ name, passed, failed, seconds }, fault) {
  const told = `${passed} passed, ${seconds.toFixed(1)} s`
  return failed > 0
    ? `FAIL ${name}: ${failed} failed, ${told}${fault === undefined ? '' : `; its process ${fault}`}`
    : `ok   ${name}: ${told}`
}

/** What went wrong with the process as a whole. */
function faultOf({ code, signal, late }, failed, complete) {
  if (late) return 'took too long and was ended'
  if (signal !== null) return `was ended by ${signal}`
  if (code !== 0 && failed === 0) return `ended with exit code ${code}`
  return complete ? undefined : 'broke off'
}
