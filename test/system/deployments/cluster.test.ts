import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { startCluster } from '../../support/cluster.js'
import { newRandom } from '../../support/seeded.js'
import { until } from '../../support/until.js'
import {
  editedOutFirst,
  filesOf,
  RandomFiles,
  violations,
  type Entry,
  type Step,
  type Way,
} from './random-deployment.js'

/** Leaves a second of the three for a busy machine. */
const maxPauseMs = 2000

/** How a tool writes one file. */
const writers = {
  cp: (file, text) => {
    fs.writeFileSync(file, text)
  },
  git: (file, text) => {
    fs.rmSync(file, { force: true })
    fs.writeFileSync(file, text)
  },
  rsync: (file, text) => {
    const temporary = path.join(path.dirname(file), `.${path.basename(file)}.Xa3f9k`)
    fs.writeFileSync(temporary, text)
    fs.renameSync(temporary, file)
  },
} satisfies Record<string, (file: string, text: string) => void>

function write(directory: string, step: Step, writer: keyof typeof writers): void {
  for (const [name, text] of Object.entries(step)) {
    const file = path.join(directory, name)
    fs.mkdirSync(path.dirname(file), { recursive: true })
    if (text === undefined) fs.rmSync(file)
    else writers[writer](file, text)
  }
}

/** Replaces a link to the whole directory, as git-sync and a ConfigMap do. */
function swap(conf: string, step: Step): void {
  const previous = fs.realpathSync(conf)
  const next = fs.mkdtempSync(`${conf}-`)
  fs.cpSync(previous, next, { recursive: true })
  write(next, step, 'cp')
  fs.symlinkSync(next, `${conf}.next`)
  if (previous === conf) fs.rmSync(conf, { recursive: true })
  fs.renameSync(`${conf}.next`, conf)
  if (previous !== conf) fs.rmSync(previous, { recursive: true })
}

/** Each key also exists as a file of a declared directory. */
const valuesOf = (entries: readonly Entry[]): Step => ({
  'values/constant': '1',
  ...Object.fromEntries(entries.flatMap(one => (one.kind === 'key' ? [[`values/${one.name}`, `${one.version}`]] : []))),
})

interface Found {
  /** The service of one node, the key of one source, the query or the node. */
  readonly scope: string
  readonly name: string
  readonly version: number
  /** Changes if the entry is deleted or reset, however briefly. */
  readonly state: string
}

/** The fields in use of instances, keys, queries and nodes. */
interface Row {
  readonly Node: string
  readonly Address: string
  readonly Name: string
  readonly Key: string
  readonly Value: string | null
  readonly CreateIndex: number
  readonly Service: { ID: string; Service: string; Port: number; CreateIndex: number }
  readonly Checks: readonly { CheckID: string; Status: string }[]
}

type Instance = Omit<Row, 'Node'> & { readonly Node: { Node: string } }

async function observe(server: ClusterAgent, entries: readonly Entry[]): Promise<readonly Found[]> {
  const list = async <One = Row>(target: string) => (await server.get<One[] | null>(`/v1/${target}`)) ?? []
  const names = new Set(entries.flatMap(({ kind, name }) => (kind === 'service' ? name : [])))
  for (const name of Object.keys(await server.get('/v1/catalog/services'))) if (name !== 'consul') names.add(name)
  const instances = (await Promise.all([...names].map(name => list<Instance>(`health/service/${name}`)))).flat()
  const found = (scope: string, name: string, version: string, state: unknown): Found => {
    return { scope, name, version: Number(/\d+$/.exec(version)?.[0]), state: JSON.stringify(state) }
  }
  return [
    ...instances.map(({ Node, Service, Checks }) => {
      const checks = Checks.map(check => `${check.CheckID} ${check.Status}`).sort()
      return found(Node.Node, Service.ID, `${Service.Port}`, [Service.CreateIndex, checks])
    }),
    ...(await list('kv/?recurse'))
      .filter(({ Key }) => Key !== 'dir/constant')
      .map(({ Key, Value, CreateIndex }) =>
        found(path.dirname(Key), path.basename(Key), atob(Value ?? ''), CreateIndex),
      ),
    ...(await list('query')).map(one => found('query', one.Name, one.Service.Service, one.CreateIndex)),
    ...(await list('catalog/nodes'))
      .filter(({ Node }) => Node.startsWith('node'))
      .map(({ Node, Address, CreateIndex }) => found('node', Node, Address, CreateIndex)),
  ]
}

