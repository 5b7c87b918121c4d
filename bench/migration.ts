import { Resolver } from 'node:dns/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { program } from '../test/support/agent-process.js'
import type { ClusterAgent } from '../test/support/cluster-agent.js'
import { Cluster } from '../test/support/cluster.js'
import { until } from '../test/support/until.js'
import {
  allowLookups,
  countingProxy,
  putAsRoot,
  servicesPerNode,
  setCheck,
  setService,
  startLargeConsul,
} from './migration/large-consul.js'
import { median } from './support/compare.js'
import { commandOf } from './support/launch.js'
import { cpuSeconds } from './support/memory.js'
import { options } from './support/options.js'
import { row } from './support/row.js'
import { rootToken, securedWith } from './support/secured.js'
import { timeUntil } from './support/until.js'

const rounds = 10
const movedServices = 300
const settings = securedWith({
  initial_management: rootToken,
  agent: rootToken,
  config_file_service_registration: rootToken,
})

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`
const print = (label: string, value: string, notes = ''): void => {
  row('migration', label, value, notes)
}

/** Runs the mirror and the export of three servers against the Consul of `--peer`, with ACLs on both sides. */
export async function run(nodes = 3000): Promise<void> {
  if (options.peer === undefined || options.peer.endsWith('.js')) {
    console.log('migration: skipped, because it needs --peer with a Consul binary')
    return
  }
  const old = new Cluster()
  const cluster = new Cluster()
  try {
    const consul = await startLargeConsul(old, options.peer, nodes)
    const proxy = await countingProxy(consul)
    const mirror = { address: proxy.url, token: rootToken, export: true }
    const startedAt = performance.now()
    for (const name of ['s1', 's2', 's3'])
      await cluster.add({ name, role: 'server', expect: 3, command: commandOf(program) })
    const retry_join = cluster.agents.map(({ address }) => address)
    for (const server of cluster.agents)
      server.write('a.json', { ...settings, mirror, retry_join, retry_interval: '1s' })
    await Promise.all(cluster.agents.map(server => server.start()))
    const leader = await cluster.leader()
    await allowLookups(leader)
    const firstPause = await longestLookup(leader, async () => {
      await until('the catalog is copied', () => /mirrored data from Consul.*nodes/.test(leader.output), 900_000)
    })
    print(
      `start and first copy of ${nodes} nodes, ${nodes * servicesPerNode} instances`,
      seconds(performance.now() - startedAt),
    )
    const measureLoad = async (label: string, ms: number): Promise<void> => {
      const { bytes } = proxy
      const cpu = cpuSeconds(consul.pid ?? 0)
      await sleep(ms)
      const percent = ((cpuSeconds(consul.pid ?? 0) - cpu) * 100_000) / ms
      print(label, `${((proxy.bytes - bytes) / 1e6).toFixed(2)} MB`, `Consul uses ${percent.toFixed(0)} % of a core`)
    }
    const pause = await longestLookup(leader, async () => {
      const machine = await moveMachine(cluster, consul)
      await measureChanges(consul, leader, machine)
      await measureLoad('bytes from Consul in three idle minutes', 180_000)
      let node = 0
      const changeOutput = () => putAsRoot(consul, 'txn', [setCheck(node++ % nodes, 4, 'passing')])
      await whileRepeating(changeOutput, 50, () =>
        measureLoad('bytes in a minute with up to 20 new check outputs a second', 60_000),
      )
      const changePort = () => putAsRoot(consul, 'txn', [setService(node++ % nodes, 4, node)])
      await whileRepeating(changePort, 500, async () => {
        await measureLoad('bytes in a minute with two registrations a second', 60_000)
        await measureChanges(consul, leader, machine, ', meanwhile')
      })
    })
    print("slowest lookup in the leader's DNS", `${pause} ms`, `${firstPause} ms during the first copy`)
  } finally {
    await Promise.all([old.close(), cluster.close()])
  }
}

async function moveMachine(cluster: Cluster, consul: ClusterAgent): Promise<ClusterAgent> {
  const check = { ttl: '1h', status: 'passing' }
  const services = Array.from({ length: movedServices }, (_, at) => ({ name: `moved-${at}`, port: 80, check }))
  const retry_join = cluster.servers.map(({ address }) => address)
  const conf = { 'a.json': { ...settings, retry_join, services } }
  const machine = await cluster.add({ name: 'moved', role: 'client', conf, command: commandOf(program) })
  const isExported = async () => (await consul.get<unknown[]>('/v1/health/node/moved')).length > movedServices
  const [ms] = await Promise.all([timeUntil(isExported, 50), machine.start()])
  print(`a machine with ${movedServices} services is in Consul`, seconds(ms), 'from the start of its muster agent')
  return machine
}

/** Each change follows as soon as the previous one has arrived, so it waits for a whole pause between rounds. */
async function measureChanges(
  consul: ClusterAgent,
  leader: ClusterAgent,
  machine: ClusterAgent,
  suffix = '',
): Promise<void> {
  const measure = async (
    label: string,
    change: (round: number) => Promise<unknown>,
    at: ClusterAgent,
    path: string,
  ) => {
    const read = async (): Promise<string> => (await at.api(`/v1/${path}`)).text()
    const times: number[] = []
    for (let round = 0; round < rounds; round++) {
      const before = await read()
      await change(round)
      times.push(await timeUntil(async () => (await read()) !== before, 25))
    }
    print(label + suffix, seconds(median(times)), `slowest of ${rounds}: ${seconds(Math.max(...times))}`)
  }
  const statusOf = (round: number): string => (round % 2 === 0 ? 'critical' : 'passing')
  const filter = (text: string): string => `?filter=${encodeURIComponent(text)}`
  await measure(
    'a status in Consul reaches muster',
    round => putAsRoot(consul, 'txn', [setCheck(1, 0, statusOf(round))]),
    leader,
    `health/node/node-1${filter('ServiceID == "instance-0"')}`,
  )
  await measure(
    'a service in Consul reaches muster',
    round => putAsRoot(consul, 'txn', [setService(1, 0, 9000 + round)]),
    leader,
    `catalog/node/node-1${filter('ID == "instance-0"')}`,
  )
  await measure(
    'a status in muster reaches Consul',
    round => putAsRoot(machine, 'agent/check/update/service:moved-0', { Status: statusOf(round) }),
    consul,
    'health/checks/moved-0',
  )
  await measure(
    'a service in muster reaches Consul',
    round => putAsRoot(machine, 'agent/service/register', { Name: 'added', Port: 9000 + round }),
    consul,
    'catalog/service/added',
  )
}

async function whileRepeating(task: () => Promise<unknown>, pauseMs: number, work: () => Promise<void>): Promise<void> {
  const done = new AbortController()
  const repeat = async (): Promise<void> => {
    for (; !done.signal.aborted; await sleep(pauseMs)) await task()
  }
  await Promise.all([
    repeat(),
    work().finally(() => {
      done.abort()
    }),
  ])
}

/** Returns the milliseconds of the slowest lookup during the work. */
async function longestLookup({ address, name }: ClusterAgent, work: () => Promise<void>): Promise<number> {
  const resolver = new Resolver({ timeout: 10_000 })
  resolver.setServers([`${address}:8600`])
  let longest = 0
  const lookUp = async (): Promise<void> => {
    const startedAt = performance.now()
    await resolver.resolve4(`${name}.node.consul`)
    longest = Math.max(longest, performance.now() - startedAt)
  }
  await until('DNS answers', () => resolver.resolve4(`${name}.node.consul`))
  await whileRepeating(lookUp, 10, work)
  return Math.round(longest)
}
