import type { FairLimiter } from '../../lib/async/fair-limiter.js'
import {
  wanTranslation,
  noTranslation,
  type ExactKind,
  type AddressTranslation,
  type ViewedCatalog,
} from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import type { NodeEntry, ProtectedEntry } from '../../model/catalog/node-entry.js'
import type { Manifest } from '../../model/manifest.js'
import type { Settings } from '../../config/index.js'
import type { ClusterChange, DecisionVerifier, NodeAgent } from '../../cluster/index.js'
import type { ProxyOptions, RequestRoute, RpcPort } from '../../cluster/rpc/index.js'
import { withoutParameters, withParameter, type RequestQuery } from '../request/query.js'
import type { ApiRequest, Endpoint } from '../route.js'
import { consulVersionName, consulVersions, type ConsulVersion } from '../../consul-version.js'

export type ResolvedProxyOptions = ProxyOptions & Required<Omit<ProxyOptions, 'body'>>

/** A client agent's live views of the server catalog. */
export interface LocalViews {
  /**
   * Returns the view for a kind and name, filtered by the `permissions` fingerprint. `token` is any token with
   * those permissions. `ready` is true, or resolves to true, once the view has data, and resolves to false if it could
   * not be loaded. Returns undefined if the read gets no view, and so must go to a server.
   */
  exact(
    kind: ExactKind,
    name: string,
    permissions: string,
    token: string,
    isBlocking: boolean,
  ): { readonly catalog: ViewedCatalog; readonly ready: true | Promise<boolean> } | undefined
  /** Milliseconds since the views were last known to be in sync with a server; 0 while in sync. */
  age(): number
  /** Resolves to whether a server confirmed that the views have all changes from before the call. */
  barrier(): Promise<boolean>
}

/** Destinations for requests that this agent does not serve itself. */
export interface Forwarding {
  /**
   * On a client agent, the servers of this datacenter, which handle all but agent-local requests. Absent on a server.
   */
  readonly servers?: RequestRoute
  /** Limits a client agent's requests to its servers. */
  readonly rpcLimiter?: FairLimiter
  /** On a client agent. */
  readonly clusterChange?: Pick<ClusterChange, 'lockDelayMs'>
  /** Lets a client agent serve some reads locally. */
  readonly views?: LocalViews
  /** Returns the servers of another datacenter, or undefined if it is unknown. */
  readonly datacenter?: (name: string) => RequestRoute | undefined
  /** Returns the agent that owns a node, or undefined if no live member has that name. */
  readonly owner?: (node: string) => NodeAgent | undefined | Promise<NodeAgent | undefined>
  /** Verifies the decisions that forwarded requests carry in place of a token. */
  readonly decisions?: Pick<DecisionVerifier, 'accept'>
  /** On a server, returns the first of these entries that the files of another node's agent protect. */
  readonly findProtected?: (node: string, entries: readonly NodeEntry[]) => Promise<ProtectedEntry | undefined>
  /** On a server, has the agent of a node list its deployed files. */
  readonly manifestOf?: (node: string) => Promise<Manifest>
  /** On a server, returns the leader unless it is this server or unknown. */
  readonly leader?: () => RequestRoute | undefined
}

/** Names the agent that the client is connected to. Accepted only from other agents. */
export const agentHeader = 'muster-agent'

/** Carries the `consul_version` of that agent. Agents that do not send it have the default version. */
export const consulVersionHeader = 'muster-consul-version'

export const consulOf = (header: string | string[] | undefined): ConsulVersion =>
  consulVersions[consulVersionName(header?.toString())]

/**
 * The destination of a request, and the error when none of its agents can be reached. The error is created lazily,
 * since capturing a stack takes 10% of a request's time.
 */
export interface ForwardDestination {
  readonly upstreams: RequestRoute
  readonly unreachable: () => MusterError
  /** The datacenter that must handle the request, overriding `?dc=`. */
  readonly home?: string
}

/** Inputs to the forwarding decision. `isForwarded` is true if another agent sent the request here. */
export interface ForwardingInput {
  readonly endpoint: Endpoint
  readonly query: RequestQuery
  readonly isForwarded: boolean
  /** The datacenter named in the body, or ''. */
  readonly bodyDatacenter: string
}

/** Returns the datacenter that the query names, or ''. As in Consul, the long form takes precedence. */
export const requestedDatacenter = (query: RequestQuery): string => query.first('datacenter') || query.first('dc')

const noServers = (): MusterError => new MusterError('CLUSTER_NO_SERVERS', 'No known Consul servers', { status: 500 })

/**
 * Returns where to forward a request, or undefined to serve it locally.
 * @throws MusterError 500 for an unknown datacenter, or if a request meant for a server reached a client agent; 503 for
 *   a new session just after a move to another cluster
 */
