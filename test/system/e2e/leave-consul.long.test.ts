import { Resolver } from 'node:dns/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { readEncryptionKey } from '../../../src/lib/tls/index.js'
import { anonymousAccessor } from '../../../src/model/acl/access.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { consulProgram, consulToken, withoutConsul } from '../../support/consul.js'
import { testKeys } from '../../support/identity.js'
import { readText } from '../../support/read-text.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

t.setTimeout(1_200_000)

const command = [consulProgram ?? ''] as const
const headers = { 'X-Consul-Token': consulToken }
const appToken = '33333333-3333-4333-8333-333333333333'
const guideRules = /-name muster-mirror -rules '([^']*)'/.exec(readText('docs/coming-from-consul.md'))?.[1]
const acl = (tokens: object) => ({ enabled: true, default_policy: 'deny', tokens })
const asOperator = (agent: ClusterAgent, ...words: readonly string[]) => agent.cli(...words, `-token=${consulToken}`)

async function call<Body>(agent: ClusterAgent, method: string, path: string, body?: unknown): Promise<Body> {
  const response = await agent.api(`/v1/${path}`, {
    method,
    headers,
    body: method === 'GET' ? null : JSON.stringify(body),
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`)
  return (text === '' ? undefined : JSON.parse(text)) as Body
}

/** Looks up the service five times a second, and records each answer that lacks an instance which should be there. */
class Observer {
  readonly expected = new Set<string>()
  readonly gaps: string[] = []
  readonly #resolvers: ReadonlyMap<string, Resolver>
  readonly #running: Promise<void>
  #isStopped = false

  constructor(servers: Readonly<Record<string, ClusterAgent>>) {
    const resolverFor = ({ address }: ClusterAgent): Resolver => {
      const resolver = new Resolver({ timeout: 5000, tries: 2 })
      resolver.setServers([`${address}:8600`])
      return resolver
    }
    this.#resolvers = new Map(Object.entries(servers).map(([name, server]) => [name, resolverFor(server)]))
    this.#running = this.#run()
  }

  /** Waits until both clusters answer with exactly these nodes, and returns the milliseconds that it took. */
  async waitFor(...nodes: readonly string[]): Promise<number> {
    const start = performance.now()
    for (const [name, resolver] of this.#resolvers)
      await until(`${name} has ${nodes.join()}`, async () => (await this.#lookUp(resolver)).join() === nodes.join())
    return performance.now() - start
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return this.#running
  }

  async #lookUp(resolver: Resolver): Promise<readonly string[]> {
    const records = await resolver.resolveSrv('web.service.consul').catch(() => [])
    return records.map(({ port }) => `app-${port}`).sort()
  }

  async #run(): Promise<void> {
    for (; !this.#isStopped; await sleep(200))
      for (const [name, resolver] of this.#resolvers) {
        const expected = [...this.expected]
        const found = await this.#lookUp(resolver)
        const missing = expected.filter(node => this.expected.has(node) && !found.includes(node))
        if (missing.length > 0) this.gaps.push(`${new Date().toISOString()} ${name} lacks ${missing.join()}`)
      }
  }
}

void t.test(
  'machines leave Consul one at a time, and both clusters see all of them',
  { skip: withoutConsul },
  async t => {
    const cluster = newCluster(t)
    const ofConsul = { primary_datacenter: 'dc1', encrypt: testKeys.other, disable_update_check: true }
    const conf = { 'a.json': { ...ofConsul, acl: acl({ master: consulToken, agent: consulToken }) } }
    const consul = await (await cluster.add({ name: 'old-1', role: 'server', expect: 1, command, conf })).start()
    const addToken = async (Name: string, Rules: string | undefined, path: string, fields = {}) => {
      await until('Consul has ACLs', () => call(consul, 'PUT', 'acl/policy', { Name, Rules }))
      return (await call<{ SecretID: string }>(consul, 'PUT', path, { ...fields, Policies: [{ Name }] })).SecretID
    }
    const all = (policy: string): string =>
      `node_prefix "" { policy = "${policy}" } service_prefix "" { policy = "${policy}" }`
    await addToken('dns', all('read'), `acl/token/${anonymousAccessor}`)
    await addToken('app', all('write'), 'acl/token', { SecretID: appToken })
    const mirror = { address: consul.url, token: await addToken('muster-mirror', guideRules, 'acl/token') }

    const servers: ClusterAgent[] = []
    for (const name of ['s1', 's2', 's3']) servers.push(await cluster.add({ name, role: 'server', expect: 3 }))
    const join = { retry_join: servers.map(({ address }) => address), retry_interval: '1s' }
    const tokens = { initial_management: consulToken, agent: consulToken }
    for (const server of servers) server.write('a.json', { ...join, encrypt: testKeys.one, mirror, acl: acl(tokens) })
    await Promise.all(servers.map(server => server.start()))
    const leader = await cluster.leader(servers)
    const [muster = leader] = servers.filter(server => server !== leader)
    await until(
      'the import succeeds',
      async () => (await asOperator(muster, 'import', `-from=${consul.url}`)).code === 0,
    )
    for (const server of servers) server.write('export.json', { mirror: { export: true } })

    const machines = await Promise.all(
      [1, 2, 3].map(async number => {
        const name = `app-${number}`
        const check = { id: 'up', name: 'up', ttl: '1h', status: 'passing' }
        const service = {
          name: 'web',
          port: number,
          token: appToken,
          check,
          tagged_addresses: { wan: { address: '198.51.100.1', port: 80 } },
        }
        const files = (settings: object) => ({
          'web.json': { service },
          'a.json': { ...settings, acl: acl({ agent: appToken }) },
        })
        const old = await cluster.add({
          name,
          role: 'client',
          command,
          conf: files({ ...ofConsul, retry_join: [consul.address] }),
        })
        const settings = {
          ...join,
          encrypt: readEncryptionKey(testKeys.one).joinKey,
          performance: { leave_drain_time: '0s' },
        }
        return {
          name,
          old: await old.start(),
          next: await cluster.add({ name, role: 'client', host: old.host, conf: files(settings) }),
        }
      }),
    )
    const [first, second, third] = machines
    if (first === undefined || second === undefined || third === undefined) throw new Error('no machines')
    const observer = new Observer({ Consul: consul, muster })
    t.teardown(() => observer.stop())
    await observer.waitFor('app-1', 'app-2', 'app-3')
    for (const { name } of machines) observer.expected.add(name)

    for (const { name, old, next } of machines) {
      observer.expected.delete(name)
      await call(old, 'PUT', 'agent/leave')
      await old.stop()
      await next.start()
      await until(`${name} is ready`, async () => (await next.api('/v1/agent/ready')).ok)
      const ms = await observer.waitFor('app-1', 'app-2', 'app-3')
      t.ok(ms < 5000, `${name} is back ${Math.round(ms)} ms after its agent is ready`)
      observer.expected.add(name)
    }
    const [copy] = await call<{ ServiceTaggedAddresses: object }[]>(consul, 'GET', 'catalog/service/web')
    t.match(copy?.ServiceTaggedAddresses, { wan: { Address: '198.51.100.1', Port: 80 } })

    // Consul's leader reconciles its members with its catalog every minute.
    const indexes = async (): Promise<string> => {
      const paths = ['catalog/nodes', 'catalog/services', 'health/state/any', 'health/service/web']
      const responses = [consul, muster].flatMap(server => paths.map(path => server.api(`/v1/${path}`, { headers })))
      return (await Promise.all(responses)).map(response => response.headers.get('x-consul-index')).join()
    }
    await sleep(5000)
    const before = await indexes()
    await sleep(130_000)
    t.equal(await indexes(), before, 'no index advances while nothing changes')
    t.notMatch(await call(leader, 'GET', 'agent/problems').then(JSON.stringify), /export-|mirror-/)

    const setCheck = async ({ name, next }: typeof first, status: 'pass' | 'fail', ...nodes: readonly string[]) => {
      observer.expected.delete(name)
      await call(next, 'PUT', `agent/check/${status}/up`)
      await observer.waitFor(...nodes)
      if (status === 'pass') observer.expected.add(name)
    }
    await setCheck(first, 'fail', 'app-2', 'app-3')
    await setCheck(first, 'pass', 'app-1', 'app-2', 'app-3')

    await leader.crash()
    await cluster.leader(servers)
    await setCheck(first, 'fail', 'app-2', 'app-3')
    await setCheck(first, 'pass', 'app-1', 'app-2', 'app-3')

    const goBack = async ({ name, old }: typeof first, ...nodes: readonly string[]) => {
      await old.start()
      await observer.waitFor(...nodes)
      observer.expected.add(name)
    }
    observer.expected.delete(second.name)
    await second.next.stop()
    await observer.waitFor('app-1', 'app-3')
    await goBack(second, 'app-1', 'app-2', 'app-3')

    observer.expected.delete(third.name)
    await third.next.crash()
    await observer.waitFor('app-1', 'app-2')
    await goBack(third, 'app-1', 'app-2', 'app-3')

    // A Consul agent that is killed stays a member.
    observer.expected.delete(third.name)
    await third.old.stop('SIGKILL')
    await observer.waitFor('app-1', 'app-2')
    await third.next.start()
    await observer.waitFor('app-1', 'app-2', 'app-3')
    observer.expected.add(third.name)
    await sleep(65_000)
    await observer.stop()
    t.strictSame(observer.gaps, [])

    const snapshot = `${temporaryDirectory(t)}/consul.snap`
    t.match(await consul.cli('snapshot', 'save', `-token=${consulToken}`, snapshot), { code: 0 })
    t.match(
      (await consul.cli('snapshot', 'inspect', snapshot)).out,
      /registrations \(app-1, .*: a copy that muster exported to Consul/,
    )
  },
)
