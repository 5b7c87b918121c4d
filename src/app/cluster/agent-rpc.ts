import path from 'node:path'
import type { DenialTracker } from '../../policy/index.js'
import {
  registerKeyringHandlers,
  registerKeylessHandlers,
  RpcAccess,
  ClusterKey,
  joinFailureOf,
  RecentFailures,
} from '../../cluster/index.js'
import {
  ClusterGuard,
  createRpcClient,
  createRpcServer,
  type RpcAuthorizer,
  type RpcClient,
  type RpcServer,
} from '../../cluster/rpc/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import type { Settings } from '../../config/index.js'
import type { Logger, Metrics } from '../../lib/telemetry/index.js'
import type { AgentIdentity, Trusted } from '../../lib/tls/index.js'
import type { Closers } from '../startup/closers.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import { readSmallFile } from '../../lib/fs/small-files.js'

const fileName = 'cluster-key'
/** Longer than the default `retry_interval`, after which a rejected agent tries again. */
const rejectionTtlMs = 45_000

/**
 * Opens the key with which this server authenticates to the other servers, starting from its persisted value. A server
 * that restarts on a new address needs the key before its catalog is loaded.
 */
export function openClusterKey({ server, dataDir, acl }: Settings, log: Logger): ClusterKey {
  const isPersisted = server && acl.enabled && dataDir !== ''
  const file = path.join(dataDir, fileName)
  return new ClusterKey(isPersisted ? (readSmallFile(file)?.trim() ?? '') : '', secret => {
    if (!isPersisted) return
    try {
      writeOrRetry(file, () => {
        replaceFileSync(file, `${secret}\n`)
      })
    } catch (error) {
      log.warn('failed to persist the cluster key', { file, error: errorMessage(error) })
    }
  })
}

interface AgentRpcDeps {
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
  readonly closers: Closers
  readonly denials: DenialTracker
  /** The identity that this agent authenticates with. */
  readonly identity: AgentIdentity
}

export interface AgentRpc {
  readonly server: RpcServer
  /** Connects to servers in this datacenter. */
  readonly client: RpcClient
  /** Like `client`, but its calls never prove that this agent is a server. */
  readonly asClientAgent: RpcClient
  /** Connects to servers in other datacenters. */
  readonly remote: RpcClient
  /** Connects to any agent. */
  readonly agentRpc: RpcClient
  /** The agents that recently failed authentication on the cluster port, one for each cause. */
  readonly rejections: Pick<RecentFailures, 'list'>
  /** Authorizes incoming RPCs. */
  readonly access: Pick<RpcAccess, 'setResolver'>
  /** The shared key with which servers authenticate to each other. */
  readonly key: Pick<ClusterKey, 'setSource' | 'isKnown'>
  /** Has the ID of this agent's cluster. */
  readonly guard: ClusterGuard
  /** Reports the skipped addresses of `remote`. It has no ID, because each pinned address has its own. */
  readonly wanGuard: Pick<ClusterGuard, 'problems'>
}

/**
 * Opens the cluster ports. If they are in use and the agent is not configured for a cluster, it runs without them, so
 * that several agents can be tried on one machine; other agents cannot discover it. Any other bind failure is an error
 * for every agent.
 * @throws MusterError CLUSTER_LISTEN
 */
export async function openAgentRpc(settings: Settings, deps: AgentRpcDeps): Promise<AgentRpc> {
  const key = openClusterKey(settings, deps.log.child('cluster'))
  const access = new RpcAccess({
    aclsEnabled: settings.acl.enabled,
    key,
    onDenied: (error, call) => {
      deps.denials.recordError(error, { call })
    },
  })
  const guard = new ClusterGuard({ isServer: settings.server, clock: deps.clock, log: deps.log.child('cluster') })
  const rejections = new RecentFailures(deps.clock, rejectionTtlMs)
  const clients = openClients(deps, { isServer: settings.server, key, guard })
  let server: RpcServer
  try {
    server = await listen(settings, deps, { access, guard, rejections, bindPorts: settings.enrollment !== 'pending' })
  } catch (error) {
    const optional = settings.dev || settings.hasNoRole
    if (
      !optional
      || !(error instanceof MusterError)
      || error.code !== 'CLUSTER_LISTEN'
      || errorCode(error.cause) !== 'EADDRINUSE'
    )
      throw error
    deps.log.warn('other agents cannot join this agent: its cluster ports are in use', { reason: error.message })
    server = await listen(settings, deps, { access, guard, rejections, bindPorts: false })
  }
  return { ...clients, server, rejections, access, key, guard }
}

function openClients(
  { clock, log, closers, identity }: AgentRpcDeps,
  { isServer, key, guard }: { readonly isServer: boolean; readonly key: ClusterKey; readonly guard: ClusterGuard },
): Pick<AgentRpc, 'client' | 'asClientAgent' | 'remote' | 'agentRpc' | 'wanGuard'> {
  const wanGuard = new ClusterGuard({ isServer, clock, log: log.child('wan') })
  const open = (trusted: Trusted, clientGuard: ClusterGuard | undefined, proves = isServer): RpcClient => {
    const client = createRpcClient({
      clock,
      guard: clientGuard,
      ...(proves && { prove: key.prove }),
      ...(identity.verifyOutgoing && { secured: { identity, trusted } }),
    })
    closers.own(`calls to ${trusted}`, client)
    return client
  }
  const asClientAgent = open('servers', guard, false)
  return {
    // Calls between servers have no guard, because servers call each other before they have a catalog. They compare the
    // ID of their etcd cluster instead.
    client: isServer ? open('servers', undefined) : asClientAgent,
    asClientAgent,
    remote: open('remote-servers', wanGuard),
    agentRpc: open('agents', guard),
    wanGuard,
  }
}

async function listen(
  settings: Settings,
  { clock, log, metrics, closers, identity }: AgentRpcDeps,
  {
    access,
    guard,
    rejections,
    bindPorts,
  }: {
    readonly access: RpcAuthorizer
    readonly guard: ClusterGuard
    readonly rejections: RecentFailures
    readonly bindPorts: boolean
  },
): Promise<RpcServer> {
  const { ports, cluster, limits } = settings
  const server = createRpcServer({
    lan: { bind: cluster.lanBind, port: bindPorts ? ports.serfLan : -1, allowed: cluster.lanAllowedCidrs },
    wan: {
      bind: cluster.wanBind,
      port: bindPorts && settings.server ? ports.serfWan : -1,
      allowed: cluster.wanAllowedCidrs,
    },
    connectionsPerClient: cluster.rpcMaxConnsPerClient,
    authorizer: access,
    onRejected: (reason, caller) => {
      rejections.set(reason.code, joinFailureOf(reason, `rejected the agent at ${caller}`))
    },
    guard,
    secured: { identity, handshakeMs: limits.rpcHandshakeTimeout },
    clock,
    log: log.child('cluster'),
    metrics,
  })
  if (identity.keyring !== undefined) registerKeyringHandlers(server, identity.keyring)
  else if (identity.keysChanged !== undefined) registerKeylessHandlers(server, identity.keysChanged)
  await server.start()
  closers.own('cluster ports', server)
  return server
}