const scopes = {
  's1': 'service',
  's2': 'service',
  's3': 'service',
  '.': 'key',
  'dir': 'key',
  'query': 'query',
  'node': 'node',
}

function violationsIn(
  found: readonly Found[],
  before: readonly Entry[],
  after: readonly Entry[],
  exempt?: Set<string>,
) {
  return Object.entries(scopes).flatMap(([scope, kind]) => {
    const versions = new Map(found.flatMap(one => (one.scope === scope ? [[one.name, one.version]] : [])))
    const ofKind = (entries: readonly Entry[]) => entries.filter(entry => entry.kind === kind)
    return violations(versions, ofKind(before), ofKind(after), exempt).map(text => `${scope}: ${text}`)
  })
}

t.test('deployments to three servers lose and reset nothing that both versions declare', async t => {
  const files = new RandomFiles(newRandom())
  const conf = { 'values.json': { kv: [{ prefix: 'dir/', directory: 'values' }] } }
  const { servers } = await startCluster(t, { servers: 3, conf })
  const [observer] = servers as [ClusterAgent]
  let before = files.added(12)
  for (const server of servers) swap(server.conf, { ...filesOf(before), ...valuesOf(before) })

  /** Waits for the entries, and gives their services a state that a reset would lose. */
  const settle = async (entries: readonly Entry[]): Promise<readonly Found[]> => {
    const isExact = async () => violationsIn(await observe(observer, entries), entries, entries).length === 0
    await until('the catalog matches the files', isExact, 60_000)
    const services = entries.filter(({ kind }) => kind === 'service')
    for (const server of servers) {
      for (const { name } of services) await server.put(`/v1/agent/check/pass/service:${name}`)
      await server.put(`/v1/agent/service/maintenance/${services[0]?.name}?enable=true`)
      await server.put('/v1/agent/reload')
    }
    return observe(observer, entries)
  }

  const plans: readonly (readonly [Way, keyof typeof writers])[] = [
    ['delete and copy', 'cp'],
    ['file by file', 'rsync'],
    ['file by file', 'git'],
    ['all at once', 'cp'],
  ]
  for (const hasTypo of [false, true])
    for (const [way, writer] of plans) {
      const initial = await settle(before)
      const after = files.changed(before)
      const exempt = new Set<string>()
      const problems = new Set<string>()
      const watchFor = async (ms: number): Promise<void> => {
        const end = performance.now() + ms
        const check = async (): Promise<void> => {
          const found = await observe(observer, before)
          for (const text of violationsIn(found, before, after, exempt)) problems.add(text)
          for (const { scope, name, state } of found) {
            const was = initial.find(one => one.scope === scope && one.name === name)
            const isCommon = !exempt.has(name) && after.some(entry => entry.name === name)
            if (was !== undefined && isCommon && was.state !== state) problems.add(`${scope}: ${name} was reset`)
          }
        }
        // The pause ends on time even if the servers respond slowly.
        await Promise.race([check().catch((error: unknown) => problems.add(String(error))), sleep(ms)])
        await sleep(Math.max(0, end - performance.now()))
      }
      const deploy = async (versions: readonly (readonly [Step, Step])[]): Promise<void> => {
        for (const server of files.shuffled(servers))
          for (const [from, to] of versions) {
            const steps = files.steps(way, from, to)
            for (const name of editedOutFirst(before, after, steps)) if (name.startsWith('service')) exempt.add(name)
            for (const step of steps) {
              if (way === 'all at once') swap(server.conf, step)
              else write(server.conf, step, writer)
              await watchFor(files.pause(maxPauseMs))
            }
          }
        for (let second = 0; second < 10; second++) await watchFor(1000)
      }
      const first = hasTypo ? files.withTypo(filesOf(after)) : filesOf(after)
      await deploy([
        [filesOf(before), first],
        [valuesOf(before), valuesOf(after)],
      ])
      if (hasTypo) await deploy([[first, filesOf(after)]])
      t.strictSame([...problems], [], `${way} with ${writer}${hasTypo ? ', and a typo' : ''}`)
      before = after
    }
  await settle(before)
})
