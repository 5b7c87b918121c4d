import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { builtProgram } from '../test/support/built-program.js'
import { Cluster, populate } from '../test/support/cluster.js'
import type { ClusterAgent } from '../test/support/cluster-agent.js'
import { askDnsperf, hasDnsperf } from './support/dnsperf.js'
import { withLoneAgent } from './support/lone-agent.js'
import { startChild, type PrintingChild } from './support/printing-child.js'
import { row } from './support/row.js'
import { timeUntil } from './support/until.js'
import { hasWrk, perSecond, puts, rate } from './support/wrk.js'

/** Rounds per case. Cases alternate with their baselines, so that a slowdown of the machine affects all of them. */
const turns = 5
/** Seconds per round. */
const slice = 1
const connections = [1, 32, 128] as const

/** Returns requests per second for a number of connections. */
type Probe = (connections: number) => number

/** A workload, and the steps that in series make up its baseline. */
interface Case {
  readonly what: string
  readonly ours: Probe
  readonly parts: readonly (readonly [name: string, probe: Probe])[]
}

/**
 * Measures throughput through a client agent and through a follower, with few and many connections. The baseline is a
 * chain of as many bare node:http processes serving the same bytes, followed by a minimal etcd client where a quorum is
 * needed. Catalog responses are also compared with a single server. Requires `wrk`.
 */
