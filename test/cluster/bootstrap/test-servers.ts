// @requires etcd
import fs from 'node:fs'
import path from 'node:path'
import { randomUUID } from 'node:crypto'
import type { Test } from 'tap'
import { findEtcds } from '../../../src/store/etcd/supervisor/etcd-processes.js'
import { createRpcClient, createRpcServer, type RpcClient, type RpcServer } from '../../../src/cluster/rpc/index.js'
import { openEtcdProcess, type EtcdProcess } from '../../../src/store/etcd/supervisor/index.js'
import { Formation, type ServerInfo } from '../../../src/cluster/index.js'
import type { FormationOptions } from '../../../src/cluster/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { errorMessage } from '../../../src/lib/errors.js'
import { openEtcdStore, type Store } from '../../../src/store/index.js'
import { slowClock } from '../../support/scaled-clock.js'
import { loopbackAddress } from '../../support/loopback-address.js'
import { RecordingLog } from '../../support/recording-log.js'
import { RecordingMetrics } from '../../support/recording-metrics.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { memoryConfiguration } from './memory-configuration.js'
import { allowAllAuthorizer } from '../../support/rpc-without-acls.js'

export type TestServerOptions = Partial<Omit<FormationOptions, 'self' | 'process'>> & {
  readonly id?: string
  readonly datacenter?: string
}

/**
 * An in-process test server with its own address, cluster port, data directory and etcd. It can be stopped, killed and
 * started again.
 */
export class TestServer {
  readonly log = new RecordingLog()
  readonly id: string
  formation!: Formation
  process!: EtcdProcess
  store: Store | undefined
  exhausted: string | undefined
  #server: RpcServer | undefined
  #client: RpcClient | undefined

  constructor(
    readonly name: string,
    readonly directory: string,
    public address: string,
    readonly options: TestServerOptions,
  ) {
    this.id = options.id ?? randomUUID()
  }

  get info(): ServerInfo {
    return {
      id: this.id,
      name: this.name,
      datacenter: this.options.datacenter ?? 'dc1',
      address: this.address,
      wanAddress: this.address,
      ports: { raft: 8300, lan: 8301, wan: 8302 },
      build: '1.0.0',
      server: true,
    }
  }

  get persisted(): Readonly<Record<string, unknown>> {
    return JSON.parse(fs.readFileSync(path.join(this.directory, 'servers.json'), 'utf8')) as Readonly<
      Record<string, unknown>
    >
  }

  async start(options: TestServerOptions = {}): Promise<this> {
    const listen = { bind: this.address, port: 8301, allowed: [] }
    const server = (this.#server = createRpcServer({
      lan: listen,
      wan: { ...listen, port: -1 },
      connectionsPerClient: 0,
      log: this.log,
      authorizer: allowAllAuthorizer,
      metrics: new RecordingMetrics(),
      clock: systemClock,
    }))
    const client = (this.#client = createRpcClient({ clock: slowClock }))
    this.process = openEtcdProcess({
      program: 'etcd',
      directory: path.join(this.directory, 'etcd'),
      name: this.id,
      bindAddress: this.address,
      advertiseAddress: this.address,
      port: 8300,
      space: { headroom: 2 ** 30, quota: 2 ** 30 },
      raftMultiplier: 1,
      log: new RecordingLog(),
      clock: systemClock,
      metrics: new RecordingMetrics(),
    })
    this.formation = new Formation({
      self: this.info,
      dataDir: this.directory,
      expect: 0,
      restart: () => undefined,
      etcdProcess: this.process,
      startJoin: [],
      retryJoin: { addresses: [], interval: 100, maxAttempts: 0 },
      openStore: connection => openEtcdStore({ connection, prefix: 'muster/', holdTimeout: milliseconds(3000) }),
      onJoinExhausted: error => {
        this.exhausted = error.message
      },
      rejoinAfterLeave: false,
      server,
      client,
      clock: systemClock,
      log: this.log,
      autopilotStore: memoryConfiguration(),
      holdTimeout: 3000,
      ...this.options,
      ...options,
    })
    this.formation.store.then(
      store => {
        this.store = store
      },
      () => undefined,
    )
    await server.start()
    return this
  }

  /** Shuts down gracefully. */
  async stop(): Promise<void> {
    await this.store?.close().catch(() => undefined)
    this.store = undefined
    await this.formation.close()
    this.#client?.close()
    await this.#server?.close()
    this.process.admin.close()
  }

  /** Simulates kill -9 of the agent and its etcd. */
  async kill(): Promise<void> {
    this.killEtcd()
    await this.stop()
  }

  killEtcd(): void {
    for (const { pid } of findEtcds(path.join(this.directory, 'etcd'))) process.kill(pid, 'SIGKILL')
  }

  async put(key: string, value: string): Promise<void> {
    const store = await this.formation.store
    await until(
      `${this.name} writes`,
      async () => (await store.commit({ when: [], then: [{ kind: 'put', key, value: Buffer.from(value) }] })).ok,
    )
  }

  /** Returns a key's current value. */
  async get(key: string): Promise<string | undefined> {
    const store = await this.formation.store
    await store.barrier()
    const entry = (await store.load()).entries.find(one => one.key === key)
    return entry === undefined ? undefined : Buffer.from(entry.value).toString()
  }
}

