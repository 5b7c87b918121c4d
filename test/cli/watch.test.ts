// @requires coreutils
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf, type AgentProcess } from '../support/agent-process.js'
import { EmptyArray } from '../support/empty.js'
import { muster } from '../support/muster.js'
import { startCommand } from '../support/running-command.js'
import { until } from '../support/until.js'

const put = async (agent: AgentProcess, key: string, body: string): Promise<void> => {
  await agent.api(`/v1/kv/${key}`, { method: 'PUT', body })
}

/** Programs start slowly on a busy machine. */
const timeoutMs = 30_000

const agent = await startAgent(t, {
  dev: true,
  conf: { 'web.json': { service: { name: 'web', port: 80, tags: ['a', 'b'] } } },
})

t.test('muster watch without a handler prints the current data as JSON and exits', async t => {
  const show = async (...args: string[]): Promise<unknown> => {
    const { code, out, err } = await muster(['watch', ...args], { agent })
    t.equal(code, 0, err)
    return JSON.parse(out)
  }
  t.equal(await show('-type=key', '-key=absent'), null)
  await put(agent, 'dir/a', '1')
  t.matchStrict(await show('-type=key', '-key=dir/a'), { Key: 'dir/a', Value: 'MQ==', Session: '' })
  t.match(await show('-type=keyprefix', '-prefix=dir/'), [{ Key: 'dir/a' }])
  t.match(await show('-type=services'), { consul: EmptyArray, web: ['a', 'b'] })
  t.match(await show('-type=nodes'), [{ Node: 'n1' }])
  t.match(await show('-type=service', '-service=web', '-tag=a', '-tag=b', '-passingonly=true'), [
    { Service: { ID: 'web' } },
  ])
  t.strictSame(await show('-type=service', '-service=web', '-tag=c'), [])
  t.match(await show('-type=service', '-service=web', '-passingonly=1'), [{ Service: { ID: 'web' } }])
  t.match(await show('-type=checks', '-state=passing'), [{ CheckID: 'serfHealth' }])
  for (const flag of ['-service', '-name'])
    t.match(await show('-type=agent_service', `${flag}=web`), { ID: 'web', ContentHash: String, Port: 80 })
  t.match(await muster(['watch', '-type=agent_service', '-name=absent'], { agent }), {
    code: 1,
    err: 'unknown service ID: absent',
  })
  t.equal((await muster(['watch', '-type=key', '-key=absent'], { agent })).out, 'null\n')
  t.match((await muster(['watch', '-type=key', '-key=dir/a'], { agent })).out, /^\{\n {4}"/)
  for (const [args, message] of [
    [[], 'Watch type must be specified'],
    [['-type=x'], 'Unsupported watch type: x'],
    [['-type=key'], 'Must specify a single key to watch'],
    [['-type=checks', '-service=a', '-state=any'], 'Cannot specify service and state'],
    [['-type=constructor'], 'Unsupported watch type: constructor'],
    [['-type=nodes', '-state=passing', '-key=a'], 'Invalid parameters: [key state]'],
    [['-type=agent_service', '-service=web', '-prefix=a'], 'Invalid parameters: [prefix]'],
    [['-type=service', '-service=a', '-passingonly=maybe'], 'neither true nor false'],
  ] as const)
    t.match(await muster(['watch', ...args], { agent }), { code: 1, err: message }, message)
  t.match(await muster(['watch', '-type=nodes', '-http-addr=127.0.0.1:1']), { code: 1, err: 'no agent answers' })
})

t.test('muster watch runs its handler once for each change, and exits with 1 when the handler fails', async t => {
  const file = path.join(agent.directory, 'seen')
  const lines = (): string[] =>
    fs.existsSync(file)
      ? fs
          .readFileSync(file, 'utf8')
          .split('\n')
          .filter(line => line !== '')
      : []
  const watch = startCommand(
    t,
    agent,
    'watch',
    '-type=key',
    '-key=k',
    `cat >> ${file}; echo "$CONSUL_INDEX" >> ${file}; test ! -e ${file}.stop`,
  )
  await until('the handler has received the initial state', () => lines().length === 2, timeoutMs)
  t.equal(lines()[0], 'null')
  await put(agent, 'other', 'x')
  await put(agent, 'k', 'v')
  await until('the handler has received the change', () => lines().length === 4, timeoutMs)
  t.match(JSON.parse(lines()[2] ?? ''), { Key: 'k', Value: 'dg==' })
  t.match(lines()[3], /^\d+$/)
  fs.writeFileSync(`${file}.stop`, '')
  await put(agent, 'k', 'w')
  t.equal(await watch.exited, 1)
  t.match(watch.out(), 'exit status 1')
})

t.test('an agent_service watch detects changes by content hash, in the CLI and in the agent', async t => {
  const file = path.join(agent.directory, 'services')
  const declared = path.join(agent.directory, 'declared')
  const ports = (of: string): unknown[] =>
    fs.existsSync(of)
      ? fs
          .readFileSync(of, 'utf8')
          .split('\n')
          .filter(line => line !== '')
          .map(line => (JSON.parse(line) as { Port: unknown }).Port)
      : []
  const register = (Port: number) =>
    agent.api('/v1/agent/service/register', { method: 'PUT', body: JSON.stringify({ Name: 'changing', Port }) })
  await register(1)
  writeConf(path.join(agent.conf, 'watch.json'), {
    watches: [
      {
        type: 'agent_service',
        service_id: 'changing',
        args: ['sh', '-c', `test "$CONSUL_INDEX" = 0 && cat >> ${declared}`],
      },
    ],
  })
  startCommand(t, agent, 'watch', '-type=agent_service', '-name=changing', `cat >> ${file}`)
  await until('both handlers have run', () => ports(file).length === 1 && ports(declared).length === 1, timeoutMs)
  await register(2)
  await until('both handlers have rerun', () => ports(file).length === 2 && ports(declared).length === 2, timeoutMs)
  t.strictSame(
    [ports(file), ports(declared)],
    [
      [1, 2],
      [1, 2],
    ],
  )
})

t.test('muster watch stops its handler and exits with 0 on SIGTERM or SIGINT', async t => {
  const idle = startCommand(t, agent, 'watch', '-type=nodes', '-shell=false', 'cat')
  await until(
    'the handler has printed the initial state',
    () => idle.out().includes('serfHealth') || idle.out().includes('n1'),
    timeoutMs,
  )
  idle.child.kill('SIGTERM')
  t.equal(await idle.exited, 0)
  const busy = startCommand(t, agent, 'watch', '-type=nodes', 'echo begun; exec sleep 60')
  await until('the program runs', () => busy.out().includes('begun'), timeoutMs)
  busy.child.kill('SIGINT')
  t.equal(await busy.exited, 0, 'the command exits once its handler has stopped')
})