export function destination(
  { endpoint, query, isForwarded, bodyDatacenter }: ForwardingInput,
  forwarding: Forwarding,
  settings: Settings,
): ForwardDestination | undefined {
  if (endpoint.servesExternalNodes) return leaderFor(query.first('node'), isForwarded, forwarding, settings)
  if (endpoint.accepts === 'local' || endpoint.accepts === 'own-node') return undefined
  if (forwarding.servers !== undefined) {
    // A client agent has no catalog. Reject an already forwarded request, since forwarding it again could loop.
    if (isForwarded) throw noServers()
    if (endpoint.createsSession && isLocalDatacenter(requestedDatacenter(query), settings)) assertLocksEnded(forwarding)
    return { upstreams: forwarding.servers, unreachable: noServers }
  }
  return inDatacenter(requestedDatacenter(query) || bodyDatacenter, forwarding, settings)
}

/** New servers that replace lost ones do not know who holds a lock, and would give it away at once. */
function assertLocksEnded({ clusterChange }: Forwarding): void {
  const seconds = Math.ceil((clusterChange?.lockDelayMs ?? 0) / 1000)
  if (seconds > 0)
    throw new MusterError(
      'CLUSTER_CHANGED',
      'this agent has just moved to another cluster, and programs may still hold the locks of the previous one',
      { status: 503, hint: `create the session in ${seconds} s` },
    )
}

/** Returns the servers of the request's home datacenter regardless of `?dc=`, or undefined if that is the local one. */
export function homeDestination(
  home: string,
  forwarding: Forwarding,
  settings: Settings,
): ForwardDestination | undefined {
  const found = inDatacenter(home, forwarding, settings)
  return found && { ...found, home }
}

function inDatacenter(datacenter: string, forwarding: Forwarding, settings: Settings): ForwardDestination | undefined {
  if (isLocalDatacenter(datacenter, settings)) return undefined
  const upstreams = forwarding.datacenter?.(datacenter.toLowerCase())
  if (upstreams === undefined) throw noPath()
  return {
    upstreams,
    unreachable: () =>
      new MusterError('HTTP_DATACENTER', 'Remote DC has no server currently reachable', { status: 500 }),
  }
}

/** Whether the value of `?node=` refers to this agent. */
export const isOwnNode = (node: string, { nodeName }: Settings): boolean => node === '' || sameName(node, nodeName)

/** A request about an external node goes to the leader. */
function leaderFor(
  node: string,
  isForwarded: boolean,
  { servers, leader }: Forwarding,
  settings: Settings,
): ForwardDestination | undefined {
  if (isOwnNode(node, settings)) return undefined
  const upstreams = (isForwarded ? undefined : servers) ?? leader?.()
  return upstreams && { upstreams, unreachable: noServers }
}

/** Whether a request is for the agent of another node. */
export const isForOtherAgent = ({ endpoint, query, isForwarded }: ForwardingInput, settings: Settings): boolean =>
  endpoint.accepts === 'own-node'
  && !endpoint.servesExternalNodes
  && !isForwarded
  && !isOwnNode(query.first('node'), settings)

/** The empty string means the local datacenter. */
const isLocalDatacenter = (datacenter: string, settings: Settings): boolean =>
  datacenter === '' || sameName(datacenter, settings.datacenter)

const noPath = (): MusterError => new MusterError('HTTP_DATACENTER', 'No path to datacenter', { status: 500 })

/** Names the source datacenter when it uses `translate_wan_addrs`. Set by the first agent. */
export const fromParameter = 'muster-from'

/**
 * Returns the request target to forward. Adds what the next agent cannot know: the node that `near=_agent` refers to
 * and, on the first hop, whether WAN addresses are preferred.
 * @param home the datacenter that must handle the request, overriding `?dc=`
 */
export function forwardedTarget(
  { url, query }: Pick<ApiRequest, 'url' | 'query'>,
  { nodeName, datacenter, translateWanAddrs }: Settings,
  isForwarded: boolean,
  home?: string,
): string {
  let target = url
  // The next agent gets only `dc`, so it cannot choose another datacenter than this agent has.
  if (query.has('datacenter') || (home !== undefined && query.has('dc')))
    target = withParameter(withoutParameters(target, ['datacenter', 'dc']), 'dc', home ?? requestedDatacenter(query))
  if (query.first('near') === '_agent') target = withParameter(withoutParameters(target, ['near']), 'near', nodeName)
  return translateWanAddrs && !isForwarded ? withParameter(target, fromParameter, datacenter) : target
}

/** The error for a request that is not allowed on the cluster port where it arrived. */
export const notForwardableError = (port: RpcPort): MusterError =>
  new MusterError('HTTP_NOT_HANDED_ON', 'this request cannot be forwarded between agents', {
    status: 403,
    hint: `the ${port === 'lan' ? 'cluster' : 'WAN'} port only accepts requests forwarded by agents; use the HTTP port`,
  })

/** Returns the address translation that applies when this client reads from `datacenter`. */
export function addressTranslationFor(
  { query, header }: Pick<ApiRequest, 'query' | 'header'>,
  datacenter: string,
  settings: Settings,
): AddressTranslation {
  const preferred = header(agentHeader) === undefined && settings.translateWanAddrs
  const from = query.first(fromParameter) || (preferred ? settings.datacenter : '')
  return from === '' || sameName(from, datacenter) ? noTranslation : wanTranslation
}
