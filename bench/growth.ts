// Checks that cost grows no faster than the data, and exits with 1 otherwise. It starts a server and a client agent
// with ACLs and loads them twice, the second time with ten times as much: 10,000 nodes with one instance of the same
// service each, 5,000 other services, 5,000 local instances, 10,000 keys, 1,000 each of policies, roles, sessions and
// prepared queries, and 5,000 tokens that share a policy of 1,000 rules. `growth=100` uses a tenth of these sizes.
//
// It then requests every GET route (except streams and profilers) and every DNS type right after a change, so that no
// cache serves it, and takes the lowest of four measurements of CPU time and JavaScript heap.
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { queryDns, type Question } from '../test/dns/support/dns-client.js'
import type { ClusterAgent } from '../test/support/cluster-agent.js'
import { changeOneOfEach, generatedIds, ids, loads } from './growth/data.js'
import { withProbedCluster, type ProbedAgent, type Usage } from './growth/probed-cluster.js'
import { clientQuestions, clientTargets, httpTargets, questions, skipped } from './growth/reads.js'

/** Ten times the data may cost this many times as much. */
const maxGrowth = 15
/** Smaller costs are noise: ratios are computed as if they were this large. */
const floor: Cost = { cpu: 2, memory: 0.5 }
/** Measurements per read; the lowest counts. */
const rounds = 4

/** CPU in ms; memory in MB: retained by a load, allocated by a read. */
interface Cost {
  readonly cpu: number
  readonly memory: number
}

type Costs = Map<string, Cost & { readonly status: string }>

/**
 * Loads a cluster at a usual size and at ten times that, and compares what every read route and DNS type costs the
 * agents right after a change. Sets the exit code to 1 if anything grows more than 15-fold.
 */
export async function run(size = 1000): Promise<void> {
  const small = await withProbedCluster((server, client) => measure(server, client, size))
  const large = await withProbedCluster((server, client) => measure(server, client, size * 10))
  const columns = (...cells: readonly string[]): string => cells.map(cell => cell.padStart(9)).join('')
  console.log(`${'growth'.padEnd(64)}${columns('status', 'CPU ms', 'at 10x', 'ratio', 'MB', 'at 10x', 'ratio')}`)
  for (const [label, before] of small) {
    const after = large.get(label) ?? before
    const ratioOf = (key: keyof Cost): number => Math.max(after[key], floor[key]) / Math.max(before[key], floor[key])
    const figures = (['cpu', 'memory'] as const).flatMap(key => [before[key], after[key], ratioOf(key)])
    const tooSteep = Math.max(ratioOf('cpu'), ratioOf('memory')) > maxGrowth
    if (tooSteep) process.exitCode = 1
    const cells = columns(after.status, ...figures.map(figure => figure.toFixed(1)))
    console.log(`${label.padEnd(64)}${cells}${tooSteep ? '  TOO STEEP' : ''}`)
  }
  for (const [route, reason] of Object.entries(skipped)) console.log(`not measured: GET ${route} (${reason})`)
}

async function measure(server: ProbedAgent, client: ProbedAgent, size: number): Promise<Costs> {
  const costs: Costs = new Map()
  for (const [label, load] of Object.entries(loads)) {
    const used = await usageOf([server, client], () => load(server.agent, size, client.agent), true)
    costs.set(`load: ${label}`, { cpu: used.cpu, memory: used.heap, status: '' })
  }
  for (const { agent } of [server, client]) await agent.put('/v1/agent/token/dns', { Token: ids.secret })
  let changes = 0
  const change = async (): Promise<void> => {
    await changeOneOfEach(server.agent, changes++)
    // Lets the agent sync the changed check to the catalog.
    await sleep(10)
  }
  const record = async (
    label: string,
    read: () => Promise<string>,
    agents = [server],
    prepare = change,
  ): Promise<void> => {
    let cost = { cpu: Infinity, memory: Infinity, status: '' }
    for (let round = 0; round < rounds; round++) {
      await prepare()
      const { cpu, allocated, result } = await usageOf(agents, read)
      cost = { cpu: Math.min(cost.cpu, cpu), memory: Math.min(cost.memory, allocated), status: result }
    }
    costs.set(label.replace(/[\da-f-]{36}|(?<=path=).*/, '...'), cost)
  }
  await record('one change of each kind', () => change().then(() => ''))
  for (const question of questions) await record(titleOf(question), () => resolve(server.agent, question))
  for (const target of httpTargets(await generatedIds(server.agent), path.join(server.agent.conf, 'agent.json')))
    await record(`GET ${target}`, () => get(server.agent, target))
  // Runs last, because afterwards the server updates the client agent's views on every change.
  const replicate = async (): Promise<void> => {
    await change()
    await sleep(300)
  }
  for (const question of clientQuestions)
    await record(`client: ${titleOf(question)}`, () => resolve(client.agent, question), [client], replicate)
  for (const target of clientTargets)
    await record(`client: GET ${target}`, () => get(client.agent, target), [client], replicate)
  await record(
    'one change of each kind, replicated to these',
    () => replicate().then(() => ''),
    [server, client],
    replicate,
  )
  return costs
}

/** Returns the combined resource usage of the agents while `work` runs. */
async function usageOf<Result>(
  agents: readonly ProbedAgent[],
  work: () => Promise<Result>,
  collect = false,
): Promise<Usage & { readonly result: Result }> {
  const sample = (): Promise<Usage[]> => Promise.all(agents.map(agent => agent.usage(collect)))
  const before = await sample()
  const result = await work()
  const after = await sample()
  const total = (key: keyof Usage): number =>
    after.reduce((sum, usage, at) => sum + usage[key] - (before[at]?.[key] ?? 0), 0)
  return { cpu: total('cpu'), allocated: total('allocated'), heap: total('heap'), result }
}

const titleOf = ({ name, type = 'A', transport }: Question): string => `DNS ${type} ${name} ${transport ?? ''}`.trim()

const resolve = async (agent: ClusterAgent, question: Question): Promise<string> =>
  (await queryDns(8600, { ...question, host: agent.address })).rcode

async function get(agent: ClusterAgent, target: string): Promise<string> {
  const response = await agent.api(target, {
    headers: { 'X-Consul-Token': ids.secret, 'Accept-Encoding': 'identity' },
    redirect: 'manual',
    signal: AbortSignal.timeout(120_000),
  })
  await response.arrayBuffer()
  return String(response.status)
}
