import type { HeaderList } from './header-list.js'
import type { Caller, RequestedRead, ResultFilter } from '../model/acl/access.js'
import type { SocketEnds } from '../model/acl/local-credential.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import type { Settings } from '../config/index.js'
import type { ConsulVersion } from '../consul-version.js'
import type { RpcPort } from '../cluster/rpc/index.js'
import type { ApiResponse } from './response/api-response.js'
import type { RequestRequirements } from './access/requirements.js'
import type { ParameterDocs } from './parameters.js'
import type { RequestQuery } from './request/query.js'
import type { Cause } from '../model/changes.js'

/** A request that has passed the common checks. */
export interface ApiRequest {
  readonly method: string
  /** Decoded path. */
  readonly path: string
  /** The decoded part of the path that matches the `*` of the route; may contain slashes. */
  readonly rest: string
  readonly query: RequestQuery
  /** The raw request target, for the response cache. */
  readonly url: string
  /** The client's address; undefined for Unix sockets and in-process requests. */
  readonly client: string | undefined
  readonly socket?: SocketEnds | undefined
  /** Returns a header by lowercase name. */
  readonly header: (name: string) => string | undefined
  readonly body: Buffer
  /** Streams the body, for endpoints that accept uploads. */
  readonly upload: () => AsyncIterable<Buffer>
  /** The `accepts` of the matched endpoint. */
  readonly accepts: AcceptedRequests
  /** The resources by which the response is filtered. */
  readonly filtersBy: ResultFilter
  readonly reads?: RequestedReads | undefined
  /** The Consul version of the agent that the client sent the request to. */
  readonly consul: ConsulVersion
  readonly caller: Caller
  /**
   * Resolves the token again after a blocking wait, since it may have been deleted or lost permissions.
   * @throws MusterError ACL_NOT_FOUND, ACL_DENIED (403)
   */
  readonly reauthorize: () => Caller | Promise<Caller>
  /** For the change log. */
  readonly cause: () => Cause
  readonly pretty: boolean
  /** Whether this request created the view that serves it, so that nothing was cached before. */
  readonly viewIsNew?: boolean
  /** Aborted when the client disconnects or the server closes. Created lazily, so call it only in order to wait. */
  readonly abortSignal: () => AbortSignalLike
  /** False once the client has disconnected. It stays true when the server closes, so that responses are completed. */
  readonly isClientWaiting: () => boolean
}

/**
 * Where an endpoint accepts requests from. `local`: only this agent's HTTP API, since the endpoint concerns this agent.
 * `own-node`: also agents in this datacenter that forward a request about this agent's node (`?node=`). `forwarded`:
 * also requests forwarded by client agents or from other datacenters. Every endpoint must specify one, so that none is
 * exposed on the cluster ports by mistake.
 */
export type AcceptedRequests = 'local' | 'own-node' | 'forwarded'

/** Whether an endpoint accepts requests on the `lan` or `wan` cluster port. */
export const isAcceptedOn = (accepts: AcceptedRequests, port: RpcPort): boolean =>
  accepts === 'forwarded' || (accepts === 'own-node' && port === 'lan')

export type RequestedReads = (request: Pick<ApiRequest, 'rest' | 'query'>) => readonly RequestedRead[]

export type RouteHandler = (request: ApiRequest) => ApiResponse | Promise<ApiResponse>

/** An operation's documentation in the API reference, besides its access requirements. */
export interface OperationDocs {
  /** The purpose, such as `List the nodes`. Used as a heading, so it contains only words. */
  readonly summary: string
  /** Anything unexpected about the response. */
  readonly details?: string
  /** Query parameters other than the `common` ones, and `dc` and `node`, which follow from {@link AcceptedRequests}. */
  readonly parameters?: ParameterDocs
  /** Describes the request body; omitted if there is none. */
  readonly body?: string
}

