// Each test provokes a message, and then does what the message or the manual says.
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { program } from '../../support/agent-process.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster, startCluster, type Cluster } from '../../support/cluster.js'
import { startNetwork } from '../../support/net.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import {
  addMachine,
  asOperator,
  createJoinToken,
  quick,
  read,
  secured,
  startFirstServer,
  waitForInstances,
  waitForReason,
} from './enrolling-cluster.js'

const root = secured.acl.tokens.initial_management
const initFile = (agent: ClusterAgent): string => path.join(agent.conf, '10-init.json5')

/** Runs a command line in which `muster` addresses this agent, and returns its output. */
async function shell(agent: ClusterAgent, line: string, token = ''): Promise<string> {
  const env = {
    HOME: path.dirname(agent.conf),
    XDG_CONFIG_HOME: '',
    MUSTER_HTTP_ADDR: `${agent.address}:8500`,
    MUSTER_HTTP_TOKEN: token,
  }
  const { code, out, err } = await run('sh', ['-c', `muster() { "${process.execPath}" "${program}" "$@"; }; ${line}`], {
    env,
  })
  if (code !== 0) throw new Error(`${line}: ${out}${err}`)
  return out.trim()
}

const remedyOf = (agent: ClusterAgent, code: string): Promise<string> =>
  until(
    `${agent.name} lists ${code}`,
    async () =>
      (await read<{ Code: string; Remedy: string }[]>(agent, '/v1/agent/problems')).find(({ Code }) => Code === code)
        ?.Remedy,
  )

async function cloneOf(
  cluster: Cluster,
  original: ClusterAgent,
  role: 'server' | 'unconfigured' = 'unconfigured',
): Promise<ClusterAgent> {
  const clone = await cluster.add({ name: original.name, role, flags: original.flags })
  await original.stop('SIGUSR2')
  for (const directory of ['conf', 'dataDir'] as const)
    fs.cpSync(original[directory], clone[directory], {
      recursive: true,
      filter: file => !fs.lstatSync(file).isSocket(),
    })
  await original.start()
  await shell(original, 'muster ready -wait=2m')
  // A rejected server cannot resolve tokens, so it is slow to respond to the request that `start` waits for.
  void clone.start().catch(() => undefined)
  return clone
}

async function restartEmpty(agent: ClusterAgent, name: string): Promise<void> {
  await agent.stop()
  for (const one of [agent.dataDir, initFile(agent)]) fs.rmSync(one, { recursive: true, force: true })
  agent.flags = [`-node=${name}`]
  await agent.start()
}

/** Starts `s1` with `muster init`, and joins `s2` to it. */
async function twoServers(t: Test) {
  const cluster = newCluster(t)
  const add = async (name: string) =>
    (await cluster.add({ name, role: 'unconfigured', conf: { 'a.json': quick } })).start()
  const first = await add('s1')
  const second = await add('s2')
  await shell(first, 'muster ready -wait=1m && muster init')
  const [, token = ''] = /initial_management: "(.*)"/.exec(fs.readFileSync(initFile(first), 'utf8')) ?? []
  const join = async (agent: ClusterAgent, through: ClusterAgent, create = 'muster join-token create -server') =>
    shell(agent, `muster join -wait=2m ${await until('a token exists', () => shell(through, create, token))}`)
  const waitForVoters = (agent: ClusterAgent, names: string) =>
    until(`${names} vote`, async () => {
      const { Servers } = await agent.get<{ Servers: { Node: string; Voter: boolean }[] }>(
        `/v1/operator/raft/configuration?token=${token}`,
      )
      return (
        Servers.map(({ Node, Voter }) => (Voter ? Node : 'a learner'))
          .sort()
          .join() === names
      )
    })
  await join(second, first)
  await waitForVoters(first, 's1,s2')
  return { cluster, first, second, token, join, waitForVoters }
}

const createCommandIn = (text: string): string => /"(muster join-token create.*?)"/.exec(text)?.[1] ?? 'false'

void t.test('the first server is renamed by the steps of the manual', async t => {
  const { first, second, token, join, waitForVoters } = await twoServers(t)
  await shell(first, 'muster kv put a 1', token)
  await until('s1 is removed', () => shell(second, 'muster remove s1', token))
  await restartEmpty(first, 'renamed')
  await join(first, second)
  await waitForVoters(first, 'renamed,s2')
  t.equal(await shell(first, 'muster kv get a', token), '1')
})

void t.test('a server without tokens enrolls again, and clones of servers become servers of their own', async t => {
  const { cluster, first, second, token, join, waitForVoters } = await twoServers(t)
  const tokens = await first.get<{ AccessorID: string; BoundNode?: string }[]>(`/v1/acl/tokens?token=${token}`)
  for (const { AccessorID, BoundNode } of tokens)
    if (BoundNode === 's2') await shell(first, `muster acl token delete -id ${AccessorID}`, token)
  const problem = async () =>
    (await second.get<{ Code: string; Remedy: string }[]>(`/v1/agent/problems?token=${token}`)).find(
      ({ Code }) => Code === 'not-enrolled',
    )
  await join(second, first, createCommandIn((await until('s2 is not enrolled', problem)).Remedy))
  t.equal(await problem(), undefined)

  for (const [original, name, voters] of [
    [second, 's3', 's1,s2,s3'],
    [first, 's4', 's1,s2,s3,s4'],
  ] as const) {
    const clone = await cloneOf(cluster, original)
    await waitForReason(clone, /empty the data directory of the clone and delete any 10-init.json5.*-server/s)
    await restartEmpty(clone, name)
    await join(clone, first)
    await waitForVoters(first, voters)
  }
})

