// Turns test files into tasks. A task is one process that prints TAP: `{ names, args, env, timeout, ownNetwork }`.
import fs from 'node:fs'
import { isAvailable } from './programs.mjs'
import { requirementsOf } from './requirements.mjs'
import { isLong } from './suites.mjs'

/** A file that runs for this many seconds is slow: durations.json lists it, and it gets its own process. */
export const slowSeconds = 15

/** How many other files share a process. Loading Node.js, tap and muster takes longer than most of them. */
const filesPerProcess = { unit: 32, system: 4 }

/** Matches top-level code that uses the root test for more than `t.test`, such as `t.jobs = 4` or `start(t)`. */
const usesRootTest = /^(?!import|\/|\s)(?!(?:void )?t\.test\().*\bt[.,)]/m

export function fileTasks(files, durations) {
  const isAlone = file =>
    isLong(file) || file in durations || needsOwnNetwork(file) || usesRootTest.test(fs.readFileSync(file, 'utf8'))
  const shared = files.filter(file => !isAlone(file))
  const unit = shared.filter(file => requirementsOf(file).unit)
  const system = shared.filter(file => !unit.includes(file))
  return [
    ...files.filter(isAlone).map(file => [file]),
    ...split(system, filesPerProcess.system),
    ...split(unit, filesPerProcess.unit),
  ].map(taskOf)
}

/** Deals the tasks to `count` shards that take about equally long, and returns those of one, the slowest first. */
export function shardOf(tasks, durations, { index, count }) {
  const estimate = name => (isLong(name) ? 300 : 3)
  const secondsOf = ({ names, flat }) =>
    names.reduce((sum, name) => sum + (durations[name] ?? (flat ? slowSeconds / 2 : estimate(name))), 0)
  const shards = Array.from({ length: count }, () => ({ seconds: 0, tasks: [] }))
  for (const task of tasks.toSorted((a, b) => secondsOf(b) - secondsOf(a))) {
    const shortest = shards.reduce((a, b) => (b.seconds < a.seconds ? b : a))
    shortest.seconds += secondsOf(task)
    shortest.tasks.push(task)
  }
  return shards[index].tasks
}

/** Splits a list into the fewest parts of at most `max` items, of about equal length. */
export function split(list, max) {
  const length = Math.ceil(list.length / Math.ceil(list.length / max))
  return list.flatMap((_, index) => (index % length === 0 ? [list.slice(index, index + length)] : []))
}

function taskOf(names) {
  // Only tests that download packages need the machine's extra CAs. Loading them triples the startup time of Node.js.
  const downloads = names.some(name => isLong(name) || requirementsOf(name).requires.includes('npm'))
  return {
    names,
    // The last argument identifies the task in a process list.
    args: ['--enable-source-maps', 'tools/test/run-files.mjs', names[0]],
    env: downloads ? {} : { NODE_EXTRA_CA_CERTS: '' },
    timeout:
      (isLong(names[0]) ? 3600 : 1200)
      + (hasChosenLength(names[0]) ? 6 * 3600 : 0)
      + Math.max(...['HISTORY_SECONDS', 'LEAK_SECONDS'].map(name => Number(process.env[name] ?? 0))),
    unit: names.every(name => requirementsOf(name).unit),
    ownNetwork: needsOwnNetwork(names[0]),
  }
}

/** A model test, the search of operations and the random commits may be given any number of steps, and run them all. */
function hasChosenLength(file) {
  const { MODEL_STEPS, OPERATIONS, OPERATIONS_SHORTEN, TEST_SEED } = process.env
  if (file.startsWith('test/system/deployments/job/')) return isLong(file)
  if (file.startsWith('test/system/combinations/')) return isLong(file)
  return Boolean(
    file.startsWith('test/system/operations/')
      ? isLong(file) || OPERATIONS || OPERATIONS_SHORTEN || TEST_SEED
      : MODEL_STEPS,
  )
}

/** Chromium aborts its requests when any interface changes, and tests that run as root add interfaces. */
function needsOwnNetwork(file) {
  const { requires } = requirementsOf(file)
  return (requires.includes('own-network') || requires.includes('chromium')) && isAvailable('own-network')
}
