import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { Cluster } from '../../support/cluster.js'
import type { ClusterAgentOptions, ClusterAgent } from '../../support/cluster-agent.js'
import { Network, type Host } from '../../support/net.js'
import { until } from '../../support/until.js'
import { declaredConfig, declaredFiles, dnsConfig, servicesOf } from './declared.js'
import { clients, remote, servers } from './expectations.js'

export const tokens = {
  root: '11111111-0000-4000-8000-000000000001',
  app: '11111111-0000-4000-8000-000000000002',
  replication: '11111111-0000-4000-8000-000000000003',
}

/** The program under test. The default is the built muster. */
export interface Product {
  readonly command?: ClusterAgentOptions['command']
  /** Consul has no templates, no restart signal and no `acl agent-tokens`. */
  readonly isConsul?: boolean
}

const rules = {
  app: `node_prefix "" { policy = "read" } service_prefix "" { policy = "write" } query_prefix "" { policy = "read" }
    key_prefix "" { policy = "write" } session_prefix "" { policy = "write" }`,
  replication: 'acl = "write"',
}

/**
 * Three servers, three client agents and a second datacenter, each on a host of its own, with ACLs and encryption as
 * the manual sets them up. Every agent of the first datacenter has an instance of `web`. The last host is spare.
 */
export class Deployment {
  readonly cluster = new Cluster()
  readonly network: Network
  readonly product: Product
  /** Per agent, when it last came back in ms of `performance.now()`; Infinity while it is stopped or frozen. */
  readonly upSince = new Map<string, number>()
  /** The agent that had each address which no longer exists. */
  readonly oldAddresses = new Map<string, string>()
  /** The application behind the HTTP checks. */
  readonly #app = http.createServer((_request, response) => response.end())

  private constructor(network: Network, product: Product) {
    this.network = network
    this.product = product
  }

  /** Whether the agents have what declared.ts describes. Only the built muster gets those config keys. */
  get hasDeclarations(): boolean {
    return this.product.command === undefined
  }

  /** Runs `use` on a deployment, and removes it afterward. */
  static async with<Result>(product: Product, use: (deployment: Deployment) => Promise<Result>): Promise<Result> {
    const deployment = new Deployment(await Network.open(servers.length + clients.length + 2), product)
    try {
      await deployment.#startAll()
      return await use(deployment)
    } catch (error) {
      throw new Error(`${String(error)}\n${deployment.cluster.saveLogs(15)}`, { cause: error })
    } finally {
      await deployment.#close()
    }
  }

  agent(name: string): ClusterAgent {
    const agent = this.cluster.agents.find(one => one.name === name)
    if (agent === undefined) throw new Error(`there is no agent ${name}`)
    return agent
  }

  host(name: string): Host {
    const { address } = this.agent(name)
    const host = this.network.hosts.find(one => one.address === address)
    if (host === undefined) throw new Error(`there is no host at ${address}`)
    return host
  }

  /** The file that a client agent renders. */
  renderedFile(name: string): string {
    return path.join(this.agent(name).conf, '..', 'rendered')
  }

  /** Sends a request with the management token. Rejects unless the status is 200. */
  async request<Body>(name: string, method: string, target: string, body?: unknown, ms = 10_000): Promise<Body> {
    const response = await this.agent(name).api(target, {
      method,
      headers: { 'x-consul-token': tokens.root },
      signal: AbortSignal.timeout(ms),
      ...(body !== undefined && { body: JSON.stringify(body) }),
    })
    const text = await response.text()
    if (response.status !== 200) throw new Error(`${method} ${target} on ${name}: ${response.status} ${text}`)
    return JSON.parse(text || 'null') as Body
  }

  async stop(name: string, how: NodeJS.Signals | 'crash'): Promise<void> {
    this.upSince.set(name, Infinity)
    await (how === 'crash' ? this.agent(name).crash() : this.agent(name).stop(how))
  }

  async start(name: string): Promise<void> {
    await this.agent(name).start()
    this.upSince.set(name, performance.now())
  }

  /** Replaces a host's address. Its agent counts as down until it is started again. */
  async readdress(name: string): Promise<void> {
    const agent = this.agent(name)
    this.upSince.set(name, Infinity)
    const { address } = await this.network.readdress(this.host(name))
    this.oldAddresses.set(agent.address, name)
    agent.host = { ...agent.host, address }
  }

  /** Takes effect at the agent's next start. */
  setBootId(name: string, bootId: string): void {
    const agent = this.agent(name)
    const host = this.host(name)
    const file = path.join(agent.conf, '..', 'boot-id')
    fs.writeFileSync(file, `${bootId}\n`)
    const script = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"'
    agent.host = {
      address: host.address,
      command: (program, args) => host.command('unshare', ['--mount', 'sh', '-c', script, file, program, ...args]),
    }
  }

