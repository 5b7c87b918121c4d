import type { Refusals } from '../acl/index.js'
import { answerKeyring, answerWithoutKeys, CallAccess, type ClusterKey } from '../cluster/index.js'
import {
  createRpcClient,
  createRpcServer,
  streamsPerConnection,
  type CallAuthority,
  type RpcClient,
  type RpcServer,
} from '../rpc/index.js'
import type { Clock } from '../common/clock.js'
import { MusterError, errorCode } from '../common/errors.js'
import type { Settings } from '../config/index.js'
import type { Logger, Metrics } from '../telemetry/index.js'
import type { AgentIdentity, Trusted } from '../tls/index.js'
import { openClusterKey } from './cluster-key.js'
import type { Closers } from './closers.js'

interface CallsParts {
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
  readonly opened: Closers
  readonly refusals: Refusals
  /** What this agent proves itself to others with. */
  readonly identity: AgentIdentity
}

/** Calls of other agents, and calls to them. */
export interface Calls {
  readonly server: RpcServer
  /** Calls servers of this datacenter. */
  readonly client: RpcClient
  /** Calls servers of other datacenters. */
  readonly remote: RpcClient
  /** Calls agents of any kind. */
  readonly anyone: RpcClient
  /** Decides about those that come. */
  readonly access: Pick<CallAccess, 'decideBy'>
  /** With what servers show each other that they are such. */
  readonly key: Pick<ClusterKey, 'follow'>
}

/**
 * Opens the cluster ports. An agent that is not configured to be part of a cluster goes on without them where another
 * program has them, so that several agents can be tried out on one machine; other agents do not find such an agent. An
 * address or a port that no agent could open on this machine is an error for every agent.
 * @throws MusterError CLUSTER_LISTEN
 */
export async function openCalls(settings: Settings, parts: CallsParts): Promise<Calls> {
  const key = openClusterKey(settings, parts.log.child('cluster'))
  const access = new CallAccess({
    isOn: settings.acl.enabled,
    key,
    onRefused: (error, call) => {
      parts.refusals.note(error, { call })
    },
  })
  const clients = openClients(parts, settings.server ? key.prove : undefined)
  try {
    return { server: await listen(settings, parts, { access, really: true }), ...clients, access, key }
  } catch (error) {
    const optional = settings.dev || settings.lone
    if (
      !optional
      || !(error instanceof MusterError)
      || error.code !== 'CLUSTER_LISTEN'
      || errorCode(error.cause) !== 'EADDRINUSE'
    )
      throw error
    parts.log.warn('other agents cannot join this agent: its cluster ports are in use', { reason: error.message })
    return { server: await listen(settings, parts, { access, really: false }), ...clients, access, key }
  }
}

function openClients(
  { clock, opened, identity }: CallsParts,
  prove: ClusterKey['prove'] | undefined,
): Pick<Calls, 'client' | 'remote' | 'anyone'> {
  const open = (trusted: Trusted): RpcClient => {
    const client = createRpcClient({
      clock,
      ...(prove !== undefined && { prove }),
      ...(identity.verifyOutgoing && { secured: { identity, trusted } }),
    })
    opened.add(`calls to ${trusted}`, () => {
      client.close()
    })
    return client
  }
  return { client: open('servers'), remote: open('remote-servers'), anyone: open('agents') }
}

/** Connections that one address may have to each cluster port; 0: as many as it likes. */
export const connectionsPerClient = ({ cluster }: Settings): number =>
  cluster.rpcMaxConnsPerClient * streamsPerConnection

async function listen(
  settings: Settings,
  { clock, log, metrics, opened, identity }: CallsParts,
  { access, really }: { readonly access: CallAuthority; readonly really: boolean },
): Promise<RpcServer> {
  const { ports, cluster, limits } = settings
  const server = createRpcServer({
    lan: { bind: cluster.lanBind, port: really ? ports.serfLan : -1, allowed: cluster.lanAllowedCidrs },
    wan: {
      bind: cluster.wanBind,
      port: really && settings.server ? ports.serfWan : -1,
      allowed: cluster.wanAllowedCidrs,
    },
    connectionsPerClient: connectionsPerClient(settings),
    authority: access,
    secured: { identity, handshakeMs: limits.rpcHandshakeTimeout },
    clock,
    log: log.child('cluster'),
    metrics,
  })
  if (identity.keyring !== undefined) answerKeyring(server, identity.keyring)
  else if (identity.keysChanged !== undefined) answerWithoutKeys(server, identity.keysChanged)
  await server.start()
  opened.add('cluster ports', () => server.close())
  return server
}
