import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { until } from '../../support/until.js'
import { Deployment, tokens } from './deployment.js'
import { clients, servers } from './expectations.js'
import { Observers, type Sample } from './observers.js'
import { isHealthy } from './rules.js'

const followMs = 5000
/** For a slow machine. A watcher that misses a change waits five minutes. */
const slackMs = 8000
const watchers = ['blocking address query', 'blocking key query', 'rendered file', 'cached read', 'DNS clock']

async function asOperator(deployment: Deployment, name: string, words: string, ...rest: string[]): Promise<void> {
  await until(`${words} works on ${name}`, async () => {
    const { code, err } = await deployment.agent(name).cli(...words.split(' '), `-token=${tokens.root}`, ...rest)
    if (code !== 0) throw new Error(err)
    return true
  })
}

/** Replaces a server with a new machine at its address, which has the management token as its own. */
async function rebuild(deployment: Deployment, name: string, settings: object): Promise<void> {
  const agent = deployment.agent(name)
  for (const file of fs.readdirSync(agent.dataDir)) fs.rmSync(path.join(agent.dataDir, file), { recursive: true })
  const previous = JSON.parse(fs.readFileSync(path.join(agent.conf, 'agent.json'), 'utf8')) as { acl: object }
  const own = Object.fromEntries(['agent', 'dns', 'config_file_service_registration'].map(kind => [kind, tokens.root]))
  const acl = { ...previous.acl, tokens: { ...own, initial_management: tokens.root } }
  agent.write('agent.json', { ...previous, acl, ...settings })
  agent.expect = undefined
  await deployment.start(name)
}

void t.test('a total loss and a restore cost no lookup of a healthy service, and blind no watcher', t =>
  Deployment.with({}, async deployment => {
    const { network } = deployment
    const observers = new Observers(deployment)
    const { samples } = observers
    const latest = (agent: string, source: string): Sample | undefined =>
      samples.findLast(one => one.agent === agent && one.source === source)
    const isAllHealthy = (): boolean => {
      const recent = samples.filter(({ start }) => start > performance.now() - 3000)
      return recent.every(isHealthy) && new Set(recent.map(one => one.agent + one.source)).size === observers.sources
    }
    const sever = (names: readonly string[]) =>
      Promise.all(
        names.flatMap(one => servers.map(server => network.cut(deployment.host(one), deployment.host(server)))),
      )
    /** Waits until every watcher of an agent has a value that was written after the agent reconnected. */
    const follows = async (agent: string): Promise<void> => {
      await until(`${agent} has reconnected`, () => deployment.request(agent, 'GET', '/v1/catalog/nodes?consistent'))
      const since = performance.now()
      const written = observers.acknowledgedSince('key', 0)
      await until('the counters have changed', () => observers.acknowledgedSince('key', 0) > written + 1)
      const isCurrent = (source: string): boolean => {
        const { start = 0, behind } = latest(agent, source) ?? {}
        return start > since && (behind?.since ?? Infinity) > since
      }
      await until(`the watchers of ${agent} see a change`, () => watchers.every(isCurrent), followMs + slackMs)
    }
    try {
      await until('the deployment is healthy', isAllHealthy)
      const snapshot = path.join(deployment.agent('s1').conf, '..', 'last.snap')
      await asOperator(deployment, 's1', 'snapshot save', snapshot)
      const savedAt = performance.now()
      await until('the watchers are ahead of the snapshot', () => observers.acknowledgedSince('key', savedAt) > 4)
      samples.length = 0

      await Promise.all(servers.map(name => deployment.stop(name, 'crash')))
      await sever(clients)
      await rebuild(deployment, 's1', { retry_join: [] })
      await asOperator(deployment, 's1', 'snapshot restore', snapshot)
      await deployment.stop('s1', 'SIGUSR2')
      await deployment.start('s1')
      await network.heal()
      await sever(['c3'])
      await Promise.all([follows('c1'), follows('c2')])

      // The second server moves the catalog to etcd, whose leader then looks for nodes that are not members.
      for (const name of ['s2', 's3']) await rebuild(deployment, name, {})
      await deployment.leader()
      type Problems = readonly { Code: string; Cause: string }[]
      const problems = await until('s2 responds', () => deployment.request<Problems>('s2', 'GET', '/v1/agent/problems'))
      t.match(problems.find(({ Code }) => Code === 'node-awaited')?.Cause, '1 client agent (c3)')
      await network.heal()
      await Promise.all(clients.map(follows))
      await until('the deployment is healthy again', isAllHealthy)
    } finally {
      await observers.stop()
    }
    const lost = samples.filter(
      ({ agent, isLocal, error, nodes = clients, mismatch }) =>
        agent.startsWith('c')
        && (clients.some(name => !nodes.includes(name)) || (isLocal && (error ?? mismatch) !== undefined)),
    )
    t.strictSame([...new Set(lost.map(one => JSON.stringify({ ...one, start: 0, end: 0, behind: undefined })))], [])
  }),
)
