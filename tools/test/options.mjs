// The command line of tools/test.mjs, and the tests that it selects.
import fs from 'node:fs'
import { parseArgs } from 'node:util'
import { findTests, isLong, isUnitTest, suiteOf } from './suites.mjs'

const usage = `Usage: npm test [-- OPTION... FILE... FOLDER...]

Without arguments, it runs the quick suite. In a folder, it runs all but the long tests.
  --unit            only the unit tests
  --extended        only the extended suite
  --long            the long tests as well, and all with a new seed
  --shard=I/N       only part I of N parts that take about equally long
  --record          also update tools/test/durations.json
  --update-surface  let test/compat/surface.test.ts add to surface.txt`

/**
 * Returns the flags, `paths`, the selected `tests`, and `shard` as `{ index, count }` with an index from 0.
 * @throws Error with a message for the user; for --help, the usage with `exitCode` 0
 */
export function readOptions(args) {
  const { values, positionals: paths } = parse(args)
  if (values.help) throw Object.assign(new Error(usage), { exitCode: 0 })
  const [, number, count] = (/^(\d+)\/(\d+)$/.exec(values.shard) ?? []).map(Number)
  if (!(number >= 1 && number <= count))
    throw new Error(`--shard must be like 2/4, from 1/4 to 4/4, found "${values.shard}"`)
  const isQuickSuite = paths.length === 0 && !values.unit && !values.extended && !values.long
  const isWanted = file =>
    (!values.unit || isUnitTest(file))
    && (!values.extended || suiteOf(file) === 'extended')
    && (!isQuickSuite || suiteOf(file) === 'quick')
  const found = (paths.length > 0 ? paths : ['test']).flatMap(name => testsAt(name, values.long))
  const tests = [...new Set(found)].filter(isWanted)
  if (tests.length === 0) throw new Error(`no test in ${paths.join(', ')} belongs to the selected suite`)
  return { ...values, paths, tests, isQuickSuite, shard: { index: number - 1, count } }
}

function parse(args) {
  const flags = ['unit', 'extended', 'long', 'record', 'update-surface'].map(name => [name, { type: 'boolean' }])
  const options = { shard: { type: 'string', default: '1/1' }, help: { type: 'boolean', short: 'h' } }
  try {
    return parseArgs({ args, options: { ...Object.fromEntries(flags), ...options }, allowPositionals: true })
  } catch (error) {
    throw new Error(`${error.message.split('. ')[0]}\n\n${usage}`, { cause: error })
  }
}

/** A long test runs if it is named, or with `long`. */
function testsAt(name, long) {
  if (!fs.existsSync(name)) throw new Error(`there is no ${name}; give a path such as test/dns`)
  const all = findTests(name)
  if (all.length === 0) throw new Error(`${name} has no tests; they are the files in test/ that end in .test.ts`)
  const tests = all.filter(file => long || !fs.statSync(name).isDirectory() || !isLong(file))
  if (tests.length === 0) throw new Error(`${name} has only long tests; run "npm run test:long -- ${name}"`)
  return tests
}
