import { randomUUID } from 'node:crypto'
import type { Test } from 'tap'
import { Catalog } from '../../../src/catalog/index.js'
import { TokenPermissions } from '../../../src/acl/store/index.js'
import { catalogServerStore, RpcAccess, Wan, type ServerInfo, type WanOptions } from '../../../src/cluster/index.js'
import { ClusterGuard, createRpcClient, type RpcClient, type RpcServer } from '../../../src/cluster/rpc/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { hours, seconds } from '../../../src/lib/time/duration.js'
import { openMemoryStore, type Store } from '../../../src/store/index.js'
import { scaledClock, slowClock } from '../../support/scaled-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { newRandom } from '../../support/seeded.js'
import { until } from '../../support/until.js'

/** A server with a cluster port, a WAN port and a WAN node. The servers of a datacenter share one store. */
export interface TestServer {
  readonly info: () => ServerInfo
  readonly address: string
  readonly catalog: Catalog
  readonly wan: Wan
  readonly rpc: RpcServer
  readonly client: RpcClient
  readonly log: RecordingLog
  /** Lists the WAN addresses that this server skips. */
  readonly wanGuard: ClusterGuard
  /** Stops without notifying the other servers. */
  crash(): Promise<void>
  /** Notifies the other servers, then stops. */
  leave(): Promise<void>
}

function createGuard(id: string | undefined, log: RecordingLog): ClusterGuard {
  const guard = new ClusterGuard({ isServer: true, clock: systemClock, log })
  guard.setSource(() => id)
  return guard
}

/** A datacenter whose servers know each other. */
export class TestDatacenter {
  readonly servers: TestServer[] = []
  /** Undefined makes the servers that start next behave like an earlier release. */
  clusterId: string | undefined = randomUUID()

  constructor(
    readonly name: string,
    readonly host: string,
    readonly store: Store = openMemoryStore(),
  ) {}

  /**
   * Starts a server that responds to API requests with its name and the path. With `rules`, it authorizes RPCs by the
   * tokens in its catalog.
   */
  async start(
    name: string,
    options: Partial<WanOptions> & { readonly id?: string; readonly port?: number; readonly rules?: boolean } = {},
  ): Promise<TestServer> {
    const { id = randomUUID(), port = 0, rules = false, ...overrides } = options
    const log = new RecordingLog()
    const listen = { bind: this.host, port, allowed: [] }
    const access = new RpcAccess({ aclsEnabled: true, key: { isKnown: true, verify: () => false } })
    const { clusterId } = this
    const guard = createGuard(clusterId, log)
    const wanGuard = createGuard(undefined, log)
    const rpc = testRpcServer({
      ...(clusterId !== undefined && { guard }),
      lan: { ...listen, port: 0 },
      wan: listen,
      log,
      ...(rules && { authorizer: access }),
    })
    const client = createRpcClient({ clock: slowClock, guard: wanGuard })
    const catalog = await Catalog.open({ store: this.store, clock: systemClock })
    const now = (): number => systemClock.now()
    access.setResolver(new TokenPermissions({ state: catalog, datacenter: this.name, defaultPolicy: 'deny', now }))
    const info = (): ServerInfo => ({
      id,
      name,
      datacenter: this.name,
      address: this.host,
      wanAddress: this.host,
      ports: { raft: 8300, ...rpc.ports },
      build: '1.0.0',
      server: true,
      ...(clusterId !== undefined && { clusterId }),
    })
    rpc.serveApi((request, response) => {
      response.writeHead(200, { 'X-Consul-Index': '7' })
      response.end(`${name} ${request.method ?? ''} ${request.url ?? ''}`)
    })
    const wan = new Wan({
      self: info,
      lanServers: () => this.servers.map(one => one.info()),
      server: rpc,
      client,
      catalog,
      serverStore: catalogServerStore(catalog, hours(72)),
      startJoin: [],
      retryJoin: [],
      retryInterval: seconds(1),
      retryMax: 0,
      reconnectTimeout: hours(72),
      clock: scaledClock(20),
      random: newRandom(),
      log,
      ...overrides,
    })
    await rpc.start()
    const stop = async (): Promise<void> => {
      wan.close()
      client.close()
      catalog.close()
      await rpc.close()
    }
    const server: TestServer = {
      info,
      address: `${this.host}:${rpc.ports.wan}`,
      catalog,
      wan,
      rpc,
      client,
      log,
      wanGuard,
      crash: stop,
      leave: async () => {
        this.servers.splice(this.servers.indexOf(server), 1)
        await wan.leave()
        await stop()
      },
    }
    this.servers.push(server)
    wan.start()
    return server
  }

  /** Stops all running servers. */
  async close(): Promise<void> {
    await Promise.all(this.servers.map(server => server.crash().catch(() => undefined)))
    await this.store.close()
  }
}

/** `name status` of all members, in order. */
export const memberStatuses = ({ wan }: TestServer): readonly string[] =>
  wan.members().map(({ name, status }) => `${name} ${status}`)

/** Datacenters on loopback addresses of their own, closed at the test's end. */
export function datacenters(t: Test, ...names: readonly string[]): TestDatacenter[] {
  const made = names.map((name, i) => new TestDatacenter(name, `127.0.${i + 11}.1`))
  t.teardown(() => Promise.all(made.map(one => one.close())))
  return made
}

export const alive = (...names: readonly string[]): string[] => names.map(name => `${name} alive`)

export async function waitForMembers(server: TestServer, ...expected: readonly string[]): Promise<void> {
  await until(
    `${server.info().name} sees ${expected.join(', ')}`,
    () =>
      memberStatuses(server).join() === [...expected].join()
      || (() => {
        throw new Error(memberStatuses(server).join())
      })(),
  )
}
