import type { EtcdStart } from '../../../src/store/etcd/supervisor/types.js'
import { Formation, type FormationOptions, type ServerInfo } from '../../../src/cluster/index.js'
import type { FormationFiles } from '../../../src/cluster/bootstrap/files.js'
import { FakeClock } from '../../support/fake-clock.js'
import { MemoryEtcd, MemoryRaft, type MemoryDisk } from '../../support/memory-etcd.js'
import { MemoryNetwork, type MemoryEndpoint } from '../../support/memory-rpc.js'
import { RecordingLog } from '../../support/recording-log.js'
import { memoryConfiguration } from './memory-configuration.js'

export type MemoryServerOptions = Partial<Omit<FormationOptions, 'self' | 'process' | 'files'>>

/** A data directory in memory. */
class MemoryFiles implements FormationFiles {
  readonly texts = new Map<string, string>()
  /** Thrown by the next write. */
  nextWriteError: Error | undefined
  /** The error code of writes in a subdirectory. */
  readonly readOnly = new Map<string, string>()

  path(name: string): string {
    return `/data/${name}`
  }
  read(name: string): string | undefined {
    return this.texts.get(name)
  }
  replace(name: string, text: string): void {
    this.#assertWritable(name)
    const { nextWriteError } = this
    this.nextWriteError = undefined
    if (nextWriteError !== undefined) throw nextWriteError
    this.texts.set(name, text)
  }
  remove(name: string): void {
    this.#assertWritable(name)
    this.texts.delete(name)
  }
  moveAside(name: string, to: string): string {
    for (const [file, text] of [...this.texts].filter(([one]) => one.startsWith(`${name}/`))) {
      this.texts.delete(file)
      this.texts.set(to + file.slice(name.length), text)
    }
    this.readOnly.delete(name)
    return this.path(to)
  }

  #assertWritable(name: string): void {
    const code = this.readOnly.get(name.split('/')[0] ?? '')
    if (code !== undefined) throw Object.assign(new Error(`${code}: cannot write ${name}`), { code })
  }
}

/** A simulated server: its host and disk and, while it runs, its formation, etcd and network endpoint. */
export class MemoryServer {
  readonly log = new RecordingLog()
  readonly files = new MemoryFiles()
  readonly disk: MemoryDisk = { data: undefined, damaged: false }
  formation!: Formation
  etcd!: MemoryEtcd
  exhausted: string | undefined
  /** How often it has requested a restart of its agent. */
  restarts = 0
  #endpoint: MemoryEndpoint | undefined

  constructor(
    readonly world: MemoryServers,
    readonly name: string,
    readonly id: string,
    public host: string,
    readonly options: MemoryServerOptions,
  ) {}

  get info(): ServerInfo {
    return {
      id: this.id,
      name: this.name,
      datacenter: 'dc1',
      address: this.host,
      wanAddress: this.host,
      ports: { raft: 8300, lan: 8301, wan: 8302 },
      build: '1.0.0',
      server: true,
    }
  }

  get persisted(): Readonly<Record<string, unknown>> {
    return JSON.parse(this.files.read('servers.json') ?? '{}') as Readonly<Record<string, unknown>>
  }
  get phase(): string {
    return this.formation.state.phase
  }
  get starts(): readonly EtcdStart['how'][] {
    return this.etcd.starts
  }