  /** Waits until every server votes, and returns the name of the leader. */
  async leader(): Promise<string> {
    return until('all servers vote', async () => {
      type Raft = { Servers: readonly { Node: string; Voter: boolean; Leader: boolean }[] }
      const { Servers } = await this.request<Raft>('s1', 'GET', '/v1/operator/raft/configuration')
      return Servers.filter(({ Voter }) => Voter).length === servers.length && Servers.find(one => one.Leader)?.Node
    })
  }

  async #startAll(): Promise<void> {
    await new Promise<void>(resolve => this.#app.listen(0, this.network.testAddress, resolve))
    const names = [...servers, ...clients, remote]
    for (const [at, name] of names.entries()) {
      const role = name.startsWith('c') ? ({ role: 'client' } as const) : ({ role: 'server' } as const)
      const expect = name === remote ? 1 : servers.length
      const { dataDir } = await this.cluster.add({
        name,
        host: this.network.hosts[at],
        command: this.product.command,
        ...role,
        ...(role.role === 'server' && { expect }),
      })
      fs.mkdirSync(dataDir)
      if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=400m,mode=0700', 'tmpfs', dataDir]).status !== 0)
        throw new Error(`cannot mount a disk on ${dataDir}`)
    }
    for (const name of names) this.agent(name).write('agent.json', this.#settings(name))
    if (this.hasDeclarations) this.#declare()
    await Promise.all(servers.map(name => this.start(name)))
    await this.#bootstrapAcls()
    await Promise.all([...clients, remote].map(name => this.start(name)))
    if (this.product.isConsul !== true)
      for (const name of names.slice(1)) await this.#command(name, 'acl', 'agent-tokens', `-token=${tokens.root}`)
    await this.leader()
    await this.request('s1', 'POST', '/v1/query', { Name: 'web', Service: { Service: 'web' } })
  }

  get #appUrl(): string {
    return `http://${this.network.testAddress}:${(this.#app.address() as AddressInfo).port}/`
  }

  #declare(): void {
    for (const name of clients) this.agent(name).write('dns.json', { ...dnsConfig, services: servicesOf(name) })
    for (const name of servers) {
      const directory = path.join(this.agent(name).conf, '..', 'keys')
      fs.mkdirSync(directory)
      for (const [file, value] of Object.entries(declaredFiles)) fs.writeFileSync(path.join(directory, file), value)
      this.agent(name).write('declared.json', declaredConfig(directory, this.#appUrl))
    }
  }

  async #bootstrapAcls(): Promise<void> {
    if (this.product.isConsul !== true) {
      const file = path.join(this.agent('s1').conf, '..', 'root.token')
      fs.writeFileSync(file, tokens.root)
      await this.#command('s1', 'ready', '-level=serving', '-wait=60s')
      await this.#command('s1', 'acl', 'bootstrap', file)
    }
    for (const Name of ['app', 'replication'] as const) {
      await until('ACLs work', () => this.request('s1', 'PUT', '/v1/acl/policy', { Name, Rules: rules[Name] }))
      await this.request('s1', 'PUT', '/v1/acl/token', { SecretID: tokens[Name], Policies: [{ Name }] })
    }
  }

  #command(name: string, ...args: readonly string[]): Promise<boolean> {
    return until(`${args.slice(0, 2).join(' ')} works on ${name}`, async () => {
      const { code, err } = await this.agent(name).cli(...args)
      if (code !== 0) throw new Error(err)
      return true
    })
  }

  #settings(name: string): object {
    const { isConsul = false } = this.product
    const consulTokens = isConsul ? { agent: tokens.root, default: tokens.root } : {}
    const acl = { enabled: true, default_policy: 'deny' }
    const shared = {
      encrypt: Buffer.alloc(32, 7).toString('base64'),
      primary_datacenter: 'dc1',
      retry_interval: '1s',
      retry_interval_wan: '1s',
      ...(isConsul && { disable_update_check: true }),
    }
    if (name === remote) {
      const replication = isConsul ? tokens.root : tokens.replication
      return {
        ...shared,
        datacenter: 'dc2',
        retry_join_wan: [this.agent('s1').address],
        acl: { ...acl, enable_token_replication: true, tokens: { ...consulTokens, replication } },
      }
    }
    const checks = [
      { id: 'http', name: 'http', http: this.#appUrl, interval: '2s' },
      { id: 'ttl', name: 'ttl', ttl: '1h', status: 'passing' },
    ]
    const contents = '{{ keyOrDefault "clock" "0" }}{{ range service "web" }} {{ .Node }}{{ end }}'
    const isServer = name.startsWith('s')
    return {
      ...shared,
      retry_join: servers.map(server => this.agent(server).address),
      acl: { ...acl, tokens: { ...consulTokens, ...(isConsul && isServer && { master: tokens.root }) } },
      service: { name: 'web', port: 80, checks },
      limits: { http_max_conns_per_client: 4096 },
      ...(!isConsul
        && !isServer && { templates: [{ contents, destination: this.renderedFile(name), token: tokens.app }] }),
    }
  }

  async #close(): Promise<void> {
    await this.cluster.close()
    this.#app.close()
    await this.network.close()
  }
}
