#!/usr/bin/env node
// Builds muster, then runs the test files and replays the recorded Consul cases as subprocesses of tap.
// Tests whose programs or privileges are missing are skipped and listed; with CI=true a skip is a failure.
// Tests that are for another platform are skipped and listed too, but do not fail.
//   node tools/test.mjs                     unit and system tests
//   node tools/test.mjs test/dns            only these files and folders
//   node tools/test.mjs --unit              only unit tests
//   node tools/test.mjs --long              the long tests as well, and all with a new seed
//   node tools/test.mjs --record [...]      also updates tools/test/durations.json
//   node tools/test.mjs --update-surface    lets test/compat/surface.test.ts add to surface.txt
import { randomInt } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { inspectNode } from './package/node.mjs'
import { isAvailable, platforms, remedies, run, windowsNode } from './test/programs.mjs'
import { replayTasks } from './test/recorded-cases.mjs'
import { emptyResult, observe } from './test/report.mjs'
import { requirementsOf } from './test/requirements.mjs'
import { fileTasks, isLong, slowSeconds } from './test/tasks.mjs'

process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))
// Only the subprocesses have a timeout, and report.mjs prints their results instead of the TAP stream.
t.setTimeout(0)
t.pipe(fs.createWriteStream(os.devNull))

const args = process.argv.slice(2)
const paths = args.filter(arg => !arg.startsWith('-'))
const flags = ['--unit', '--long', '--record', '--update-surface']
const unknown = args.find(arg => arg.startsWith('-') && !flags.includes(arg))
if (unknown !== undefined) {
  console.log('Usage: npm test [-- [--unit] [--long] [--record] [FILE or FOLDER ...]]. See CONTRIBUTING.md.')
  process.exit(['--help', '-h'].includes(unknown) ? 0 : 1)
}
const unitOnly = args.includes('--unit')
const long = args.includes('--long') || paths.some(isLong)
if (args.includes('--long')) {
  process.env.HISTORY_SECONDS ??= '120'
  process.env.LEAK_SECONDS ??= '60'
  process.env.PROPERTY_RUNS ??= '1'
  process.env.TEST_SEED ??= String(randomInt(2, 2 ** 31))
  console.log(howToRepeat())
}
if (args.includes('--update-surface')) process.env.UPDATE_SURFACE = '1'

/** Starts the reason of a skip that CI accepts, here and in test/support/needs.ts. */
const otherPlatform = 'other platform: '
const results = []
const missing = new Set()
const files = [...new Set((paths.length > 0 ? paths : ['test']).flatMap(findTestFiles))]
  .filter(file => !unitOnly || requirementsOf(file).unit)
  .filter(file => canRun(file, requirementsOf(file).requires))
const replays =
  paths.length > 0 || unitOnly ? [] : replayTasks({ long }).filter(task => canRun(task.names[0], task.requires))

// Packaging rebuilds dist/, so it must finish before any test starts.
if (process.env.MUSTER_PACKAGES === undefined && files.some(needsPackages))
  run(process.execPath, ['tools/package.mjs', ...packageFlags()])
run(process.execPath, ['tools/build.mjs', unitOnly ? '--unit' : '--tests'])

const durationsFile = 'tools/test/durations.json'
const durations = JSON.parse(fs.readFileSync(durationsFile, 'utf8'))
const secondsOf = ({ names: [name] }) => durations[name] ?? (isLong(name) ? 300 : 0)
const tasks = [...replays, ...fileTasks(files, durations)].sort((a, b) => secondsOf(b) - secondsOf(a))
const drills = tasks.filter(({ names }) => names[0].startsWith('test/drill/'))
const unitTasks = tasks.filter(task => task.unit)
const systemTasks = tasks.filter(task => !task.unit && !drills.includes(task))

// System tests partly wait for leases and elections. More at a time would starve their agents, which then retry.
const cores = os.availableParallelism()
t.jobs = 2
await runPool(systemTasks, Math.ceil(cores * 2.5))
// A drill checks the time limits of a whole deployment, so only unit tests run beside it, at a lower priority.
await Promise.all([runPool(drills, 1), runPool(unitTasks, cores + 1)])
if (args.includes('--record')) saveDurations()
printSummary()

function howToRepeat() {
  return `To repeat the random choices of this run: TEST_SEED=${process.env.TEST_SEED} npm run test:long -- FILE`
}

/** Runs tasks in order, at most `jobs` at a time. */
function runPool(queue, jobs) {
  return t.test('pool', { jobs }, async pool => {
    const reports = new Map()
    pool.on('spawn', spawn => reports.set(spawn, observe(spawn, spawn.options.context)))
    pool.on('spawn', omitCoverageLoader)
    pool.on('subtestEnd', spawn => results.push(...reports.get(spawn)()))
    for (const task of queue) spawnTask(pool, task)
  })
}

/**
 * t.spawn adds tap's coverage loader to NODE_OPTIONS, which would slow down the test and every agent that it starts.
 * It does not if `execArgv` names the loader, and Node's `spawn` ignores that option.
 */