  start(options: MemoryServerOptions = {}): this {
    const { clock, network, raft } = this.world
    const endpoint = (this.#endpoint = network.open(`${this.host}:8301`))
    this.etcd = new MemoryEtcd(raft, this.disk, this.id, this.host)
    let tokens = 0
    this.formation = new Formation({
      self: this.info,
      dataDir: '/data',
      files: this.files,
      expect: 3,
      etcdProcess: this.etcd,
      startJoin: [],
      retryJoin: { addresses: [], interval: 100, maxAttempts: 0 },
      openStore: () => {
        const store = this.disk.data?.cluster.store
        if (store === undefined) throw new Error('no etcd is running')
        // The servers share the store, so closing it must only close this server's connection.
        return new Proxy(store, {
          get: (target, key) => {
            const value: unknown = key === 'close' ? () => Promise.resolve() : Reflect.get(target, key)
            return typeof value === 'function' ? (value as (this: unknown) => unknown).bind(target) : value
          },
        })
      },
      onJoinExhausted: error => {
        this.exhausted = error.message
      },
      restart: () => {
        this.restarts++
      },
      rejoinAfterLeave: false,
      server: endpoint.server,
      client: endpoint.client,
      clock,
      log: this.log,
      autopilotStore: memoryConfiguration(),
      holdTimeout: 3000,
      newId: () => `${this.name}-${clock.monotonic()}-${++tokens}`,
      etcdResponds: address => Promise.resolve(this.world.etcdResponds(address)),
      ...this.options,
      ...options,
    })
    return this
  }

  /** Shuts down gracefully. */
  async stop(): Promise<void> {
    await this.world.settle(this.formation.close())
    this.#endpoint?.close()
  }

  /** Simulates kill -9 of the agent and its etcd. */
  async kill(): Promise<void> {
    this.#endpoint?.close()
    this.etcd.kill()
    await this.world.settle(this.formation.close())
  }
}

/** Servers with a fake clock and an in-memory network and etcd, so that simulated minutes take milliseconds. */
export class MemoryServers {
  readonly clock = new FakeClock()
  readonly network = new MemoryNetwork(this.clock)
  readonly raft = new MemoryRaft(this.clock, (one, other) => this.network.connects(one, other))
  readonly all: MemoryServer[] = []

  /** Creates a server without starting it. IDs ascend, so the first server bootstraps the cluster. */
  make(options: MemoryServerOptions = {}): MemoryServer {
    const number = this.all.length + 1
    const server = new MemoryServer(
      this,
      `s${number}`,
      `0000000${number}-0000-0000-0000-000000000000`,
      `10.0.0.${number}`,
      options,
    )
    this.all.push(server)
    return server
  }

  /** Starts `size` servers and waits until they form a cluster. */
  async cluster(size: number, options: MemoryServerOptions = {}): Promise<readonly MemoryServer[]> {
    const servers = Array.from({ length: size }, () => this.make({ expect: size, ...options }))
    for (const server of servers) server.start()
    const [first] = servers
    if (first !== undefined) await this.settle(first.formation.join(servers.map(({ host }) => host)))
    await this.waitForCluster(servers)
    return servers
  }

  /** Waits until all servers see the same leader and each other as voters. */
  waitForCluster(servers: readonly MemoryServer[], ms = 60_000): Promise<void> {
    const expected = servers
      .map(({ host }) => `${host}:8300`)
      .sort()
      .join()
    return this.until(
      `${servers.map(({ name }) => name).join(', ')} are one cluster`,
      () =>
        servers.every(
          ({ formation }) =>
            formation.state.phase === 'member'
            && formation.leader.address !== ''
            && formation.leader.address === servers[0]?.formation.leader.address
            && [...formation.peers()].sort().join() === expected,
        ),
      ms,
    )
  }

  /** Advances the clock until `condition` is true. Throws if that takes more than `ms` of simulated time. */
  async until(description: string, condition: () => boolean, ms = 60_000): Promise<void> {
    const deadline = this.clock.monotonic() + ms
    await this.clock.advance(0)
    while (!condition()) {
      if (this.clock.monotonic() >= deadline)
        throw new Error(
          `not within ${ms} ms: ${description}; ${this.all.map(one => `${one.name} ${one.phase}`).join(', ')}`,
        )
      await this.clock.advance(50)
    }
  }

  /** Advances the clock until a promise settles, and returns its result. */
  async settle<Value>(promise: Promise<Value>, ms = 60_000): Promise<Value> {
    let settled = false
    const markSettled = (): void => {
      settled = true
    }
    promise.then(markSettled, markSettled)
    await this.until('a promise is settled', () => settled, ms)
    return promise
  }

  /** Returns the Raft leader. */
  leader(servers: readonly MemoryServer[]): MemoryServer {
    const leader = servers.find(({ formation }) => formation.leader.isSelf)
    if (leader === undefined) throw new Error('no server is the leader')
    return leader
  }

  /** Whether the etcd at `ip:port` runs. */
  etcdResponds(address: string): boolean {
    return this.all.some(({ host, etcd }) => `${host}:8300` === address && etcd.state === 'running')
  }
}
