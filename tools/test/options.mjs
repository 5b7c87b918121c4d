// The command line of tools/test.mjs, and the tests that it selects.
import fs from 'node:fs'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { findTests, isLong, isRecordedCase, isUnitTest, suiteOf } from './suites.mjs'

const usage = `Usage: npm test [-- OPTION... FILE... FOLDER...]

Without arguments, it runs the quick suite. In a folder, it runs all but the long tests.
  --unit            only the unit tests
  --extended        only the extended suite
  --long            the long tests as well, and all with a new seed
  --grep=PATTERN    only the top-level tests whose titles match this regular expression
  --watch           run the tests again whenever a file changes
  --inspect-brk     run one file without a timeout, once a debugger has attached
  --shard=I/N       only part I of N parts that take about equally long
  --record          also update tools/test/durations.json
  --update-surface  let test/compat/surface.test.ts rewrite surface.txt, after a release`

const flagNames = ['unit', 'extended', 'long', 'watch', 'inspect-brk', 'record', 'update-surface']

/**
 * Returns the flags, `paths`, the selected `tests`, `grep` as a RegExp, and `shard` as `{ index, count }` with an index from 0.
 * @param env has npm's variables: the directory of the command, and the flags that npm did not pass on
 * @throws Error with a message for the user; for --help, the usage with `exitCode` 0
 */
export function readOptions(args, env = {}) {
  const { values, positionals } = parse(args)
  const swallowed = [...flagNames, 'shard', 'grep'].find(
    name => env[`npm_config_${name.replace('-', '_')}`] !== undefined,
  )
  if (swallowed !== undefined) throw new Error(`npm has taken --${swallowed} for itself; write "--" before it`)
  const paths = positionals.map(name => fromRoot(name, env.INIT_CWD))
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
  const dropped = paths.find(name => fs.statSync(name).isFile() && !findTests(name).every(isWanted))
  if (dropped !== undefined) throw new Error(`${dropped} does not belong to the selected suite; leave out the flag`)
  if (values['inspect-brk'] && (tests.length > 1 || isRecordedCase(tests[0])))
    throw new Error('--inspect-brk requires one file that ends in .test.ts')
  if (values.grep !== undefined && tests.every(isRecordedCase))
    throw new Error('--grep does not apply to recorded cases; give the file of one instead')
  const grep = values.grep === undefined ? undefined : new RegExp(values.grep)
  return { ...values, grep, paths, tests, isQuickSuite, shard: { index: number - 1, count } }
}

/** Like {@link readOptions} for this process, which exits after an error or the usage. */
export function readOptionsOrExit() {
  try {
    return readOptions(process.argv.slice(2), process.env)
  } catch ({ message, exitCode = 1 }) {
    console[exitCode === 0 ? 'log' : 'error'](message)
    return process.exit(exitCode)
  }
}

function parse(args) {
  const flags = flagNames.map(name => [name, { type: 'boolean' }])
  const options = {
    grep: { type: 'string' },
    shard: { type: 'string', default: '1/1' },
    help: { type: 'boolean', short: 'h' },
  }
  try {
    return parseArgs({ args, options: { ...Object.fromEntries(flags), ...options }, allowPositionals: true })
  } catch (error) {
    throw new Error(`${error.message.split('. ')[0]}\n\n${usage}`, { cause: error })
  }
}

/** npm runs a script in the root of the checkout. A path may also be relative to the directory of the command. */
function fromRoot(name, directory = '.') {
  const local = path.resolve(directory, name)
  return fs.existsSync(local) ? path.relative('.', local).replaceAll(path.sep, '/') || '.' : name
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
