import type { Test } from 'tap'
import { defaultAutopilot } from '../../../src/model/catalog/autopilot.js'
import { Catalog } from '../../../src/catalog/index.js'
import {
  ClusterMembership,
  clientTags,
  type AgentInfo,
  type Machine,
  type MembershipOptions,
  type ServerInfo,
} from '../../../src/cluster/index.js'
import { StallClock } from '../../../src/lib/async/stall-clock.js'
import { hours, milliseconds } from '../../../src/lib/time/duration.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { openMemoryStore, type Store } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import type { RpcRequirements, RpcHandler } from '../../../src/cluster/rpc/index.js'
import { PeerHealth } from '../../../src/cluster/rpc/peer-health.js'
import { shortestTimings } from '../../../src/cluster/timings.js'
import { unreachable } from '../../../src/cluster/rpc/unreachable.js'
import { unrestrictedPeer } from '../../support/rpc-without-acls.js'

/** Returns a node ID that starts with these digits. */
export const uuid = (digit: string): string => `${digit.padStart(8, '0')}-0000-4000-8000-000000000000`

export const agentInfo = (name: string, digit: string, overrides: Partial<AgentInfo> = {}): AgentInfo => ({
  id: uuid(digit),
  name,
  datacenter: 'dc1',
  address: '127.0.0.9',
  wanAddress: '127.0.0.9',
  ports: { raft: 0, lan: 8301, wan: 0 },
  build: '1.0.0',
  server: false,
  ...overrides,
})

export const serverInfo = (name: string, digit: string, overrides: Partial<AgentInfo> = {}): ServerInfo => ({
  ...agentInfo(name, digit, {
    address: '127.0.0.1',
    wanAddress: '127.0.0.1',
    ports: { raft: 8300, lan: 8301, wan: 8302 },
    ...overrides,
  }),
  server: true,
})

export const machine: Machine = {
  bootId: 'first',
  isAddressLost: () => false,
  statusReport: () => undefined,
  servicesOf: () => [],
  findProtected: () => undefined,
  readManifest: () => Promise.reject(new Error('this machine has no files')),
}

/** Returns a client agent's heartbeat message. */
export const heartbeatOf = (info: AgentInfo) => ({ info, tags: clientTags(info) })

/** An RPC server without a network. `call` invokes a registered handler directly. */
export function fakeRpcServer() {
  const handlers = new Map<string, RpcHandler>()
  const caller = { ...unrestrictedPeer, address: '127.0.0.9', aborted: new AbortController().signal }
  return {
    call: async (method: string, body: unknown, holder = unrestrictedCaller): Promise<unknown> => {
      const handler = handlers.get(method)
      if (handler === undefined) throw new Error(`no method ${method}`)
      return handler(body, { ...caller, authorize: () => holder })
    },
    server: {
      handle: (method: string, _requirements: RpcRequirements, handler: RpcHandler) => {
        handlers.set(method, handler)
      },
      handleStream: () => undefined,
      handleEnrollments: () => undefined,
      setConnectionLimit: () => undefined,
      serveApi: () => undefined,
      setFailover: () => undefined,
      setLoad: () => undefined,
      holdLookups: () => undefined,
      problems: () => [],
      acceptDelayMs: 0,
      drain: () => Promise.resolve(),
      start: () => Promise.resolve(),
      ports: { lan: 0, wan: 0 },
      close: () => Promise.resolve(),
    },
  }
}

/** Routes RPCs between the servers of one test by cluster address. Addresses in `cut` are unreachable. */
export function fakeRpcNetwork() {
  const endpoints = new Map<string, ReturnType<typeof fakeRpcServer>>()
  const cut = new Set<string>()
  const client = {
    call: (address: string, method: string, body: unknown): Promise<unknown> => {
      const endpoint = endpoints.get(address)
      if (endpoint === undefined || cut.has(address))
        return Promise.reject(unreachable(address, false, new Error('nobody is there')))
      return endpoint.call(method, body)
    },
    proxy: () => Promise.resolve(false),
    stream: () => Promise.reject(new Error('no streams')),
    request: () => Promise.reject(new Error('no answers')),
    longPollAddresses: () => [],
    interrupt: () => undefined,
    reconnect: () => undefined,
    timings: shortestTimings,
    health: () => new PeerHealth(new FakeClock(), () => shortestTimings),
    close: () => undefined,
  }
  return { endpoints, cut, client }
}

/** Starts one server's membership, on its own store or a shared one. */
export async function startServer(
  t: Test,
  self: ServerInfo,
  overrides: Partial<MembershipOptions> & {
    readonly memory?: Store
    readonly fake?: FakeClock
    readonly network?: ReturnType<typeof fakeRpcNetwork>
  } = {},
) {
  const clock = overrides.fake ?? new FakeClock()
  const memory = overrides.memory ?? openMemoryStore({ clock })
  const catalog = overrides.catalog ?? (await Catalog.open({ store: memory, clock }))
  const calls = fakeRpcServer()
  const network = overrides.network ?? fakeRpcNetwork()
  network.endpoints.set(`${self.address}:${self.ports.lan}`, calls)
  const log = new RecordingLog()
  const membership = new ClusterMembership({
    self: () => self,
    expect: 1,
    store: 'single-server',
    catalog,
    calls: { server: calls.server, client: network.client },
    probeKey: `key of ${self.name}`,
    machine,
    hostResponds: (host, port) => Promise.resolve(!network.cut.has(`${host}:${port}`)),
    reconnectTimeout: hours(72),
    holdTimeout: milliseconds(7000),
    autopilot: defaultAutopilot,
    encrypted: false,
    stalls: new StallClock(clock),
    clock,
    random: () => 0.5,
    log,
    ...overrides,
  })
  const running = { is: true }
  const stop = async (): Promise<void> => {
    if (!running.is) return
    running.is = false
    const closing = membership.close()
    await clock.advance(0)
    await closing
    network.endpoints.delete(`${self.address}:${self.ports.lan}`)
    catalog.close()
  }
  t.teardown(async () => {
    await stop()
    if (overrides.memory === undefined) await memory.close()
  })
  await membership.start()
  return { membership, catalog, store: memory, clock, calls, network, log, stop }
}

/** `name status` of all members. */
export const memberStatuses = (membership: {
  members(): readonly { readonly name: string; readonly status: string }[]
}): readonly string[] => membership.members().map(({ name, status }) => `${name} ${status}`)

/** Advances the clock, then lets the work that this triggered finish. */
export async function pass(clock: FakeClock, ms: number): Promise<void> {
  // In steps: a write takes several turns of the event loop, and time must not jump to the next timer meanwhile.
  const step = Math.max(25, ms / 400)
  for (let left = ms; left > 0; left -= step) await clock.advance(Math.min(step, left))
  for (let turn = 0; turn < 100; turn++) await clock.advance(1)
}
