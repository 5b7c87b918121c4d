import path from 'node:path'
import t from 'tap'
import { importTool } from '../system/packaging/node-builds.js'

interface Options {
  readonly tests: readonly string[]
  readonly shard: { readonly index: number; readonly count: number }
}

interface Task {
  readonly names: readonly string[]
}

const { findTests, heavyUnitTests, isRecordedCase, isUnitTest, quickSystemTests } = (await importTool(
  'tools/test/suites.mjs',
)) as {
  findTests: (folder: string) => readonly string[]
  isRecordedCase: (file: string) => boolean
  isUnitTest: (file: string) => boolean
  heavyUnitTests: readonly string[]
  quickSystemTests: readonly string[]
}
const { readOptions } = (await importTool('tools/test/options.mjs')) as {
  readOptions: (args: string[], env?: object) => Options
}
const { leftOut, summarize } = (await importTool('tools/test/summary.mjs')) as {
  leftOut: (options: Options) => string
  summarize: (run: object) => { readonly text: string; readonly passed: boolean }
}
const { requirementsOf } = (await importTool('tools/test/requirements.mjs')) as {
  requirementsOf: (file: string) => { readonly requires: readonly string[]; readonly programs: readonly string[] }
}
const { replayTasks } = (await importTool('tools/test/recorded-cases.mjs')) as {
  replayTasks: (files: readonly string[], options: object) => readonly { readonly requires: readonly string[] }[]
}
const { shardOf } = (await importTool('tools/test/tasks.mjs')) as {
  shardOf: (tasks: readonly Task[], durations: object, shard: Options['shard']) => readonly Task[]
}

const selected = (...args: string[]): readonly string[] => readOptions(args).tests

t.test('every test that is not long is in either the quick or the extended suite', t => {
  const all = findTests('test')
  t.strictSame(
    [...selected(), ...selected('--extended')].sort(),
    all.filter(file => !file.endsWith('.long.test.ts')),
  )
  t.strictSame(selected('--long'), all)
  t.end()
})

t.test('the lists of the quick suite name existing tests of the right kind', t => {
  const all = findTests('test')
  const misplaced = [
    ...quickSystemTests.filter(file => !all.includes(file) || isUnitTest(file)),
    ...heavyUnitTests.filter(file => !all.includes(file) || !isUnitTest(file)),
  ]
  t.strictSame(misplaced, [])
  t.end()
})

t.test('the quick suite needs no program but Node.js, and no privileges', t => {
  const quick = readOptions([])
  const required = [
    ...quick.tests.flatMap(file => (isRecordedCase(file) ? [] : requirementsOf(file).requires)),
    ...replayTasks(quick.tests.filter(isRecordedCase), quick).flatMap(({ requires }) => requires),
  ]
  t.strictSame(
    required.filter(name => name !== 'linux' && name !== 'posix'),
    [],
  )
  t.end()
})

t.test('a folder selects all but its long tests, and a run reports what it has left out', t => {
  const short = 'test/ui/page.test.ts'
  const long = 'test/ui/nginx.long.test.ts'
  const has = (...args: string[]) => [short, long].map(file => selected(...args).includes(file))
  t.strictSame(has('test/ui'), [true, false])
  t.strictSame(has('--long', 'test/ui'), [true, true])
  t.strictSame(selected(long, './test/ui/page.test.ts', short), [long, short])
  t.match(
    leftOut(readOptions([])),
    /npm run test:extended +\d+ files and \d+ recorded.*\n +npm run test:long +\d+ files/,
  )
  t.match(leftOut(readOptions(['test/ui'])), /^Left out: 1 file .*npm run test:long -- test\/ui$/)
  t.equal(leftOut(readOptions([short])), '')
  t.end()
})

t.test('the programs that a test starts are found, so that they are bundled with it', t => {
  t.strictSame(requirementsOf('test/store/crash.test.ts').programs, ['test/store/crash-writer.ts'])
  t.end()
})

t.test('arguments that would run nothing, or the wrong tests, are rejected', t => {
  for (const [args, message] of [
    [['test/nothing'], /there is no test\/nothing/],
    [['src/dns'], /src\/dns has no tests/],
    [['test/support/run.ts'], /run\.ts has no tests/],
    [['--extended', 'test/model/acl'], /no test in test\/model\/acl belongs/],
    [['--shard=0/4'], /--shard must be like 2\/4/],
    [['--shard=5/4'], /found "5\/4"/],
    [['--shard=2'], /found "2"/],
    [['--extended', 'test/support/suites.test.ts', 'test/ui/page.test.ts'], /suites.test.ts does not belong/],
    [['--fast'], /'--fast'[^]*Usage/],
  ] as const)
    t.throws(() => readOptions([...args]), { message }, args.join(' '))
  t.throws(() => readOptions([], { npm_config_extended: 'true' }), { message: /write "--" before it/ })
  t.end()
})

t.test('a path may be relative to the root, or to the directory in which npm was started', t => {
  const file = 'test/ui/page.test.ts'
  const env = { INIT_CWD: path.resolve('test/ui') }
  t.strictSame([readOptions(['page.test.ts'], env).tests, readOptions([file], env).tests], [[file], [file]])
  t.end()
})

t.test('shards have each task once, the slowest first, and take about equally long', t => {
  const durations = { a: 100, b: 60, c: 40, d: 30, e: 30 }
  const tasks = [['e'], ['x', 'y'], ['d'], ['c'], ['b'], ['a']].map(names => ({ names }))
  const shard = (text: string) =>
    shardOf(tasks, durations, readOptions([`--shard=${text}`]).shard).map(({ names }) => names.join(''))
  t.strictSame(shard('1/1'), ['a', 'b', 'c', 'e', 'd', 'xy'])
  t.strictSame(['1/2', '2/2'].map(shard), [
    ['a', 'e', 'xy'],
    ['b', 'c', 'd'],
  ])
  t.end()
})

t.test('the summary names each failed file with its first error', t => {
  const failed = { name: 'a.test.ts', passed: 0, failed: 2, skips: [], errors: ['one > is equal\n  diff', 'two'] }
  const results = [failed, { name: 'b.test.ts', passed: 1, failed: 0, skips: [], errors: [] }]
  t.strictSame(summarize({ results, tests: ['a.test.ts', 'b.test.ts'], advice: [] }), {
    text: 'failed:\n  a.test.ts: one > is equal\n\nTests of 2 files:\n1 passed, 2 failed',
    passed: false,
  })
  t.end()
})

t.test('--grep takes a regular expression, and --inspect-brk one file', t => {
  t.match(readOptions(['test/dns', '--grep=SRV|TXT']), { grep: RegExp })
  t.throws(() => readOptions(['test/dns', '--grep=(']), /Invalid regular expression/)
  t.strictSame(selected('test/dns/names.test.ts', '--inspect-brk'), ['test/dns/names.test.ts'])
  t.throws(() => readOptions(['test/dns', '--inspect-brk']), /requires one file/)
  t.end()
})
