#!/usr/bin/env node
// Builds muster, then runs the test files and replays the recorded Consul cases, in parallel and the longest first.
// Tests whose programs or privileges are missing are skipped and listed; with CI=true a skip is a failure.
//   node tools/test.mjs                     unit and system tests
//   node tools/test.mjs test/dns            only these files and folders
//   node tools/test.mjs --unit              only unit tests
//   node tools/test.mjs --long              the long tests as well
//   node tools/test.mjs --record [...]      also updates tools/test/durations.json
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { inspectNode } from './package/node.mjs'
import { groupFiles } from './test/groups.mjs'
import { isAvailable, remedies, run } from './test/programs.mjs'
import { recordedCases } from './test/recorded-cases.mjs'
import { requirementsOf } from './test/requirements.mjs'
import { runTasks } from './test/schedule.mjs'
import { runTestFiles } from './test/test-files.mjs'

process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))

const longEnding = '.long.test.ts'
const durationsFile = 'tools/test/durations.json'

const args = process.argv.slice(2)
const only = args.filter(arg => !arg.startsWith('-'))
const unknown = args.find(arg => arg.startsWith('-') && !['--unit', '--long', '--record'].includes(arg))
if (unknown !== undefined) {
  console.log('Usage: npm test [-- [--unit] [--long] [--record] [FILE or FOLDER ...]]. See CONTRIBUTING.md.')
  process.exit(['--help', '-h'].includes(unknown) ? 0 : 1)
}
const unit = args.includes('--unit')
const long = args.includes('--long') || only.some(name => name.endsWith(longEnding))
const skipsFail = ['true', '1'].includes(process.env.CI)
if (args.includes('--long')) {
  process.env.HISTORY_SECONDS ??= '120'
  process.env.LEAK_SECONDS ??= '60'
  process.env.PROPERTY_RUNS ??= '1'
}

const results = []
const missing = new Set()
const files = [...new Set((only.length > 0 ? only : ['test']).flatMap(testFilesAt))]
  .filter(file => !unit || requirementsOf(file).unit)
  .filter(file => admit(file, requirementsOf(file).requires))
const replays =
  only.length > 0 || unit ? [] : recordedCases({ long }).filter(task => admit(task.names[0], task.requires))

// Packaging rebuilds dist/, so it must finish before any test starts.
if (process.env.MUSTER_PACKAGES === undefined && files.some(needsPackages))
  run(process.execPath, ['tools/package.mjs', ...packageFlags()])
run(process.execPath, ['tools/build.mjs', unit ? '--unit' : '--tests'])
const durations = JSON.parse(fs.readFileSync(durationsFile, 'utf8'))
// A unit test that has not been measured is assumed to be short, so that it shares a process.
for (const file of files) if (requirementsOf(file).unit && !file.endsWith(longEnding)) durations[file] ??= [2, 1]
const isolated = files.filter(file => requirementsOf(file).requires.includes('own-network'))
const others = files.filter(file => !isolated.includes(file))
const groups = [...groupFiles(others, durations), ...isolated.map(file => [file])]
const tasks = [...groups.map(names => ({ names, run: () => runTestFiles(names) })), ...replays].map(task => ({
  ...task,
  measured: measuredOf(task.names),
}))
const collect = (_task, { results: ended, lines }) => {
  console.log(lines.join('\n'))
  results.push(...ended)
}
// A drill checks the time limits of a whole deployment, so it has the machine to itself.
const drills = tasks.filter(({ names }) => names[0].startsWith('test/drill/'))
await runTasks(
  tasks.filter(task => !drills.includes(task)),
  collect,
)
for (const task of drills) collect(task, await task.run())
if (args.includes('--record')) saveDurations()
report()

/** Whether a test can run here. One that cannot is recorded as skipped. */
function admit(name, requires) {
  const absent = requires.filter(requirement => !isAvailable(requirement))
  if (absent.length === 0) return true
  for (const requirement of absent) missing.add(requirement)
  results.push({ name, passed: 0, failed: 0, skips: [`needs ${absent.join(', ')}`] })
  return false
}

/** Prints what was skipped and what failed, then the totals, and sets the exit code. */
function report() {
  const skips = results.flatMap(({ name, skips = [] }) => skips.map(reason => `  ${name}: ${reason}`))
  const failures = results.filter(result => result.failed > 0).map(result => `  ${result.name}`)
  if (skips.length > 0) console.log(`\nskipped${skipsFail ? ', which is a failure in CI' : ''}:\n${skips.join('\n')}`)
  if (missing.size > 0) console.log(`\n${remedies([...missing]).join('\n')}`)
  if (failures.length > 0) console.log(`\nfailed:\n${failures.join('\n')}`)
  const passed = sum(results.map(result => result.passed))
  const failed = sum(results.map(result => result.failed)) + (skipsFail ? skips.length : 0)
  const skipped = skipsFail ? 0 : skips.length
  console.log(`\n${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`)
  process.exitCode = failed === 0 && passed + skipped > 0 ? 0 : 1
}

function sum(numbers) {
  return numbers.reduce((total, number) => total + number, 0)
}

/** `[seconds, computing seconds]` that all of them took in an earlier run; undefined when one of them was not there. */
function measuredOf(names) {
  const known = names.map(name => durations[name])
  return known.includes(undefined) ? undefined : [0, 1].map(at => sum(known.map(measured => measured[at])))
}

/** Packages are made for this machine, and for the platform of each Node.js in MUSTER_NODE. */
function packageFlags() {
  const locations = process.env.MUSTER_NODE?.split(path.delimiter) ?? []
  const platforms = [`linux-${process.arch}`, ...locations.map(location => inspectNode(location).platform)]
  return [...locations.map(location => `--node=${location}`), ...platforms.map(platform => `--platform=${platform}`)]
}

function needsPackages(file) {
  return file.endsWith(longEnding) && fs.readFileSync(file, 'utf8').includes('packageFile(')
}

/** A file itself, or those in a folder. */
function testFilesAt(place) {
  if (!fs.existsSync(place)) {
    console.error(`there is no ${place}`)
    process.exit(1)
  }
  if (!fs.statSync(place).isDirectory()) return [place]
  return fs
    .readdirSync(place, { recursive: true })
    .map(name => path.join(place, String(name)))
    .filter(name => name.endsWith('.test.ts') && (long || !name.endsWith(longEnding)))
    .sort()
}

/** Tests that exist but did not run keep their earlier durations. */
function saveDurations() {
  const recorded = new Set(recordedCases({ long: true }).flatMap(task => task.names))
  const kept = new Map(Object.entries(durations).filter(([name]) => recorded.has(name) || fs.existsSync(name)))
  for (const { name, seconds, computing } of results) if (seconds !== undefined) kept.set(name, [seconds, computing])
  const lines = [...kept]
    .sort(([, a], [, b]) => b[0] - a[0])
    .map(
      ([name, [seconds, computing]]) => `  ${JSON.stringify(name)}: [${seconds.toFixed(1)}, ${computing.toFixed(1)}]`,
    )
  fs.writeFileSync(durationsFile, `{\n${lines.join(',\n')}\n}\n`)
}