/** The servers of one test, killed at teardown. IDs ascend, so the first server bootstraps the cluster. */
export class TestServers {
  readonly all: TestServer[] = []
  readonly #t: Test

  constructor(t: Test) {
    this.#t = t
    t.teardown(async () => {
      await Promise.all(this.all.map(server => server.kill().catch(() => undefined)))
      if (process.env.SHOW_LOG !== undefined || !t.passing())
        for (const server of this.all)
          for (const line of server.log.lines)
            process.stderr.write(`# ${server.name} ${line.level} ${line.message} ${JSON.stringify(line.fields)}\n`)
    })
  }

  async make(options: TestServerOptions = {}): Promise<TestServer> {
    const number = this.all.length + 1
    const id = `0000000${number}-0000-0000-0000-000000000000`
    const server = new TestServer(`s${number}`, temporaryDirectory(this.#t), await loopbackAddress(), {
      id,
      ...options,
    })
    this.all.push(server)
    return server
  }

  /** Starts `size` servers and waits until they form a cluster. */
  async cluster(size: number, options: TestServerOptions = {}): Promise<readonly TestServer[]> {
    const servers: TestServer[] = []
    for (let i = 0; i < size; i++) servers.push(await (await this.make({ expect: size, ...options })).start())
    await servers[0]?.formation.join(servers.map(({ address }) => address))
    await this.waitForCluster(servers)
    return servers
  }

  /** Waits until all servers see the same leader and each other as voters. */
  async waitForCluster(servers: readonly TestServer[], ms = 40_000): Promise<void> {
    const expected = servers
      .map(({ address }) => `${address}:8300`)
      .sort()
      .join()
    for (const server of servers) {
      await until(
        `${server.name} is a member among ${servers.length}`,
        () => {
          const { state, leader } = server.formation
          const peers = [...server.formation.peers()].sort().join()
          if (state.phase === 'member' && leader.address !== '' && peers === expected) return true
          throw new Error(`${JSON.stringify(state)} leader ${leader.address} peers ${peers}`)
        },
        ms,
      ).catch((error: unknown) => {
        throw new Error(errorMessage(error))
      })
    }
    await until('one leader', () => new Set(servers.map(({ formation }) => formation.leader.address)).size === 1)
  }

  leader(servers: readonly TestServer[]): TestServer {
    const leader = servers.find(({ formation }) => formation.leader.isSelf)
    if (leader === undefined) throw new Error('no server is the leader')
    return leader
  }
}
