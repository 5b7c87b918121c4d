import fs from 'node:fs'
import path from 'node:path'
import t, { Spawn, type Test } from 'tap'
import { importTool } from '../system/packaging/node-builds.js'
import { withoutNodeOptions } from './agent-process.js'
import { temporaryDirectory } from './temporary-directory.js'

interface Result {
  readonly passed: number
  readonly failed: number
  readonly errors: readonly string[]
}

const { observe } = (await importTool('tools/test/report.mjs')) as {
  observe: (spawn: Spawn, task: { names: readonly string[]; logs: string }) => () => readonly Result[]
}

/** The runner's result for a test file with this code. */
async function resultOf(t: Test, code: string, logs = temporaryDirectory(t)): Promise<Result | undefined> {
  const [command, args] = withoutNodeOptions(process.execPath, [
    '--input-type=module',
    '-e',
    `import t from 'tap'\n${code}`,
  ])
  const spawn = new Spawn({ command, args, silent: true, stdio: ['ignore', 'pipe', 'pipe'] })
  const finish = observe(spawn, { names: ['file'], logs })
  await new Promise<void>(resolve => {
    spawn.runMain(resolve)
  })
  const printed = t.capture(console, 'log')
  const [result] = finish()
  printed.restore()
  return result
}

void t.test(
  'the test runner counts only leaf tests, and reports the title, diff and location of a failure',
  async t => {
    const result = await resultOf(
      t,
      `t.test('outer', async t => {
      t.test('passes', async t => { t.pass(); t.pass() })
      t.test('compares', async t => { t.equal(1, 2) })
    })`,
    )
    t.match(result, { passed: 1, failed: 1, errors: [/^outer > compares > [^]*lineNumber: 4[^]*-2\n +\+1/] })
  },
)

void t.test('a carriage return in a TAP comment does not hide a test failure', async t => {
  const result = await resultOf(t, String.raw`t.test('fails', async t => { t.comment('a\rb'); t.fail() })`)
  t.match(result, { passed: 0, failed: 1 })
})

void t.test('the test runner fails a test file that runs no tests, or that crashes after its tests pass', async t => {
  t.match(await resultOf(t, ''), { errors: [/ran no tests/] })
  const crash = `await t.test('passes', async t => { t.pass() }); process.kill(process.pid, 'SIGKILL')`
  t.match((await resultOf(t, crash))?.errors.join(), /signal SIGKILL/)
})

void t.test('the runner saves a failure with its seed, comments and output, and saves no success', async t => {
  const logs = temporaryDirectory(t)
  await resultOf(t, `t.test('passes', async t => t.pass())`, logs)
  await resultOf(t, `t.test('fails', async t => { t.comment('step 7'); console.error('crashed'); t.fail() })`, logs)
  const saved = fs.readdirSync(logs).map(name => fs.readFileSync(path.join(logs, name), 'utf8'))
  t.equal(saved.length, 1)
  t.match(saved[0], /^file, TEST_SEED=[^]*fails[^]*step 7[^]*crashed/)
})
