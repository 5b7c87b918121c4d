// `muster deploy` with a real agent that has ACLs: the lock, the token, interrupts, the rollback and the repair.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import t from 'tap'
import { program, startAgent } from '../../support/agent-process.js'
import { commandLine } from '../../support/command-line.js'
import { isRunning } from '../../support/processes.js'
import { readText } from '../../support/read-text.js'
import { until } from '../../support/until.js'
import { Workspace } from './support.js'

const root = '10000000-0000-4000-8000-000000000001'
const page = readText('docs/deploy-from-git.md')
const rules = /<<'EOF'\n([^]*?)^EOF/m.exec(page)?.[1] ?? ''

void t.test('a deployment to one machine', async t => {
  const workspace = new Workspace(t)
  const copy = /^muster deploy -copy='(.*)'$/m.exec(page)?.[1]?.replace('/srv/machines', workspace.path('machines'))
  const directories = ['common', 'hosts/server1'].map(name => workspace.path(`machines/server1/${name}`))
  for (const directory of directories) fs.mkdirSync(directory, { recursive: true })
  const acl = {
    enabled: true,
    default_policy: 'deny',
    tokens: { initial_management: root, default: root, agent: root },
  }
  let agent = await startAgent(t, {
    conf: { 'agent.json': { acl } },
    flags: ['-node=server1', ...directories.map(directory => `-config-dir=${directory}`)],
  })
  const cli = (...args: string[]) => commandLine(args, { port: agent.http, env: { MUSTER_HTTP_TOKEN: root } })
  const tokenWith = async (name: string, text: string): Promise<string> => {
    await cli('acl', 'policy', 'create', `-name=${name}`, `-rules=${text}`)
    await cli('acl', 'token', 'create', `-policy-name=${name}`, `-token-sink-file=${workspace.path(name)}`)
    return `-token-file=${workspace.path(name)}`
  }
  const token = await tokenWith('deploy', rules)
  const deploy = (...args: string[]) => workspace.deploy(agent.http, [token, `-copy=${copy}`, ...args])
  const onDisk = () => workspace.read('machines/server1/hosts/server1/REVISION')?.trim()
  const first = await workspace.commit({
    'common/empty.json': {},
    'hosts/server1/web.json': { service: { name: 'web' } },
  })

  /** Starts the command, and resolves once its copy hangs. */
  const startHanging = async () => {
    workspace.write({ pid: undefined })
    const args = [
      program,
      'deploy',
      token,
      `-http-addr=127.0.0.1:${agent.http}`,
      '-copy=sleep 600 & echo $! > ../pid; wait',
    ]
    const child = spawn(process.execPath, args, { cwd: workspace.path('repo'), env: workspace.env })
    t.teardown(() => child.kill())
    let output = ''
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (output += chunk.toString()))
    const closed = once(child, 'close')
    const pid = Number(await until('the copy has started', () => workspace.read('pid')))
    const ended = async () => {
      await closed
      await until('the copy has ended', () => !isRunning(pid))
      return { code: child.exitCode, output }
    }
    return { child, ended }
  }

  await t.test('the token and the -copy of the manual deploy a commit', async t => {
    t.match(await deploy(), {
      code: 0,
      out: /1 {2}server1\n.*server1: copied\n.*server1: verified\nDeployed \w+ to 1 host\.\n$/s,
    })
    t.equal(onDisk(), first)
    t.match(await cli('kv', 'get', 'muster/deploy/.lock'), { code: 1 }, 'the lock is gone')
  })

  await t.test('the second copy starts once the agent has seen the first', async t => {
    // The agent is stopped during the first copy, and for half a second afterwards.
    const stall = `[ -s "$MUSTER_SOURCE/hosts/server1/REVISION" ] || { kill -STOP ${agent.child.pid}; (sleep 0.5; touch ../resumed; kill -CONT ${agent.child.pid}) & }`
    t.match(await deploy(`-copy=${stall}; ls .. >> ../listings; ${copy}`), { code: 0 })
    t.match(workspace.read('listings'), /resumed/)
  })

  await t.test('the error names the rules that a token lacks', async t => {
    const reader = await tokenWith('reader', rules.replaceAll(/.*"write".*/g, ''))
    const both = 'session "server1" { policy = "write" } key "muster/deploy/.lock" { policy = "write" }'
    t.match(await deploy(reader, '-first=server1'), { code: 1, err: both })
    t.match(await deploy(reader, '-dry-run'), { code: 0 })
    for (const [at, rule] of ['agent_prefix', 'node_prefix', 'service_prefix'].entries()) {
      const narrow = await tokenWith(`narrow${at}`, rules.replace(`${rule} ""`, `${rule} "x"`))
      t.match(await deploy(narrow), { code: 1, err: /harm could go unseen/ }, rule)
    }
  })

  await t.test('one deployment runs at a time, and an interrupt ends its copy and releases the lock', async t => {
    await workspace.commit({ 'hosts/server1/cart.json': { service: { name: 'cart' } } })
    const { child, ended } = await startHanging()
    t.match(await deploy('-first=server1'), { code: 1, err: /held by: muster deploy \w{10}, by \S+ on / })
    child.kill('SIGINT')
    t.match(await ended(), {
      code: 1,
      output: new RegExp(`Interrupted.*perhaps some files.*muster deploy ${first}`, 's'),
    })
    t.match(await deploy(), { code: 0, err: /^(?!.*delayed)/s })
  })

  await t.test('the printed rollback works, with the flags that it needs', async t => {
    const previous = onDisk()
    const broken = { name: 'broken', check: { tcp: '127.0.0.1:1', interval: '1s' } }
    await workspace.commit({ 'hosts/server1/new.json': { service: { name: 'new' } } })
    await workspace.commit({ 'hosts/server1/broken.json': { service: broken } })
    const { out } = await until('the deployment fails', async () => {
      const result = await deploy('-wait=5s', '-format=json')
      return result.code === 2 ? result : undefined
    })
    const { Rollback, Hosts } = JSON.parse(out) as { Rollback: string; Hosts: unknown }
    t.strictSame(Hosts, [{ Name: 'server1', Base: previous, State: 'failed' }])
    t.match(Rollback, `muster deploy ${previous} -allow-removal=new -token-file=`)
    workspace.write({ 'bin/muster': `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n` })
    await workspace.sh(
      `MUSTER_HTTP_ADDR=127.0.0.1:${agent.http} ${Rollback} -wait=2m && git reset -q --hard "$1"`,
      previous ?? '',
    )
    t.equal(onDisk(), previous)
  })

  await t.test(
    '-first delivers a repair without an agent, and the deployment goes on once the agent is back',
    async t => {
      await agent.stop()
      const repair = await workspace.commit({})
      t.match(await deploy(), { code: 1, err: /the lock cannot be written.*-first/s })
      t.not(onDisk(), repair)
      const port = agent.http
      const result = deploy('-first=server1')
      await until('the repair has arrived', () => onDisk() === repair)
      agent = await agent.restart()
      t.match(await result, { code: agent.http === port ? 0 : 1, err: /only the hosts of -first get the commit/ })
    },
  )

  await t.test('a lost lock ends the copy', async t => {
    const { ended } = await startHanging()
    const [{ ID }] = (await (await agent.api('/v1/session/list')).json()) as [{ ID: string }]
    await agent.api(`/v1/session/destroy/${ID}`, { method: 'PUT' })
    t.match(await ended(), { code: 1, output: /lock muster\/deploy is lost/ })
  })
})