function omitCoverageLoader(spawn) {
  spawn.on('preprocess', options => (options.execArgv = ['--import=@tapjs/processinfo/import']))
}

function spawnTask(pool, task) {
  const namespace = task.ownNetwork ? ['unshare', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'] : []
  const priority = task.unit && drills.length > 0 ? ['nice', '-n', '12'] : []
  const [program, ...words] = [...priority, ...namespace, process.execPath, ...task.args]
  void pool.spawn(program, words, {
    name: task.names[0],
    context: task,
    env: { ...process.env, ...task.env, TAP_TIMEOUT: String(task.timeout) },
    timeout: task.timeout * 1000,
    stdio: ['ignore', 'pipe', 'pipe'],
    silent: true,
  })
}

/** Whether this machine meets the requirements of a test. Records the test as skipped if not. */
function canRun(name, requires) {
  const absent = requires.filter(requirement => !isAvailable(requirement))
  const platform = absent.find(requirement => requirement in platforms)
  if (platform === undefined) for (const requirement of absent) missing.add(requirement)
  const reason = platform === undefined ? `needs ${absent.join(', ')}` : `${otherPlatform}needs ${platform}`
  if (absent.length > 0) results.push({ ...emptyResult(name), skips: [reason] })
  return absent.length === 0
}

/** Prints the skipped tests, the failed files and the totals, and sets the exit code. */
function printSummary() {
  const skipsFail = ['true', '1'].includes(process.env.CI)
  const allSkips = results.flatMap(({ name, skips }) => skips.map(reason => `  ${name}: ${reason}`))
  const foreign = allSkips.filter(line => line.includes(otherPlatform))
  const skips = allSkips.filter(line => !foreign.includes(line))
  const failures = results.filter(({ errors }) => errors.length > 0).map(({ name }) => `  ${name}`)
  if (foreign.length > 0) console.log(`\nnot for this platform:\n${foreign.join('\n').replaceAll(otherPlatform, '')}`)
  if (skips.length > 0) console.log(`\nskipped${skipsFail ? ', which is a failure in CI' : ''}:\n${skips.join('\n')}`)
  if (missing.size > 0) console.log(`\n${remedies([...missing]).join('\n')}`)
  if (failures.length > 0) console.log(`\nfailed:\n${failures.join('\n')}`)
  if (failures.length > 0 && args.includes('--long')) console.log(`\n${howToRepeat()}`)
  const total = count => results.reduce((sum, result) => sum + count(result), 0)
  const passed = total(result => result.passed)
  // A file that fails outside of its tests counts as one failed test.
  const failed = total(result => result.failed || Math.sign(result.errors.length)) + (skipsFail ? skips.length : 0)
  const skipCount = (skipsFail ? foreign : allSkips).length
  const skipped = skipCount === 0 ? '' : `, ${skipCount} skipped`
  const cases = replays.length > 0 ? ' and the recorded cases' : ''
  console.log(`\nTests of ${files.length} file${files.length === 1 ? '' : 's'}${cases}:`)
  console.log(`${passed} passed, ${failed} failed${skipped}`)
  process.exitCode = failed === 0 && t.passing() && passed + allSkips.length > 0 ? 0 : 1
}

/** Packages are made for this machine or for Windows, as the tests need, and for each Node.js in MUSTER_NODE. */
function packageFlags() {
  const forWindows = files.filter(needsPackages).map(file => requirementsOf(file).requires.includes('windows-node'))
  const locations = process.env.MUSTER_NODE?.split(path.delimiter) ?? []
  if (forWindows.includes(true)) locations.push(windowsNode)
  const targets = locations.map(location => inspectNode(location).platform)
  if (forWindows.includes(false)) targets.push(`linux-${process.arch}`)
  return [...locations.map(location => `--node=${location}`), ...targets.map(target => `--platform=${target}`)]
}

function needsPackages(file) {
  return isLong(file) && fs.readFileSync(file, 'utf8').includes('packageFile(')
}

/** Names have `/` on every platform. */
function findTestFiles(fileOrFolder) {
  if (!fs.existsSync(fileOrFolder)) {
    console.error(`there is no ${fileOrFolder}`)
    process.exit(1)
  }
  const nameOf = file => path.relative('.', file).replaceAll(path.sep, '/')
  if (!fs.statSync(fileOrFolder).isDirectory()) return [nameOf(fileOrFolder)]
  return fs
    .readdirSync(fileOrFolder, { recursive: true })
    .map(name => nameOf(path.join(fileOrFolder, String(name))))
    .filter(name => name.endsWith('.test.ts') && (long || !isLong(name)))
    .sort()
}

/** Tests that exist but did not run retain their previous durations. */
function saveDurations() {
  const exists = name => !name.startsWith('test/') || fs.existsSync(name)
  for (const { name, seconds } of results) if (seconds !== undefined) durations[name] = Math.round(seconds)
  const slow = Object.entries(durations).filter(([name, seconds]) => seconds >= slowSeconds && exists(name))
  fs.writeFileSync(durationsFile, `${JSON.stringify(Object.fromEntries(slow.sort()), null, 2)}\n`)
}
