#!/usr/bin/env node
// Builds what the selected tests need, then runs them as subprocesses of tap. `--help` lists the options.
// Tests whose programs or privileges are missing are skipped and listed; with CI=true a skip is a failure.
// Tests that are for another platform are skipped and listed too, but do not fail.
import { randomInt } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { bundleProgram, bundleTests } from './bundle.mjs'
import { generate } from './generate.mjs'
import { inspectNode } from './package/node.mjs'
import { buildIfChanged } from './test/if-changed.mjs'
import { readOptionsOrExit } from './test/options.mjs'
import { isAvailable, isKnown, platforms, remedies, run, windowsNode } from './test/programs.mjs'
import { replayTasks } from './test/recorded-cases.mjs'
import { emptyResult, observe, ranNothing } from './test/report.mjs'
import { requirementsOf } from './test/requirements.mjs'
import { isLong, isRecordedCase } from './test/suites.mjs'
import { leftOut, otherPlatform, summarize } from './test/summary.mjs'
import { fileTasks, shardOf, slowSeconds } from './test/tasks.mjs'
import { watchTests } from './test/watch.mjs'

process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))

const options = readOptionsOrExit()
if (options.watch) await watchTests(process.argv.slice(2).filter(arg => arg !== '--watch'))
const howToRepeat = () =>
  `To repeat the random choices of this run: TEST_SEED=${process.env.TEST_SEED} npm run test:long -- ${options.paths.join(' ') || 'FILE'}`
if (options.long) {
  process.env.HISTORY_SECONDS ??= '120'
  process.env.LEAK_SECONDS ??= '60'
  process.env.PROPERTY_RUNS ??= '1'
  process.env.TEST_SEED ??= String(randomInt(2, 2 ** 31))
  console.log(howToRepeat())
}
if (options['update-surface']) process.env.UPDATE_SURFACE = '1'
const isDebugged = options['inspect-brk'] === true

const programPaths = {
  sources: ['src', 'schemas', 'tools', 'package.json', 'tsconfig.json', 'node_modules/.package-lock.json'],
  outputs: ['dist/muster.js', 'dist/chunks', 'dist/ui'],
  stampFile: 'node_modules/.cache/muster/dist-stamp',
}
const durationsFile = 'tools/test/durations.json'
const durations = JSON.parse(fs.readFileSync(durationsFile, 'utf8'))
const results = []
const missing = new Set()

const selected = selectTasks()
if (selected.length === 0) exitWith('this shard is empty, because there are more shards than test processes')
const tasks = selected.flatMap(withoutUnmetRequirements)
if (isDebugged && tasks.some(task => task.ownNetwork))
  console.log('This test has its own network namespace. Start the debugger there, with nsenter --net --target=PID.')
await buildFor(tasks).catch(error => {
  // esbuild has printed its errors.
  if (error.errors === undefined) throw error
  exitWith('no test has run, because the build has failed')
})
// Importing tap starts its timeout, so nothing may be awaited between the import and the next statement.
const { default: t } = await import('tap')
// Only the subprocesses have a timeout, and report.mjs prints their results instead of the TAP stream.
t.setTimeout(0)
t.pipe(fs.createWriteStream(os.devNull))

