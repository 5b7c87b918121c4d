import assert from 'node:assert'
import type { Test } from 'tap'
import {
  ClientMembership,
  ServerPool,
  type AgentInfo,
  type ClientMembershipOptions,
} from '../../../../src/cluster/index.js'
import type { RpcClient, RpcServer } from '../../../../src/cluster/rpc/index.js'
import { openMemoryStore } from '../../../../src/store/index.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { MemoryNetwork } from '../../../support/memory-rpc.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { agentInfo, machine, serverInfo, startServer, uuid } from '../samples.js'

const hostOf = (name: string): string => `10.0.${name.startsWith('s') ? 0 : 1}.${name.slice(1)}`
export const idOf = (name: string): string => uuid(`${name.startsWith('s') ? 'a' : 'c'}${name.slice(1)}`)

/** The memberships of servers `s1`... and client agents `c1`... on one store, with a fake clock and network. */
export async function memoryCluster(t: Test, size: { readonly servers: number; readonly clients: number }) {
  const clock = new FakeClock()
  const network = new MemoryNetwork(clock)
  const store = openMemoryStore({ clock })
  const names = (prefix: string, count: number) => Array.from({ length: count }, (_, at) => `${prefix}${at + 1}`)
  const serverNames = names('s', size.servers)
  const clientNames = names('c', size.clients)
  const infos = serverNames.map(name => serverInfo(name, `a${name.slice(1)}`, { address: hostOf(name) }))
  const open = (name: string) => {
    const end = network.open(`${hostOf(name)}:8301`)
    return { ...end, calls: { server: end.server as RpcServer, client: end.client as RpcClient } }
  }
  const servers = []
  for (const info of infos) {
    const end = open(info.name)
    const hostResponds = (host: string) => Promise.resolve(network.connects(info.address, host))
    const options = {
      memory: store,
      fake: clock,
      store: 'external-etcd',
      expect: 0,
      calls: end.calls,
      hostResponds,
    } as const
    servers.push({ ...(await startServer(t, info, options)), end })
  }
  const clients = new Map<string, { membership: ClientMembership; end: ReturnType<typeof open> }>()
  const start = (name: string, given: Partial<AgentInfo> = {}, options: Partial<ClientMembershipOptions> = {}) => {
    const self = agentInfo(name, `c${name.slice(1)}`, { address: hostOf(name), ...given })
    const end = open(name)
    const membership = new ClientMembership({
      self: () => self,
      probeKey: `key of ${self.id}`,
      machine,
      agentRpc: end.client,
      server: end.calls.server,
      port: 8301,
      startJoin: [],
      retryJoin: [],
      retryInterval: 1000,
      retryMax: 0,
      onConnected: () => undefined,
      onJoinExhausted: () => undefined,
      random: () => 0.5,
      log: new RecordingLog(),
      pool: new ServerPool({
        agentId: self.id,
        initial: infos,
        rpc: end.calls.client,
        clock,
        random: () => 0.5,
        log: new RecordingLog(),
      }),
      clock,
      ...options,
    })
    clients.set(name, { membership, end })
    return membership.start()
  }
  const kill = (name: string): void => {
    void clients.get(name)?.membership.close()
    clients.get(name)?.end.close()
  }
  // Different start times spread the heartbeats, as in a real cluster.
  for (const name of clientNames) await Promise.all([start(name), clock.advance(2600 / size.clients)])
  await clock.advance(10_000)
  const [first] = servers
  assert(first)
  const { catalog, membership } = first
  const cut = (some: readonly string[], others: readonly string[]): void => {
    for (const one of some) for (const other of others) network.cut(hostOf(one), hostOf(other))
  }
  const statusOf = (name: string): string => {
    const { state = 'unknown', absence } = catalog.members.get(idOf(name)) ?? {}
    return absence?.reason ?? state
  }
  return {
    clock,
    network,
    servers,
    clients,
    catalog,
    membership,
    serverNames,
    clientNames,
    start,
    kill,
    cut,
    statusOf,
    open,
    client: (name: string) => clients.get(name) ?? assert.fail(name),
    powerOff: (name: string): void => {
      cut([name], [...serverNames, ...clientNames])
    },
    /** Lets time pass, and returns the milliseconds after which each member first failed or left. */
    watch: async (ms: number): Promise<Record<string, number>> => {
      const ended: Record<string, number> = {}
      for (let passed = 100; passed <= ms; passed += 100) {
        await clock.advance(100)
        for (const name of [...serverNames, ...clientNames])
          if (['failed', 'left'].includes(statusOf(name))) ended[name] ??= passed
      }
      return ended
    },
  }
}
