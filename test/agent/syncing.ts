import type { Test } from 'tap'
import type { AgentEntryTokens } from '../../src/agent/sync/entry-tokens.js'
import { LocalState } from '../../src/agent/local-state.js'
import { catalogTarget } from '../../src/agent/sync/target.js'
import { Sync } from '../../src/agent/sync/sync.js'
import { Catalog, type NodeData, type SyncRequest, type SyncTarget } from '../../src/catalog/index.js'
import { TokenPermissions } from '../../src/acl/store/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { consulService, registerSyncHandlers, remoteSyncTarget } from '../../src/cluster/index.js'
import type { Caller } from '../../src/model/acl/access.js'
import { LightSignal } from '../../src/lib/async/light-signal.js'
import { decodeError, encodeError } from '../../src/cluster/rpc/protocol.js'
import type { RpcHandler } from '../../src/cluster/rpc/index.js'
import { unrestrictedPeer } from '../support/rpc-without-acls.js'
import { openMemoryStore } from '../../src/store/index.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingLog } from '../support/recording-log.js'
import { RecordingMetrics } from '../support/recording-metrics.js'

/** The server's `consul` service, which the cluster manages. */
export const servers = consulService({ server: true, ports: { raft: 8300 } })

export const own: NodeData = {
  node: 'n1',
  id: '6dd0f5a6-2f7c-4f58-bb1c-2a4b8f6f2f63',
  address: '127.0.0.1',
  taggedAddresses: { lan: '127.0.0.1' },
  meta: { 'consul-network-segment': '' },
}

const noTokens = { agent: '', configFileServiceRegistration: '', default: '' }

/** A sync target that uses the RPC handlers, as a client agent does. Responses and errors pass through JSON. */
function throughCalls(catalog: Catalog, permissions: TokenPermissions | undefined): SyncTarget {
  const handlers = new Map<string, RpcHandler>()
  registerSyncHandlers({ handle: (method, _terms, handler) => void handlers.set(method, handler) }, catalog)
  const sent = (value: unknown): unknown => JSON.parse(JSON.stringify(value))
  return remoteSyncTarget({
    call: async (method, body, { token = '' } = {}) => {
      const who = (): Caller => permissions?.of(token) ?? unrestrictedCaller
      try {
        return sent(
          await handlers.get(method)?.(sent(body), {
            ...unrestrictedPeer,
            address: '',
            aborted: new LightSignal(),
            authorize: who,
          }),
        )
      } catch (error) {
        const { status, json } = encodeError(error)
        throw decodeError(status, json)
      }
    },
  })
}

/**
 * A sync against a real catalog whose every write is counted and can be made to fail. `tokens` enables ACLs with the
 * default policy deny. `onWrite` is called when a write starts.
 */
export async function syncing(
  t: Pick<Test, 'teardown'>,
  {
    interval = 300_000,
    tokens,
    remote = false,
    members = 1,
    onWrite = () => undefined,
  }: { interval?: number; tokens?: AgentEntryTokens; remote?: boolean; members?: number; onWrite?: () => void } = {},
) {
  const store = openMemoryStore()
  const catalog = await Catalog.open({ store, clock: systemClock })
  const clock = new FakeClock()
  const log = new RecordingLog()
  const metrics = new RecordingMetrics()
  const local = new LocalState({ discardOutput: false, now: () => 0 })
  const writes: { readonly token: string; readonly changes: SyncRequest }[] = []
  const outage: { on: boolean; stall?: Promise<void> } = { on: false }
  const node = { data: own }
  const permissions =
    tokens && new TokenPermissions({ state: catalog, datacenter: 'dc1', defaultPolicy: 'deny', now: () => Date.now() })
  const real = remote
    ? throughCalls(catalog, permissions)
    : catalogTarget(catalog, permissions && { callerOf: token => permissions.of(token), onDenied: () => undefined })
  const target: SyncTarget = {
    allowsAll: tokens === undefined,
    read: (name, token) => (outage.on ? Promise.reject(new Error('no leader')) : real.read(name, token)),
    write: async (changes, token) => {
      writes.push({ token, changes })
      onWrite()
      if (outage.stall !== undefined) await outage.stall
      return outage.on ? Promise.reject(new Error('no leader')) : real.write(changes, token)
    },
  }
  const sync = new Sync({
    local,
    target,
    tokens: tokens ?? noTokens,
    node: () => node.data,
    consulService: servers,
    checkUpdateInterval: () => interval,
    members: () => members,
    clock,
    random: () => 0.5,
    log,
    metrics,
  })
  t.teardown(async () => {
    await sync.stop()
    catalog.close()
    await store.close()
  })
  /** Returns the token and the entry IDs of each write since the last call. */
  const sent = () =>
    writes.splice(0).map(({ token, changes: { put, remove } }) => ({
      token,
      entries: [
        ...put.services.map(each => each.id),
        ...put.checks.map(each => each.id),
        ...[...remove.services, ...remove.checks].map(id => `-${id}`),
      ].join(' '),
    }))
  const written = () => sent().map(({ entries }) => entries)
  return { target, catalog, clock, log, metrics, local, sync, sent, written, outage, node }
}