const drills = tasks.filter(({ names, unit }) => !unit && /^test\/system\/(drill|operations)\//.test(names[0]))
// These check the time limits of a whole deployment, so only unit tests run beside them, at a lower priority.
const besideDrills = drills.length === 0 ? [] : tasks.filter(task => task.unit)
const others = tasks.filter(task => !drills.includes(task) && !besideDrills.includes(task))

// System tests partly wait for leases and elections. More at a time would starve their agents, which then retry.
const cores = os.availableParallelism()
t.jobs = 2
await runPool(others, Math.ceil(cores * 2.5))
await Promise.all([runPool(drills, 1), runPool(besideDrills, cores + 1)])
if (options.record) saveDurations()
printSummary()

function exitWith(message) {
  console.error(message)
  process.exit(1)
}

/** The tasks of this shard, the slowest first. */
function selectTasks() {
  const { tests, long, isQuickSuite, shard, grep } = options
  const files = tests.filter(file => !isRecordedCase(file))
  const cases = grep === undefined ? tests.filter(isRecordedCase) : []
  const all = [...replayTasks(cases, { long, isQuickSuite }), ...fileTasks(files, durations)]
  return shardOf(all, durations, shard)
}

/** Returns the task without the tests that this machine cannot run, and records those as skipped. */
function withoutUnmetRequirements(task) {
  const names = task.names.filter(name => {
    const requires = task.requires ?? requirementsOf(name).requires
    const unknown = requires.find(one => !isKnown(one))
    if (unknown !== undefined) exitWith(`${name} requires "${unknown}", which is not listed in tools/test/programs.mjs`)
    const absent = requires.filter(one => !isAvailable(one))
    const platform = absent.find(requirement => requirement in platforms)
    if (platform === undefined) for (const requirement of absent) missing.add(requirement)
    const reason = platform === undefined ? `needs ${absent.join(', ')}` : `${otherPlatform}needs ${platform}`
    if (absent.length > 0) results.push({ ...emptyResult(name), skips: [reason] })
    return absent.length === 0
  })
  return names.length === 0 ? [] : [{ ...task, names }]
}

async function buildFor(tasks) {
  const files = tasks.flatMap(({ names, flat }) => (flat ? [] : names))
  // Packaging rebuilds dist/, so it must finish before any test starts.
  if (process.env.MUSTER_PACKAGES === undefined && files.some(needsPackages))
    run(process.execPath, ['tools/package.mjs', ...packageFlags(files.filter(needsPackages))])
  await generate()
  const programs = [
    ...tasks.flatMap(task => task.programs ?? []),
    ...files.flatMap(file => requirementsOf(file).programs),
  ]
  await Promise.all([
    tasks.some(({ unit }) => !unit) && buildIfChanged(programPaths, bundleProgram),
    bundleTests([...files, ...programs]),
  ])
}

/** Runs tasks in order, at most `jobs` at a time. */
function runPool(queue, jobs) {
  return t.test('pool', { jobs }, async pool => {
    const reports = new Map()
    pool.on('spawn', spawn => reports.set(spawn, observe(spawn, spawn.options.context, options)))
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
  const priority = besideDrills.includes(task) ? ['nice', '-n', '12'] : []
  const [program, ...words] = [
    ...priority,
    ...namespace,
    process.execPath,
    ...(isDebugged ? ['--inspect-brk'] : []),
    ...task.args,
  ]
  const timeout = isDebugged ? 0 : task.timeout
  const filter = options.grep && { TAP_GREP: String(options.grep) }
  void pool.spawn(program, words, {
    name: task.names[0],
    context: task,
    env: {
      ...process.env,
      ...task.env,
      ...filter,
      TEST_FILES: JSON.stringify(task.names),
      TAP_TIMEOUT: String(timeout),
    },
    timeout: timeout * 1000,
    stdio: ['ignore', 'pipe', 'pipe'],
    silent: true,
  })
}

function printSummary() {
  const hasFailed = results.some(({ errors }) => errors.length > 0)
  const { text, passed } = summarize({
    results,
    tests: [...new Set(selected.flatMap(task => task.cases ?? task.names))],
    advice: [
      options.grep && results.every(ranNothing) && `No test has a title that matches ${options.grep}.`,
      remedies([...missing]).join('\n'),
      hasFailed && options.long && howToRepeat(),
      leftOut(options),
    ],
    skipsFail: ['true', '1'].includes(process.env.CI),
  })
  console.log(`\n${text}`)
  process.exitCode = passed && t.passing() ? 0 : 1
}

/** Packages are made for this machine or for Windows, as the tests need, and for each Node.js in MUSTER_NODE. */
function packageFlags(files) {
  const forWindows = files.map(file => requirementsOf(file).requires.includes('windows-node'))
  const locations = process.env.MUSTER_NODE?.split(path.delimiter) ?? []
  if (forWindows.includes(true)) locations.push(windowsNode)
  const targets = locations.map(location => inspectNode(location).platform)
  if (forWindows.includes(false)) targets.push(`linux-${process.arch}`)
  return [...locations.map(location => `--node=${location}`), ...targets.map(target => `--platform=${target}`)]
}

function needsPackages(file) {
  return isLong(file) && fs.readFileSync(file, 'utf8').includes('packageFile(')
}

/** Tests that exist but did not run retain their previous durations. */
function saveDurations() {
  const exists = name => !name.startsWith('test/') || fs.existsSync(name)
  for (const { name, seconds } of results) if (seconds !== undefined) durations[name] = Math.round(seconds)
  const slow = Object.entries(durations).filter(([name, seconds]) => seconds >= slowSeconds && exists(name))
  fs.writeFileSync(durationsFile, `${JSON.stringify(Object.fromEntries(slow.sort()), null, 2)}\n`)
}