/**
 * One method of an endpoint. `requires` and `filtersBy` are mandatory, so that none is left unprotected by accident.
 */
export interface Operation extends OperationDocs {
  readonly requires: RequestRequirements
  readonly filtersBy: ResultFilter
  /** Limits the rule that an empty result suggests. The default is all names of the resources in `filtersBy`. */
  readonly reads?: RequestedReads
  readonly handler: RouteHandler
  /**
   * Returns the datacenter that must handle the request, whichever one received it; '' for this one. That datacenter
   * authorizes it, so it is forwarded before any local check.
   * @throws MusterError if no datacenter can handle it
   */
  readonly home?: (request: RoutedRequest) => string
}

/** The parts of a request that determine its home datacenter. */
export interface RoutedRequest {
  readonly rest: string
  readonly body: Buffer
  /** The request's token; '' for none. */
  readonly secret: string
}

/** The methods an endpoint may have, in the order that `Allow` lists them. */
export const methods = ['GET', 'HEAD', 'POST', 'PUT', 'DELETE'] as const

/** The methods of a path. Other methods get 405 with a list of these. */
export interface Endpoint {
  readonly GET?: Operation
  /** The same operation as `GET`; Node.js sends only the headers. Consul's API does not support HEAD. */
  readonly HEAD?: Operation
  readonly POST?: Operation
  readonly PUT?: Operation
  readonly DELETE?: Operation
  /** Responds even while the agent is not ready, because it needs no loaded state. */
  readonly whileNotReady?: true
  /** Endpoints that are not `forwarded` concern this agent and ignore `?dc=`. */
  readonly accepts: AcceptedRequests
  /** With `own-node`: `?node=` names an external node instead, and only such requests are forwarded, to the leader. */
  readonly servesExternalNodes?: true
  /** A client agent rejects it while programs may still hold the locks of the cluster that it has left. */
  readonly createsSession?: true
  /** Returns the datacenter named in a body, if any. Never throws; the handler reports invalid bodies. */
  readonly datacenterOf?: (body: Buffer) => string
  /** The handler streams the body itself, because it may be too large for memory. */
  readonly uploads?: true
  /** The part that matches `*` is a secret, or may be one by mistake, so it is never logged. */
  readonly secretRest?: true
  /** Maximum body size in bytes; defaults to {@link defaultBodyLimit}. */
  readonly bodyLimit?: (settings: Settings) => number
}

export interface Route extends Endpoint {
  /** An exact path such as `/v1/catalog/nodes`, or a prefix such as `/v1/catalog/node/*`, where `*` may be empty. */
  readonly path: string
  /** The `*` names an existing service, check or node, which may have been registered with unprintable characters. */
  readonly allowsUnprintable?: true
  /** Endpoints for paths under a `*` that end with a suffix such as `/execute`. The suffix is not part of `rest`. */
  readonly suffixes?: Readonly<Record<string, Endpoint>>
}

/** Returns a route's endpoint for a path, and the part that matches its `*`. */
export function endpointAt(route: Route, path: string): { readonly endpoint: Endpoint; readonly rest: string } {
  const rest = route.path.endsWith('*') ? path.slice(route.path.length - 1) : ''
  if (route.suffixes !== undefined)
    for (const [suffix, endpoint] of Object.entries(route.suffixes))
      if (rest.endsWith(suffix)) return { endpoint, rest: rest.slice(0, -suffix.length) }
  return { endpoint: route, rest }
}

/** Far above any real registration, yet small enough for 200 connections from one client. */
export const defaultBodyLimit = 1024 * 1024

export const allowHeader = (endpoint: Endpoint): HeaderList => [
  'Allow',
  ['OPTIONS', ...methods.filter(one => endpoint[one] !== undefined)].join(','),
]

export const operationOf = (endpoint: Endpoint, method: string): Operation | undefined =>
  methods.some(one => one === method) ? endpoint[method as (typeof methods)[number]] : undefined
