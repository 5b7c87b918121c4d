#!/usr/bin/env node
// Runs every test: sets up the system programs they need, builds, then runs the test files and replays the recorded
// conformance cases against the built agent, side by side and the longest first.
//   node tools/test.mjs                     everything
//   node tools/test.mjs test/dns            these files and folders only
//   node tools/test.mjs --long              all that CONTRIBUTING.md lists under "Long tests" as well
//   node tools/test.mjs --record [...]      keeps how long each took in tools/test/durations.json
// HISTORY_SECONDS and HISTORY_SEED set how long the cluster's history is recorded under faults, and which faults: to
// replay a failure. LEAK_SECONDS and LEAK_SEED do the same for tenants and what they ask. PROPERTY_RUNS is the part of
// their runs that the costliest properties are tried for.
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { inspectNode } from './package/node.mjs'
import { groupFiles } from './test/groups.mjs'
import { ensureNamespaces, ensurePrograms, run } from './test/programs.mjs'
import { recordedCases } from './test/recorded-cases.mjs'
import { runTasks } from './test/schedule.mjs'
import { runTestFiles } from './test/test-files.mjs'

process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))

const longEnding = '.long.test.ts'
const durationsFile = 'tools/test/durations.json'

const args = process.argv.slice(2)
const only = args.filter(arg => !arg.startsWith('-'))
const unknown = args.find(arg => arg.startsWith('-') && !['--long', '--record'].includes(arg))
if (unknown !== undefined) {
  console.log('npm test [-- [--long] [--record] [FILE or FOLDER ...]]: CONTRIBUTING.md says more')
  process.exit(['--help', '-h'].includes(unknown) ? 0 : 1)
}
const long = args.includes('--long') || only.some(name => name.endsWith(longEnding))
process.env.HISTORY_SECONDS ??= args.includes('--long') ? '120' : '20'
process.env.LEAK_SECONDS ??= args.includes('--long') ? '60' : '5'
process.env.PROPERTY_RUNS ??= args.includes('--long') ? '1' : '0.25'

ensurePrograms({ long })
ensureNamespaces()
const files = [...new Set((only.length > 0 ? only : ['test']).flatMap(testFilesAt))]
// Making packages builds dist/ anew, so no test may run meanwhile.
if (process.env.MUSTER_PACKAGES === undefined && files.some(needsPackages))
  run('node', ['tools/package.mjs', ...packageFlags()])
run('node', ['tools/build.mjs', '--tests'])
const durations = JSON.parse(fs.readFileSync(durationsFile, 'utf8'))
const tasks = [
  ...groupFiles(files, durations).map(names => ({ names, run: () => runTestFiles(names) })),
  ...(only.length > 0 ? [] : recordedCases({ long })),
].map(task => ({ ...task, measured: measuredOf(task.names) }))

const results = []
await runTasks(tasks, (_task, { results: ended, lines }) => {
  console.log(lines.join('\n'))
  results.push(...ended)
})
const passed = sum(results.map(result => result.passed))
const failed = sum(results.map(result => result.failed))
if (args.includes('--record')) keepDurations()
if (failed > 0)
  console.log(`\nfailed:\n${results.flatMap(result => (result.failed > 0 ? `  ${result.name}` : [])).join('\n')}`)
console.log(`\n${passed} passed, ${failed} failed`)
process.exitCode = failed === 0 && passed > 0 ? 0 : 1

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

/** Of what did not run now, as long as it exists, the earlier durations stay. */
function keepDurations() {
  const recorded = new Set(recordedCases({ long: true }).flatMap(task => task.names))
  const kept = new Map(Object.entries(durations).filter(([name]) => recorded.has(name) || fs.existsSync(name)))
  for (const { name, seconds, computing } of results) kept.set(name, [seconds, computing])
  const lines = [...kept]
    .sort(([, a], [, b]) => b[0] - a[0])
    .map(
      ([name, [seconds, computing]]) => `  ${JSON.stringify(name)}: [${seconds.toFixed(1)}, ${computing.toFixed(1)}]`,
    )
  fs.writeFileSync(durationsFile, `{\n${lines.join(',\n')}\n}\n`)
}
