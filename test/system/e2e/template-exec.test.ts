// @requires coreutils
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { musterProcess } from '../../support/muster.js'
import { startCommand } from '../../support/running-command.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const agent = await startAgent(t, { dev: true })
const put = (key: string, body: string) => agent.api(`/v1/kv/${key}`, { method: 'PUT', body })

t.jobs = 3

/** A template for a key, and a program that logs its start and its signals. It exits by itself after a minute. */
function setUp(t: Test, key: string) {
  const directory = temporaryDirectory(t)
  const file = (name: string): string => path.join(directory, name)
  const log = (text: string): string => `echo ${text} $(cat out) >> log`
  const traps = `trap '${log('reload')}' HUP; trap '${log('usr1')}' USR1; trap '${log('stop')}; exit 7' INT QUIT`
  const loop = 'i=0; while [ $((i += 1)) -lt 1200 ]; do sleep 0.05; done'
  fs.writeFileSync(file('app'), `#!/bin/sh\ncd ${directory}; ${traps}; ${log('start')}; ${loop}\n`, { mode: 0o755 })
  fs.writeFileSync(file('in'), `{{key "${key}"}}`)
  const logs = (...lines: string[]) =>
    until(`the log is ${lines.join()}`, () => fs.readFileSync(file('log'), 'utf8') === `${lines.join('\n')}\n`, 30_000)
  return { file, logs, args: ['template', '-template', `${file('in')}:${file('out')}`] }
}

t.test('muster template starts its -exec child after the first render, and signals it on changes and exit', async t => {
  const { file, logs, args } = setUp(t, 'signals')
  const exec = ['-exec', `${file('app')} argument`, '-exec-reload-signal=SIGHUP', '-exec-kill-signal=SIGQUIT']
  const { child, exited, out } = startCommand(t, agent, ...args, ...exec, '-exec-splay=50ms')
  await until('the template waits for the key', () => out().includes('waiting for data'))
  await put('signals', '1')
  await logs('start 1')
  await put('signals', '2')
  await logs('start 1', 'reload 2')
  child.kill('SIGUSR1')
  await logs('start 1', 'reload 2', 'usr1 2')
  child.kill('SIGTERM')
  t.equal(await exited, 7)
  await logs('start 1', 'reload 2', 'usr1 2', 'stop 2')
})

t.test('without a reload signal, muster template restarts its -exec child, killing it after a timeout', async t => {
  const { file, logs, args } = setUp(t, 'restart')
  await put('restart', '1')
  const exec = ['-exec', file('app'), '-exec-kill-signal=SIGWINCH', '-exec-kill-timeout=100ms']
  const { child, exited, out } = startCommand(t, agent, ...args, ...exec)
  await logs('start 1')
  await put('restart', '2')
  await logs('start 1', 'start 2')
  child.kill('SIGINT')
  t.equal(await exited, 0)
  t.match(out(), 'did not exit within kill_timeout')
})

t.test('muster template exits with the exit code of its -exec child', async t => {
  const { file, args } = setUp(t, 'code')
  await put('code', '3')
  for (const [more, code] of [
    [['-once', '-exec', `exit $(cat ${file('out')})`], 3],
    [['-exec', 'true; kill -TERM $$'], 143],
    [['-exec', file('missing')], 127],
    [['-exec', "trap 'exit 5' TERM; kill -TERM $PPID; for i in $(seq 600); do sleep 0.05; done"], 5],
  ] as const)
    t.equal((await musterProcess([...args, ...more], { agent })).code, code)
})

t.test('muster template notifies systemd of readiness once its template is rendered', async t => {
  const { file, args } = setUp(t, 'ready')
  await put('ready', '1')
  fs.writeFileSync(file('systemd-notify'), `#!/bin/sh\necho $1 $(cat ${file('out')}) > $NOTIFY_SOCKET`, { mode: 0o755 })
  const env = { PATH: `${file('')}:${process.env.PATH}`, NOTIFY_SOCKET: file('notified') }
  const child = `for i in $(seq 600); do test -s ${file('notified')} && break; sleep 0.05; done; echo "[$NOTIFY_SOCKET]"`
  t.match(await musterProcess([...args, '-exec', child], { agent, env }), { code: 0, out: '[]' })
  t.equal(fs.readFileSync(file('notified'), 'utf8'), 'READY=1 1\n')
})

t.test('reloading muster template applies a new agent address, log, PID file, signal and -exec setting', async t => {
  const { file, logs, args } = setUp(t, 'moved')
  const other = await startAgent(t, { dev: true })
  await put('moved', '1')
  await other.api('/v1/kv/moved', { method: 'PUT', body: '2' })
  writeConf(file('a.json'), { pid_file: file('a.pid'), exec: { command: file('app'), reload_signal: 'SIGHUP' } })
  const { child, exited } = startCommand(t, agent, ...args, '-config', file('a.json'))
  await logs('start 1')
  const moved = {
    consul: `127.0.0.1:${other.http}`,
    pid_file: file('b.pid'),
    reload_signal: 'SIGUSR2',
    log_level: 'info',
    log_file: { path: file('logs/') },
  }
  writeConf(file('a.json'), moved)
  child.kill('SIGHUP')
  await until('the new data is rendered', () => fs.readFileSync(file('out'), 'utf8') === '2', 30_000)
  await until('the child has stopped', () => fs.readFileSync(file('log'), 'utf8').includes('stop'), 30_000)
  t.strictSame([fs.existsSync(file('a.pid')), fs.existsSync(file('b.pid'))], [false, true])
  t.match(fs.readFileSync(file(`logs/${fs.readdirSync(file('logs')).join()}`), 'utf8'), 'configuration reloaded')
  fs.rmSync(file('out'))
  child.kill('SIGUSR2')
  await until('the file is restored', () => fs.existsSync(file('out')), 30_000)
  child.kill('SIGTERM')
  t.equal(await exited, 0)
})