void t.test('without ACLs, a new name and node ID are enough for the clone of a server', async t => {
  const cluster = await startCluster(t, { servers: 2 })
  const clone = await cloneOf(cluster, await cluster.leader(), 'server')
  await waitForReason(clone, /its own host name or node_name, delete node-id/)
  await t.rejects(shell(clone, `muster join -wan ${(await cluster.leader()).address}`), /is a clone/)
  await clone.stop()
  fs.rmSync(path.join(clone.dataDir, 'node-id'))
  clone.flags = [...clone.flags, '-node=s3']
  await clone.start()
  await cluster.waitForMembers({ s1: 'alive', s2: 'alive', s3: 'alive' })
})

void t.test('the fixes for a cloned client agent, a removed one and a denied service work', async t => {
  const { cluster, server } = await startFirstServer(t)
  const machine = await (await addMachine(cluster, 'c1')).start()
  await shell(machine, `muster join ${await createJoinToken(server)}`)
  const clone = await cloneOf(cluster, machine)
  await waitForReason(clone, /empty the data directory of the clone/)
  await restartEmpty(clone, 'c2')
  await shell(clone, `muster join ${await createJoinToken(server)}`)
  await waitForInstances(server, 'c1', 'c2')

  await asOperator(server, 'remove', 'c1')
  const create = createCommandIn(await waitForReason(machine, /not enrolled/))
  await shell(machine, `muster join ${await shell(server, create, root)}`)
  await waitForInstances(server, 'c1', 'c2')

  const { SecretID: token } = JSON.parse(await server.put(`/v1/acl/token?token=${root}`, {})) as { SecretID: string }
  machine.write('own.json', { service: { name: "Ann's", token } })
  await shell(machine, /muster acl .*muster reload/.exec(await remedyOf(machine, 'sync-denied'))?.[0] ?? 'false', root)
  await until('it is registered', async () => "Ann's" in (await read<object>(server, '/v1/catalog/services')))
  t.strictSame(await server.get(`/v1/catalog/services?token=${token}`), { "Ann's": [] })
})

void t.test('after a restore at another address, the fix of node-awaited ends the wait', async t => {
  const { cluster, server } = await startFirstServer(t)
  const token = await createJoinToken(server)
  const running = await addMachine(cluster, 'c1', { token })
  const gone = await addMachine(cluster, 'c2', { token })
  await Promise.all([running.start(), gone.start()])
  await waitForInstances(server, 'c1', 'c2')
  const file = path.join(temporaryDirectory(t), 'backup.snap')
  await shell(server, `muster snapshot save ${file}`, root)
  gone.pause()
  await server.crash()
  const { server: next } = await startFirstServer(t)
  await shell(next, `muster snapshot restore ${file}`, root)
  t.match(await remedyOf(next, 'node-awaited'), /"muster join ADDRESS".*"muster remove NODE"/)
  await shell(running, `muster join ${next.address}`)
  await shell(next, 'muster remove c2', root)
  await until(
    'the wait ends',
    async () => !JSON.stringify(await read(next, '/v1/agent/problems')).includes('node-awaited'),
  )
  await waitForInstances(next, 'c1')
})

void t.test("doctor's fixes for a lost server and for a lost majority work", async t => {
  const { hosts } = await startNetwork(t, 3)
  const { servers } = await startCluster(t, { servers: 3, hosts })
  const [survivor, second, third] = servers as [ClusterAgent, ClusterAgent, ClusterAgent]
  const doctor = (text: string) =>
    until(`doctor prints ${text}`, async () => {
      const args = [program, 'doctor', `-http-addr=${survivor.address}:8500`]
      const out = (await run(...survivor.host.command(process.execPath, args))).out.replaceAll(/\s+/g, ' ')
      return out.includes(text) && out
    })
  await third.crash()
  t.notMatch(await doctor('"muster remove NAME"'), 'ADDRESS:8300')
  await until('s3 is removed', () => shell(survivor, 'muster remove s3'))
  await second.crash()
  t.notMatch(await doctor('["ADDRESS:8300"] to raft/peers.json'), 'muster remove')
  await survivor.stop()
  fs.mkdirSync(path.join(survivor.dataDir, 'raft'), { recursive: true })
  fs.writeFileSync(path.join(survivor.dataDir, 'raft/peers.json'), `["${survivor.address}:8300"]`)
  await survivor.start()
  t.equal(await until('a write succeeds', () => survivor.put('/v1/kv/a', '1')), 'true')
})
