// @requires root unshare
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { copyLiveDirectory } from '../../support/copy-live-directory.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import {
  addMachine,
  asOperator,
  createJoinToken,
  instances,
  quick,
  read,
  startFirstServer,
  waitForInstances,
} from './enrolling-cluster.js'

/** Starts an agent without `node_name` on a machine with this host name, after stopping it if it runs. */
async function boot(agent: ClusterAgent, hostName: string): Promise<void> {
  await agent.stop()
  const script = 'echo "$0" > /proc/sys/kernel/hostname && exec "$@"'
  agent.host = {
    ...agent.host,
    command: (program, args) => ['unshare', ['--uts', 'sh', '-c', script, hostName, program, ...args]],
  }
  agent.flags = ['-node=']
  // It may restart within its process before it has responded.
  await agent.start().catch(() => undefined)
}

const problemOf = (agent: ClusterAgent, code: string): Promise<string> =>
  until(`${agent.name} lists ${code}`, async () => {
    const problems = await read<{ Code: string; Cause: string }[]>(agent, '/v1/agent/problems')
    return problems.find(({ Code }) => Code === code)?.Cause
  })

void t.test('the first server retains its name, also if it has no record of it, as after 0.4.0', async t => {
  const conf = { 'a.json': { ...quick, service: { name: 'web' }, snapshots: { directory: temporaryDirectory(t) } } }
  const agent = await newCluster(t).add({ name: 's1', role: 'unconfigured', conf })
  await boot(agent, 'debian')
  t.match(await agent.cli('init'), { code: 0 })
  const [, token = ''] =
    /initial_management: "(.*)"/.exec(fs.readFileSync(path.join(agent.conf, '10-init.json5'), 'utf8')) ?? []
  const record = path.join(agent.dataDir, 'bound-name.json')
  await until('the name is persisted', () => fs.existsSync(record))
  for (const hostName of ['server1', 'server2']) {
    await boot(agent, hostName)
    agent.write(`${hostName}.json`, { service: { name: hostName } })
    await until('a new service is registered', async () => {
      const [instance] = await agent.get<{ Node: string }[]>(`/v1/catalog/service/${hostName}?token=${token}`)
      return instance?.Node === 'debian'
    })
    t.match(agent.output, new RegExp(`WARN.* node=debian host=${hostName}`))
    fs.rmSync(record)
  }
})

void t.test('an agent retains the name of its bound tokens, until it gets tokens for another', async t => {
  const { cluster, server } = await startFirstServer(t)
  const { encrypt } = JSON.parse(fs.readFileSync(path.join(server.conf, 'agent.json'), 'utf8')) as { encrypt: string }
  const settings = { encrypt, retry_join: [server.address], acl: { enabled: true, default_policy: 'deny' } }
  const agent = await addMachine(cluster, 'c1', { settings })
  agent.write('tokens.json', (await asOperator(server, 'acl agent-tokens', '-node=old')).out)
  await boot(agent, 'old')
  await until('the name is persisted', () => fs.existsSync(path.join(agent.dataDir, 'bound-name.json')))
  await boot(agent, 'new')
  await waitForInstances(server, 'old')
  await agent.stop()
  agent.write('tokens.json', (await asOperator(server, 'acl agent-tokens', '-node=new')).out)
  await asOperator(server, 'force-leave', '-prune', 'old')
  await boot(agent, 'new')
  t.ok(await waitForInstances(server, 'new'))
})

void t.test('a renamed machine retains its enrollment until it has another, and its clone never uses it', async t => {
  const { cluster, server } = await startFirstServer(t)
  const token = await createJoinToken(server, '-uses=1')
  const machine = await addMachine(cluster, 'original', { token })
  await boot(machine, 'db7')
  await waitForInstances(server, 'db7')
  await boot(machine, 'db8')
  await waitForInstances(server, 'db7')
  t.match(await problemOf(machine, 'node-name-retained'), /now db8, .* still runs as db7, .* used up/)

  const clone = await addMachine(cluster, 'clone', { token })
  copyLiveDirectory(machine.dataDir, clone.dataDir)
  await boot(clone, 'copy')
  await until('the clone is rejected', () => clone.output.includes('giving up the enrollment of its original'))
  await machine.stop()
  await boot(clone, 'db7')
  await until('the clone waits', async () => (await clone.cli('ready')).err.includes('it is not enrolled'))
  t.strictSame(await instances(server), [])

  await boot(machine, 'db8')
  await waitForInstances(server, 'db7')
  await boot(clone, 'copy')
  const another = await createJoinToken(server)
  for (const { conf } of [machine, clone]) fs.writeFileSync(path.join(conf, 'join.token'), another)
  await waitForInstances(server, 'copy', 'db8')
  t.match(machine.output, /enrolled; .* node=db8 previous=db7/)
})
