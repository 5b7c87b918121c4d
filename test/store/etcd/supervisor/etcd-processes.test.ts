// @requires linux
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import t, { type Test } from 'tap'
import { findEtcds, signalEtcd } from '../../../../src/store/etcd/supervisor/etcd-processes.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'

/** Starts a shell that has `flag` among its arguments, and exits when its input is closed. */
async function startProcess(t: Test, flag: string, isGroupLeader = true) {
  const child = spawn('sh', ['-c', 'echo; read line', 'sh', flag], { detached: isGroupLeader })
  const exited = once(child, 'close')
  const stop = async (): Promise<void> => {
    child.stdin.end()
    await exited
  }
  t.teardown(stop)
  await once(child.stdout, 'data')
  return { pid: child.pid ?? 0, stop }
}

void t.test("only a process group leader with exactly this data directory is the agent's etcd", async t => {
  const directory = temporaryDirectory(t)
  const flag = `--data-dir=${directory}/data`
  const own = await startProcess(t, flag)
  await startProcess(t, flag, false)
  for (const other of [`${flag}2`, `${flag}/etcd/data`, `grep ${flag}`, `--data-dir=${directory}`])
    await startProcess(t, other)
  t.strictSame(
    findEtcds(directory).map(({ pid }) => pid),
    [own.pid],
  )
})

void t.test('a signal goes to the process group of an etcd, and not to a later process with its PID', async t => {
  const directory = temporaryDirectory(t)
  const { pid, stop } = await startProcess(t, `--data-dir=${directory}/data`)
  const started = findEtcds(directory).find(one => one.pid === pid)?.started ?? ''
  const kill = process.kill.bind(process)
  const sent: unknown[] = []
  // Signal 0 only checks that a process exists. No other is really sent.
  t.capture(process, 'kill', (target: number, signal: unknown) =>
    signal === 0 ? kill(target, 0) : sent.push([target, signal]),
  )
  signalEtcd({ pid, started: `${started}0` }, 'SIGKILL')
  signalEtcd({ pid, started }, 'SIGTERM')
  await stop()
  signalEtcd({ pid, started }, 'SIGKILL')
  t.strictSame(sent, [[-pid, 'SIGTERM']])
})
