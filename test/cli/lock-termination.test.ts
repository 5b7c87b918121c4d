// @requires coreutils
import fs from 'node:fs'
import net, { type AddressInfo } from 'node:net'
import path from 'node:path'
import t, { type Test } from 'tap'
import { startAgent } from '../support/agent-process.js'
import { needs } from '../support/needs.js'
import { hasExited } from '../support/processes.js'
import { startCommand } from '../support/running-command.js'
import { until } from '../support/until.js'
import { entries, sessions, timeoutMs } from './lock-entries.js'

/** Accepts requests and never responds. */
async function startSilentServer(t: Test): Promise<{ readonly port: number; readonly requests: () => number }> {
  let requests = 0
  const server = net.createServer(socket => {
    socket.on('error', () => undefined)
    socket.once('data', () => {
      requests++
    })
  })
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(() => {
    server.close()
  })
  return { port: (server.address() as AddressInfo).port, requests: () => requests }
}

/** Shared by all tests, each of which uses its own keys. */
const agent = await startAgent(t, { dev: true })

t.test('when muster lock loses its lock, it terminates its child process and all descendants', async t => {
  const alive = path.join(agent.directory, 'alive')
  const holder = startCommand(
    t,
    agent,
    'lock',
    'jobs/c',
    `trap 'echo told; exit 0' TERM; sh -c 'echo $$ > ${alive}; sleep 60' & echo begun; wait`,
  )
  await until(
    'the program runs',
    () => holder.out().includes('begun') && fs.existsSync(alive) && fs.readFileSync(alive, 'utf8').trim() !== '',
    timeoutMs,
  )
  const [session] = await sessions(agent)
  await agent.api(`/v1/session/destroy/${session?.ID ?? ''}`, { method: 'PUT' })
  t.equal(await holder.exited, 1)
  t.match(holder.out(), 'told')
  t.match(holder.out(), 'Lock lost')
  const pid = Number(fs.readFileSync(alive, 'utf8'))
  await until('the grandchild process has exited', () => hasExited(pid))
})

t.test('muster lock forwards signals to its child, and releases the lock when the child exits', async t => {
  const script =
    "process.on('SIGHUP', () => console.log('hup')); process.on('SIGTERM', () => { console.log('term'); process.exit(0) }); setInterval(() => 0, 1e6); console.log('begun')"
  const holder = startCommand(t, agent, 'lock', '-shell=false', 'jobs/d', process.execPath, '-e', script)
  await until('the program runs', () => holder.out().includes('begun'), timeoutMs)
  holder.child.kill('SIGHUP')
  await until('the program has received SIGHUP', () => holder.out().includes('hup'), timeoutMs)
  holder.child.kill('SIGTERM')
  t.equal(await holder.exited, 0)
  t.match(holder.out(), 'term')
  t.strictSame(await entries(agent, 'jobs/d'), [], 'the lock is released')
  t.strictSame(await sessions(agent), [])
})

t.test('muster lock kills a process tree that ignores SIGTERM or SIGINT, and releases the lock', async t => {
  const pidFile = (name: string): string => path.join(agent.directory, `begun-${name}`)
  // Each case waits out the grace period, so they run concurrently. The shells and their children ignore signals.
  const ignoreForgotten = (name: string): string =>
    `trap '' TERM INT; sh -c 'echo $$ > ${pidFile(name)}; while :; do sleep 1; done'; true`
  const holders = (
    [
      ['mutex', 'SIGTERM', [], ignoreForgotten('mutex'), 0],
      ['semaphore', 'SIGINT', ['-n=2'], ignoreForgotten('semaphore'), 0],
      // A program that was signaled to stop does not count as failed.
      ['code', 'SIGTERM', ['-child-exit-code'], ignoreForgotten('code'), 0],
      // The shell exits on the signal, but its child ignores it.
      [
        'left',
        'SIGTERM',
        [],
        `sh -c "trap '' TERM; sh -c 'echo \\$\\$ > ${pidFile('left')}; while :; do sleep 1; done'; true"; true`,
        0,
      ],
    ] as const
  ).map(([name, signal, flags, script, code]) => ({
    name,
    signal,
    code,
    command: startCommand(t, agent, 'lock', ...flags, `jobs/deaf/${name}`, script),
  }))
  const pids = new Map<string, number>()
  for (const { name } of holders) {
    await until(
      `${name} runs`,
      () => {
        if (!fs.existsSync(pidFile(name))) return false
        pids.set(name, Number(fs.readFileSync(pidFile(name), 'utf8')))
        return pids.get(name) !== 0
      },
      timeoutMs,
    )
  }
  for (const { signal, command } of holders) command.child.kill(signal)
  for (const { name, signal, code, command } of holders) {
    t.equal(await command.exited, code, name)
    t.match(command.out(), `Error running handler: signal: ${name === 'left' ? signal : 'SIGKILL'}`, name)
    t.ok(hasExited(pids.get(name) ?? 0), `no process of ${name} is still running`)
  }
  t.strictSame(await entries(agent, 'jobs/deaf'), [], 'the locks are released')
  t.strictSame(await sessions(agent), [])
})

t.test("muster lock lets a shell's children finish their cleanup after the shell has exited on SIGTERM", async t => {
  const holder = startCommand(
    t,
    agent,
    'lock',
    'jobs/tidy',
    `sh -c "trap 'sleep 0.3; echo tidied; exit 0' TERM; echo begun; while :; do sleep 0.1; done"; true`,
  )
  await until('the program runs', () => holder.out().includes('begun'), timeoutMs)
  holder.child.kill('SIGTERM')
  t.equal(await holder.exited, 0)
  t.match(holder.out(), 'tidied')
  t.strictSame(await entries(agent, 'jobs/tidy'), [], 'the lock is released')
})

t.test('muster lock exits on SIGTERM while it waits for an unresponsive agent', async t => {
  const stub = await startSilentServer(t)
  const waiting = startCommand(t, { http: stub.port }, 'lock', 'jobs/h', 'echo never')
  await until('the command has sent a request', () => stub.requests() > 0, timeoutMs)
  waiting.child.kill('SIGTERM')
  t.equal(await waiting.exited, 1)
  t.equal(waiting.out(), 'Shutdown triggered or timeout during lock acquisition\n')
})

t.test('after SIGKILL of muster lock, its program and the descendants end too', async t => {
  const script = `trap '' TERM HUP; sh -c 'echo "begun $$"; exec sleep 600'; true`
  const holder = startCommand(t, agent, 'lock', 'jobs/killed', script)
  await until('the program runs', () => /begun \d+\n/.test(holder.out()), timeoutMs)
  const pid = Number(/begun (\d+)/.exec(holder.out())?.[1])
  t.notOk(hasExited(pid))
  holder.child.kill('SIGKILL')
  await until('the grandchild process has exited', () => hasExited(pid))
})

for (const signal of ['SIGTERM', 'SIGKILL'] as const)
  t.test(`after ${signal} of muster lock, a descendant in another process group ends too`, needs('Linux'), async t => {
    const script = `timeout 600 sh -c 'echo "begun $$"; exec sleep 600'; true`
    const holder = startCommand(t, agent, 'lock', `jobs/${signal}`, script)
    await until('the program runs', () => /begun \d+\n/.test(holder.out()), timeoutMs)
    const pid = Number(/begun (\d+)/.exec(holder.out())?.[1])
    t.notOk(hasExited(pid))
    holder.child.kill(signal)
    await until('the descendant has exited', () => hasExited(pid))
  })