export async function run(): Promise<void> {
  if (!hasWrk()) {
    row('client', 'skipped', '', 'wrk is not installed (Debian: apt install wrk)')
    return
  }
  const cluster = new Cluster()
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  const children: PrintingChild[] = []
  try {
    await populate(cluster, { servers: 3, clients: 1, flags: ['-log-level=warn'] })
    await withLoneAgent({}, async lone => {
      for (const one of await cases(cluster, lone, directory, children))
        for (const count of connections) measure(one, count)
    })
  } finally {
    for (const child of children.reverse()) await child.end()
    await cluster.close()
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

async function cases(
  cluster: Cluster,
  lone: ClusterAgent,
  directory: string,
  children: PrintingChild[],
): Promise<readonly Case[]> {
  const leader = await cluster.leader()
  const follower = cluster.servers.find(server => server !== leader)
  const [client] = cluster.clients
  if (follower === undefined || client === undefined) throw new Error('no agents')
  await fill(follower, client)
  await fill(lone, lone)

  const chain = async (target: string): Promise<readonly [direct: Probe, hop: Probe]> => {
    const file = path.join(directory, `answer-${children.length}`)
    fs.writeFileSync(file, await (await follower.api(target)).text())
    const server = await startChild('bare-http', [file])
    const hop = await startChild('bare-hop', [server.line])
    children.push(server, hop)
    return [load(`http://127.0.0.1:${server.line}${target}`), load(`http://127.0.0.1:${hop.line}${target}`)]
  }
  const socket = path.join(follower.dataDir, 'etcd', 'client:0')
  const [health, key] = ['/v1/health/service/few?passing', '/v1/kv/bench/7']
  const [healthBare, healthHop] = await chain(health)
  const [keyBare, keyHop] = await chain(key)
  const quorumRead = ['etcd get', etcd('get', socket)] as const
  const quorumWrite = ['etcd put', etcd('put', socket)] as const
  const withQuery = (target: string, option: string): string => `${target}${target.includes('?') ? '&' : '?'}${option}`
  return [
    {
      what: 'follower: GET kv',
      ours: load(follower.url + key),
      parts: [['http', keyBare], quorumRead],
    },
    {
      what: 'follower: GET kv ?stale',
      ours: load(follower.url + withQuery(key, 'stale')),
      parts: [['http', keyBare]],
    },
    {
      what: 'follower: PUT kv',
      ours: load(follower.url, puts),
      parts: [['http', keyBare], quorumWrite],
    },
    {
      what: 'client agent: GET health',
      ours: load(client.url + health),
      parts: [['http, 1 hop', healthHop], quorumRead],
    },
    {
      what: 'client agent: GET health ?cached',
      ours: load(client.url + withQuery(health, 'cached')),
      parts: [['http', healthBare]],
    },
    {
      what: 'client agent: GET health ?stale',
      ours: load(client.url + withQuery(health, 'stale')),
      parts: [['http', healthBare]],
    },
    {
      // An outdated index, as a client of blocking queries sends after each change.
      what: 'client agent: GET health ?index=',
      ours: load(client.url + withQuery(health, 'index=1')),
      parts: [['a lone agent, the same', load(lone.url + withQuery(health, 'index=1'))]],
    },
    {
      what: 'client agent: GET kv',
      ours: load(client.url + key),
      parts: [['http, 1 hop', keyHop], quorumRead],
    },
    {
      what: 'client agent: PUT kv',
      ours: load(client.url, puts),
      parts: [['http, 1 hop', keyHop], quorumWrite],
    },
    ...(hasDnsperf() ? [await dnsCase(client, directory, children)] : []),
  ]
}

/** DNS on a client agent, against a UDP echo server. */
async function dnsCase(client: ClusterAgent, directory: string, children: PrintingChild[]): Promise<Case> {
  const file = path.join(directory, 'names')
  fs.writeFileSync(file, 'few.service.consul A\nfew.service.consul SRV\n')
  const echo = await startChild('udp-echo', [])
  children.push(echo)
  const asked =
    (address: string, port: string): Probe =>
    count =>
      count === 1
        ? printed('one-by-one', [address, port, 'few.service.consul', String(slice * 1000)])
        : askDnsperf({ address, port }, file, { seconds: slice, underWay: count }).rate
  return {
    what: 'client agent: DNS A and SRV',
    ours: asked(client.address, '8600'),
    parts: [['udp echo', asked('127.0.0.1', echo.line)]],
  }
}

/** Registers three instances of a service and writes the keys to read. */
async function fill(server: ClusterAgent, client: ClusterAgent): Promise<void> {
  for (let i = 1; i <= 3; i++)
    await server.put(
      '/v1/catalog/register',
      JSON.stringify({
        Node: `few-${i}`,
        Address: `10.0.1.${i}`,
        Service: { ID: 'few', Service: 'few', Tags: ['v1', 'primary'], Port: 8000 },
        Check: { CheckID: 'up', Name: 'up', Status: 'passing', ServiceID: 'few' },
      }),
    )
  for (let i = 0; i < 10; i++) await server.put(`/v1/kv/bench/${i}`, 'v'.repeat(200))
  await timeUntil(async () => (await client.get<unknown[]>('/v1/health/service/few?passing&cached')).length === 3)
}

const load =
  (url: string, lua?: string): Probe =>
  count =>
    perSecond({ url, connections: count, seconds: slice, warmUp: 0, ...(lua !== undefined && { lua }) })

const etcd =
  (kind: 'get' | 'put', socket: string): Probe =>
  count =>
    printed('bare-calls', [kind, socket, String(count), String(slice * 1000)])

/** Runs a script in `support/` and returns the number that it prints. */
function printed(program: string, args: readonly string[]): number {
  const script = builtProgram(`bench/support/${program}`)
  const { stdout, stderr } = spawnSync(process.execPath, [script, ...args], { encoding: 'utf8', timeout: 30_000 })
  const found = Number(stdout.trim() === '' ? Number.NaN : stdout)
  if (Number.isNaN(found)) throw new Error(`${program} gave no figure: ${stderr}`)
  return found
}

function measure({ what, ours, parts }: Case, count: number): void {
  ours(count)
  const rates: number[] = []
  const partRates = parts.map((): number[] => [])
  for (let turn = 0; turn < turns; turn++) {
    rates.push(ours(count))
    parts.forEach(([, probe], i) => partRates[i]?.push(probe(count)))
  }
  const middle = median(rates)
  const limits = partRates.map(median)
  // Sequential steps take the sum of their times.
  const series = 1 / limits.reduce((sum, one) => sum + 1 / one, 0)
  const named = parts.map(([name], i) => `${name} ${rate(limits[i] ?? Number.NaN)}`)
  row(
    'client',
    `${what}, ${count} connection${count === 1 ? '' : 's'}`,
    rate(middle),
    `${rate(Math.min(...rates))} to ${rate(Math.max(...rates))}; limit: ${named.join(' then ')}${parts.length > 1 ? ` = ${rate(series)}` : ''} (${Math.round((100 * middle) / series)}%)`,
  )
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN
}
