// @requires coreutils
import { chmod, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import t from 'tap'
import { kinds, type CheckResult } from '../../src/checks/index.js'
import { SecretValues } from '../../src/lib/text/secret-values.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { context, plainTls } from './definition.js'

const script = (args: readonly string[], timeout = 10_000, outputMaxSize = 4096): Promise<CheckResult> =>
  kinds.script.run({ type: 'script', args, interval: 10_000, timeout }, context(outputMaxSize))

/** Whether a process exists and is not a zombie. */
const alive = async (pid: number): Promise<boolean> => {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '')
  return stat !== '' && !stat.includes(') Z ')
}

void t.test('a script check maps the exit code to a status and reports the output', async t => {
  for (const [line, status, output] of [
    ['echo fine', 'passing', 'fine\n'],
    ['echo hm; exit 1', 'warning', 'hm\n'],
    ['echo no >&2; exit 2', 'critical', 'no\n'],
    ['exit 0', 'passing', ''],
    ['kill -TERM $$', 'critical', 'ended by signal SIGTERM'],
  ] as const)
    t.strictSame(await script(['sh', '-c', line]), { status, output }, line)
  t.strictSame(
    await script(['printf', '%s|', '$HOME', '*']),
    { status: 'passing', output: '$HOME|*|' },
    'no shell expands the arguments',
  )
  process.env.MUSTER_CHECK_TEST = 'inherited'
  t.teardown(() => {
    delete process.env.MUSTER_CHECK_TEST
  })
  t.match(await script(['sh', '-c', 'echo $MUSTER_CHECK_TEST']), { output: 'inherited\n' })
  t.matchStrict(await script(['cat']), { status: 'passing', output: '' }, 'stdin is empty')
})

void t.test('the output of a script check is truncated to its last bytes', async t => {
  const result = await script(
    ['sh', '-c', 'i=0; while [ $i -lt 2000 ]; do echo 123456789; i=$((i+1)); done; printf end'],
    10_000,
    13,
  )
  t.strictSame(result, { status: 'passing', output: 'Captured 13 of 20003 bytes\n...\n123456789\nend' })
})

void t.test('a script check that cannot start is critical, and reports the cause', async t => {
  const dir = temporaryDirectory(t, { plain: 'no program' })
  t.strictSame(await script(['no-such-program-here']), {
    status: 'critical',
    output: 'cannot start "no-such-program-here": executable file not found in $PATH',
  })
  t.match(await script([join(dir, 'absent')]), { status: 'critical', output: /no such file$/ })
  t.match(await script([join(dir, 'plain')]), {
    status: 'critical',
    output: /permission denied/,
  })
  t.match(await script([]), { status: 'critical' })
})

void t.test('a script check names a missing interpreter, and a carriage return in the first line', async t => {
  const file = join(temporaryDirectory(t), 'check')
  for (const [text, output] of [
    ['#!/no/python3 -u\n', /^cannot start ".*": its interpreter "\/no\/python3" does not exist$/],
    ['#!/bin/sh\r\nexit 0\r\n', /^cannot start ".*": its first line ends in a carriage return; save /],
    ['#!/usr/bin/env sh\r\nexit 0\r\n', /^".*" failed: its first line ends in a carriage return; save /],
    ['#!/bin/sh -e\r\nexit 0\r\n', /^".*" failed: its first line ends in a carriage return; save /],
    ['#! /bin/sh\necho down; exit 2', /^down\n$/],
  ] as const) {
    await writeFile(file, text, { mode: 0o755 })
    t.match(await script([file]), { status: 'critical', output }, JSON.stringify(text))
  }
})

void t.test("the timeout of a script check kills the script's whole process group", async t => {
  const dir = temporaryDirectory(t)
  const pids = join(dir, 'pids')
  const result = await script(
    ['sh', '-c', `sleep 600 & echo $! > ${pids}; sh -c 'echo $$ >> ${pids}; echo begun; sleep 600; true'`],
    700,
  )
  t.strictSame(result, {
    status: 'critical',
    output: 'Timed out (700ms) running check\n\nbegun\n',
  })
  const children = (await readFile(pids, 'utf8')).trim().split('\n').map(Number)
  t.equal(children.length, 2)
  await until('the children are gone', async () => !(await Promise.all(children.map(alive))).includes(true))
  t.match(await script(['sleep', '600'], 50), { output: 'Timed out (50ms) running check' })
})

