// @requires linux coreutils
import { spawn, type StdioOptions } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { program, startAgent } from '../support/agent-process.js'
import { hasExited } from '../support/processes.js'
import { until } from '../support/until.js'

const agent = await startAgent(t, { dev: true })
const file = (name: string): string => path.join(agent.directory, name)
const read = (name: string): string => fs.readFileSync(file(name), 'utf8')
const put = (key: string, body: string) => agent.api(`/v1/kv/${key}`, { method: 'PUT', body })

/** `stalled` is a pipe that nothing reads. */
type Output = 'closed' | 'stalled' | 'full disk'

function start(t: Test, output: Output, args: readonly string[], env = {}) {
  const target = output === 'full disk' ? fs.openSync('/dev/full', 'w') : 'pipe'
  const stdio: StdioOptions = ['ignore', target, target]
  const child = spawn(process.execPath, [program, ...args], {
    cwd: agent.directory,
    env: { PATH: process.env.PATH, MUSTER_HTTP_ADDR: `127.0.0.1:${agent.http}`, ...env },
    stdio,
  })
  if (target !== 'pipe') fs.closeSync(target)
  const closeOutput = (): void => {
    for (const stream of [child.stdout, child.stderr]) stream?.destroy()
  }
  if (output === 'closed') closeOutput()
  t.teardown(() => child.kill('SIGKILL'))
  return { child, closeOutput, exited: once(child, 'exit').then(([code]: unknown[]) => code) }
}

/** Runs a job under a lock, and returns once it runs. */
async function startJob(t: Test, name: string, output: Output, { script = '', env = {} } = {}) {
  const job = `${script} echo $$ > ${name}; exec sleep 100`
  const command = start(t, output, ['lock', '-verbose', name, job], env)
  const pid = await until('the job runs', () => Number(read(name)))
  const [{ Session }] = (await (await agent.api(`/v1/kv/${name}/.lock`)).json()) as [{ Session: string }]
  const ended = () => until('the job has ended', () => hasExited(pid), 60_000)
  return { ...command, pid, ended, loseLock: () => agent.api(`/v1/session/destroy/${Session}`, { method: 'PUT' }) }
}

for (const output of ['closed', 'stalled', 'full disk'] as const) {
  t.test(`muster lock runs its job and ends it with the lock, although its output is ${output}`, async t => {
    // The job fills the pipe.
    const script = output === 'stalled' ? 'timeout 1 yes >&2;' : ''
    const { loseLock, ended, closeOutput, exited } = await startJob(t, output.replace(' ', '-'), output, { script })
    await loseLock()
    await ended()
    closeOutput()
    t.equal(await exited, 1)
  })
}

t.test('muster lock ends its job before it exits on a signal that it does not forward', async t => {
  const { child, pid, exited } = await startJob(t, 'alarm', 'closed')
  child.kill('SIGALRM')
  t.strictSame([await exited, hasExited(pid)], [1, true])
})

t.test('muster lock ends the rest of a job whose shell a signal has ended, and the job counts as failed', async t => {
  const job = 'sleep 100 & echo $! > orphan; kill -PIPE $$'
  const { exited } = start(t, 'closed', ['lock', '-child-exit-code', 'orphan', job])
  t.strictSame([await exited, hasExited(Number(read('orphan')))], [2, true])
})

t.test('muster lock is not suspended while its job runs', async t => {
  const { child, exited } = await startJob(t, 'suspended', 'stalled')
  let errors = ''
  child.stderr?.on('data', (chunk: Buffer) => (errors += chunk.toString()))
  child.kill('SIGTSTP')
  await until('it explains why', () => errors.includes('cannot be suspended'))
  child.kill('SIGTERM')
  t.equal(await exited, 0)
})

t.test('muster lock ends its job when it crashes', async t => {
  fs.writeFileSync(file('crash.cjs'), "process.on('SIGWINCH', () => { throw new Error('a bug') })")
  const env = { NODE_OPTIONS: `--require=${file('crash.cjs')}` }
  const { child, ended, exited } = await startJob(t, 'crash', 'closed', { env })
  child.kill('SIGWINCH')
  await ended()
  t.equal(await exited, 1)
})

t.test('with MUSTER_IGNORE_SIGHUP, a hangup ends neither a job nor a watch', async t => {
  const env = { MUSTER_IGNORE_SIGHUP: '1' }
  const holder = start(
    t,
    'closed',
    [
      'lock',
      'hup',
      "exec 2> /dev/null; trap 'echo HUP >> job' HUP; trap 'echo USR2 >> job' USR2; : > job; while sleep 0.1 || :; do :; done",
    ],
    env,
  )
  await put('hup-key', 'old')
  const watch = start(t, 'closed', ['watch', '-type=key', '-key=hup-key', 'cat >> seen'], env)
  await until('both run', () => read('job') === '' && read('seen') !== '')
  for (const { child } of [holder, watch]) child.kill('SIGHUP')
  holder.child.kill('SIGUSR2')
  t.equal(await until('the second signal has arrived', () => read('job').includes('USR2') && read('job')), 'USR2\n')
  await put('hup-key', 'new')
  await until('the watch sees the change', () => read('seen').includes(btoa('new')))
  holder.child.kill('SIGTERM')
  t.equal(await holder.exited, 0)
})

t.test('muster template goes on rendering after the reader of its log has gone', async t => {
  fs.writeFileSync(file('in'), '{{ key "release" }}')
  const { child } = start(t, 'closed', ['template', '-log-level=info', '-template=in:out'])
  for (const release of ['1', '2', '3']) {
    await put('release', release)
    await until(`the file has release ${release}`, () => read('out') === release)
  }
  t.equal(child.exitCode, null)
})

t.test('any other command exits with 0 on a closed pipe, and with 1 on a full disk', async t => {
  t.equal(await start(t, 'closed', ['members']).exited, 0)
  t.equal(await start(t, 'full disk', ['members']).exited, 1)
})

t.test('a command finishes its writes after its pipe is closed', async t => {
  const entries = Array.from({ length: 50 }, (_, at) => ({ key: `imported/${at}`, value: '' }))
  fs.writeFileSync(file('keys.json'), JSON.stringify(entries))
  t.equal(await start(t, 'closed', ['kv', 'import', '@keys.json']).exited, 0)
  t.equal(((await (await agent.api('/v1/kv/imported/?keys')).json()) as string[]).length, entries.length)
})

t.test('a command that would print forever exits with 0 on a closed pipe', async t => {
  fs.writeFileSync(file('dry'), '{{ keyOrDefault "none" "" }}')
  for (const args of [
    ['monitor', '-log-level=debug'],
    ['changes', '-follow'],
    ['template', '-dry', '-template=dry:unused'],
  ]) {
    const { child } = start(t, 'closed', args)
    let port = 0
    await until(`${args[0]} has exited`, async () => {
      await agent.api('/v1/agent/service/register', {
        method: 'PUT',
        body: JSON.stringify({ Name: 'a', Port: ++port }),
      })
      return child.exitCode !== null
    })
    t.equal(child.exitCode, 0, args.join(' '))
  }
})
