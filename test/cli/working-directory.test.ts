import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { program } from '../support/agent-process.js'
import { commandLine } from '../support/command-line.js'
import { musterProcess } from '../support/muster.js'
import { run, type RunResult } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** Runs muster in `root/gone`, which is deleted first. */
function inDeletedDirectory(root: string, ...args: readonly string[]): Promise<RunResult> {
  const script = 'cd "$(mktemp -d "$0/gone.XXXXXX")" && rmdir "$PWD" && exec "$@"'
  const env = { MUSTER_HTTP_ADDR: '', CONSUL_HTTP_ADDR: '' }
  return run('sh', ['-c', script, root, process.execPath, program, ...args], { env })
}

function directoryWith(t: Test, files: Readonly<Record<string, string>>): string {
  const root = temporaryDirectory(t)
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true })
    fs.writeFileSync(path.join(root, name), text)
  }
  return root
}

t.test("in a deleted working directory, the CLI still reads absolute paths and the parent's .musterrc", async t => {
  const root = directoryWith(t, {
    'web.json':
      '{ enable_local_script_checks: true, check: { name: "up", args: ["tee", "/dev/stderr"], interval: "1s" } }',
    '.musterrc': 'address: 127.0.0.1:1',
  })
  const [validate, check, members] = await Promise.all([
    inDeletedDirectory(root, 'validate', path.join(root, 'web.json')),
    inDeletedDirectory(root, 'check', path.join(root, 'web.json')),
    inDeletedDirectory(root, 'members'),
  ])
  t.hasStrict(validate, { code: 0, err: '' })
  t.hasStrict(check, { code: 0 })
  t.match(members, { code: 1, err: /no agent answers at 127\.0\.0\.1:1\b/ })
})

t.test('in a deleted working directory, the CLI rejects a relative path without a stack trace', async t => {
  const root = temporaryDirectory(t)
  const lines = [
    ['validate', 'conf'],
    ['tls', 'ca', 'create'],
    ['agent', '-data-dir=data', '-http-port=0', '-dns-port=0', '-serf-lan-port=0', '-serf-wan-port=0'],
  ]
  for (const { code, err } of await Promise.all(lines.map(line => inDeletedDirectory(root, ...line)))) {
    t.equal(code, 1)
    t.match(err, /the working directory has been deleted; change to another one or use absolute paths/)
    t.notMatch(err, /\n +at /)
  }
})

t.test("the CLI's search for its settings file runs no code from the working directory", async t => {
  const cwd = directoryWith(t, {
    '.musterrc': 'address: 127.0.0.1:1',
    '.config/config.cjs': 'require("node:fs").writeFileSync("ran", "")',
  })
  t.match((await musterProcess(['members'], { cwd })).err, /no agent answers at 127\.0\.0\.1:1\b/)
  t.notOk(fs.existsSync(path.join(cwd, 'ran')))
})

t.test('the CLI uses the nearest settings file up to HOME, or else the file in XDG_CONFIG_HOME', async t => {
  const cases: readonly (readonly [files: Record<string, string>, found: string])[] = [
    [{ 'home/a/.musterrc.yml': 'one: x', 'home/.musterrc': 'two: x' }, 'one'],
    [{ 'home/a/package.json': '{"muster":{"one":"x"}}', 'home/a/.musterrc': 'two: x' }, 'one'],
    [{ 'home/a/package.json': '{}', 'home/a/.musterrc': '\n', 'home/.config/musterrc.json': '{"one":"x"}' }, 'one'],
    [{ 'home/a/.musterrc/file': '', '.musterrc': 'one: x', 'xdg/muster/config.yaml': 'two: x' }, 'two'],
  ]
  for (const [files, found] of cases) {
    const root = directoryWith(t, files)
    const env = { HOME: path.join(root, 'home'), XDG_CONFIG_HOME: path.join(root, 'xdg') }
    const { err } = await commandLine(['members', '-http-addr=127.0.0.1:1'], { cwd: path.join(root, 'home/a'), env })
    t.match(err, `unknown setting "${found}"`)
  }
})