void t.test('a script check times out even if a grandchild has left the process group', async t => {
  const dir = temporaryDirectory(t)
  const result = await script(['setsid', '--fork', 'sh', '-c', `echo $$ > ${join(dir, 'pid')}; exec sleep 600`], 400)
  t.match(result, { status: 'critical', output: 'Timed out (400ms) running check' })
  process.kill(Number(await readFile(join(dir, 'pid'), 'utf8')), 'SIGKILL')
})

void t.test('aborting a script check kills the process', async t => {
  const dir = temporaryDirectory(t)
  const abort = new AbortController()
  const pidFile = join(dir, 'pid')
  const args = ['sh', '-c', `echo $$ > ${pidFile}; sleep 600`]
  const running = kinds.script.run(
    { type: 'script', args, interval: 1000, timeout: 60_000 },
    { signal: abort.signal, outputMaxSize: 10, tls: plainTls },
  )
  const pid = Number(await until('the script runs', () => readFile(pidFile, 'utf8')))
  abort.abort()
  await running
  t.notOk(await alive(pid))
})

void t.test('an os_service check maps the state of the systemd unit to a status', async t => {
  const dir = temporaryDirectory(t)
  const systemctl = join(dir, 'systemctl')
  const path = process.env.PATH ?? ''
  t.teardown(() => {
    process.env.PATH = path
  })
  process.env.PATH = `${dir}:${path}`
  // States and exit codes as systemctl has them; arguments are checked so that a name can never become an option.
  await writeFile(
    systemctl,
    '#!/bin/sh\n[ "$1" = is-active ] && [ "$2" = -- ] || exit 64\ncase "$3" in\n'
      + 'ok) echo active;; coming|again) echo activating; exit 3;; reload) echo reloading; exit 0;;\n'
      + 'gone) echo inactive; exit 4;; bad) echo failed; exit 3;;\n'
      + '--user) echo unknown; exit 4;; slow) sleep 600;; mute) exit 1;;\n'
      + 'odd) echo "System has not been booted with systemd" >&2; exit 1;;\nesac\n',
  )
  await chmod(systemctl, 0o755)
  const check = (service: string, timeout = 5000) =>
    kinds.os_service.run({ type: 'os_service', service, interval: 10_000, timeout }, context())
  for (const [service, status, output] of [
    ['ok', 'passing', 'Service "ok" is active'],
    ['coming', 'warning', 'Service "coming" is activating'],
    ['reload', 'warning', 'Service "reload" is reloading'],
    ['gone', 'critical', 'Service "gone" is inactive'],
    ['bad', 'critical', 'Service "bad" is failed'],
    ['--user', 'critical', 'Service "--user" is unknown'],
    ['odd', 'critical', 'Service "odd": System has not been booted with systemd'],
    ['mute', 'critical', 'Service "mute": no answer'],
  ] as const)
    t.strictSame(await check(service), { status, output })
  t.match(await check('slow', 100), { status: 'critical', output: 'systemctl did not answer within 100ms' })
  process.env.PATH = join(dir, 'nothing')
  t.strictSame(await check('ok'), {
    status: 'critical',
    output: 'cannot ask systemd about "ok": there is no systemctl in $PATH',
  })
})

void t.test("a secret in a script check's output is masked before the output is truncated", async t => {
  const secrets = new SecretValues()
  secrets.add('open-sesame')
  const options = { type: 'script', args: ['echo', 'open-sesame!'], interval: 10_000, timeout: 10_000 } as const
  const { output } = await kinds.script.run(options, { ...context(6), secrets })
  t.equal(output, 'Captured 6 of 13 bytes\n...\n<hidden>!\n')
})
