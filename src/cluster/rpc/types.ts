import type { Caller, Requirements, ResultFilter } from '../../model/acl/access.js'
import type { AbortSignalLike } from '../../lib/async/light-signal.js'
import type { Timings } from '../timings.js'
import type { PeerHealth } from './peer-health.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'
import type { Problem } from '../../lib/problem.js'

/*
 * The interfaces of the transport between agents, which carries RPCs (JSON over HTTP) and forwarded HTTP API requests.
 */

/** The sender of an RPC, as its handler sees it. */
export interface RpcCaller {
  readonly address: string
  readonly aborted: AbortSignalLike
  /**
   * Resolves and authorizes the caller. Call it again after a blocking wait, since the token may have been revoked or
   * restricted.
   * @throws MusterError ACL_NOT_FOUND, ACL_DENIED (403)
   */
  readonly authorize: () => Caller | Promise<Caller>
  /**
   * True if the caller proved that it is a server of this cluster. Also true, unless `isClient`, while proofs are not
   * verified: with ACLs disabled, or until this agent has the key for them.
   */
  readonly isServer: () => boolean
  /** Whether the caller authenticated as a client agent, which overrides any claim to be a server. */
  readonly isClient: boolean
}

/**
 * Access requirements of an RPC method. Every method must declare them, so none is left open by accident.
 *
 * - `from`: the allowed peers. `anyone` includes an agent that connects to request its first certificate, and `agents`
 *   does not. `servers` also rejects peers whose certificate is a client agent's. `verified servers` accepts only a
 *   certificate that is known to be a server's, so it also rejects plaintext.
 * - `requires`: the ACL permission. `server` requires a server of this cluster or operator:write; with
 *   `checkedByHandler` the handler authorizes the caller, and the string explains how.
 * - `filtersBy`: the ACL resources by which the response is filtered.
 * - `wan`: also available on the WAN port.
 * - `bodyLimit`: in bytes.
 */
export interface RpcRequirements {
  readonly from: 'verified servers' | 'servers' | 'agents' | 'anyone'
  readonly requires: Requirements<unknown> | 'server'
  readonly filtersBy: ResultFilter
  readonly wan?: boolean
  readonly bodyLimit?: number
  /** For an RPC that needs the store and whose callers try the next server. See {@link Failover}. */
  readonly rejectDuringFailover?: boolean
  /** The response has service instances or nodes. See {@link RpcServer.holdLookups}. */
  readonly isLookup?: boolean
}

/** Whether callers should use another server, because that one can reach the store and this one cannot. */
export interface Failover {
  /** The last known state. */
  readonly isActive: boolean
  /** The current state. Never rejects. */
  check(): boolean | Promise<boolean>
  /** Calls `listener` whenever a failover starts. */
  onActive(listener: () => void): void
}

/** An RPC to authorize. `token` and `proof` are '' if absent. */
export interface IncomingCall {
  readonly method: string
  readonly body: unknown
  readonly token: string
  /** An HMAC that proves that the caller is a server of this cluster. */
  readonly proof: string
}

/** Identifies callers. All RPC authorization goes through it. */
export interface RpcAuthorizer {
  /** @throws MusterError ACL_NOT_FOUND for an unknown token, ACL_DENIED for insufficient permissions */
  admit(call: IncomingCall, requirements: Pick<RpcRequirements, 'requires' | 'filtersBy'>): Caller | Promise<Caller>
  /** See {@link RpcCaller.isServer}. */
  isServer(call: IncomingCall): boolean
}

/** The port for agents of this datacenter, or the one for other datacenters. */
export type RpcPort = 'lan' | 'wan'

/** Handles an API request on a cluster port. The sender may be any process that speaks the protocol. */
export type ApiListener = (request: ServedRequest, response: ServedResponse, port: RpcPort) => void

/** Handles one method. A thrown MusterError reaches the caller with its code, status, message and hint. */
export type RpcHandler = (body: unknown, caller: RpcCaller) => Promise<unknown>

/** Handles the request of a machine that enrolls. `body` is any JSON value, from any address. */
export type EnrollmentHandler = (body: unknown, address: string) => Promise<unknown>

/** The output of a streaming RPC. Sending returns false on backpressure; `drained` resolves when that ends. */
export interface RpcSink {
  send(value: unknown): boolean
  /** Sends a pre-encoded line of JSON that ends with its only newline. The bytes are not copied. */
  sendLine(line: Uint8Array): boolean
  drained(): Promise<void>
}

/** Streams the response of one method until its promise settles or `caller.aborted` fires. */
export type RpcStreamHandler = (body: unknown, caller: RpcCaller, sink: RpcSink) => Promise<void>

/**
 * Serves RPCs between agents: JSON over HTTP on the cluster (LAN) and WAN ports. Methods are named `area/verb`, and
 * each cluster component registers its own. A caller with no common protocol version gets CLUSTER_PROTOCOL, which names
 * both versions.
 */
export interface RpcServer {
  handle(method: string, requirements: RpcRequirements, handler: RpcHandler): void
  handleStream(method: string, requirements: RpcRequirements, handler: RpcStreamHandler): void
  /** Accepts enrollments on the LAN port. Without a handler, their connections are closed. */
  handleEnrollments(handler: EnrollmentHandler): void
  /** Passes requests under /v1/ on either port to `listener`, unread; the listener decides what is allowed. */
  serveApi(listener: ApiListener): void
  /** While the failover is active, rejects forwarded requests and RPCs with `rejectDuringFailover`. */
  setFailover(failover: Failover): void
  /** Makes the RPCs with `isLookup` wait for a promise. */
  holdLookups(until: Promise<void>): void
  /**
   * Makes this server report an overload to its callers, and defer the requests that can wait if they are many.
   * @param retryAfterMs returns for how long it is busy; 0 if it is not
   */
  setLoad(retryAfterMs: () => number): void
  /** Milliseconds for which connections have been waiting to be accepted; 0 if none is. */
  readonly acceptDelayMs: number
  /**
   * Stops accepting API requests before shutdown, so that senders try another agent. Resolves when in-flight writes
   * finish or time out, and then interrupts in-flight reads.
   */
  drain(): Promise<void>
  /** Updates the connection limit per address and port; 0 means unlimited. Existing connections stay open. */
  setConnectionLimit(connectionsPerClient: number): void
  /**
   * Starts listening.
   * @throws MusterError CLUSTER_LISTEN with the port, the address and a hint
   */
  start(): Promise<void>
  /** The agents whose requests were recently rejected because they would take too much memory. */
  problems(): readonly Problem[]
  /** The bound ports; 0 if not listening. */
  readonly ports: { readonly lan: number; readonly wan: number }
  close(): Promise<void>
}

export interface RpcStreamOptions {
  /** Identifies the caller. Never logged. */
  readonly token?: string
  /** Whether the RPC is idempotent, so that it can be repeated on another agent after it was sent. */
  readonly mayRetry?: boolean
  /** Whether a busy server may defer it, for a quarter of the lease at most. */
  readonly mayDefer?: boolean
}

export interface RpcCallOptions extends RpcStreamOptions {
  readonly signal?: AbortSignal
  /** In milliseconds. Default: 5000. The peer may still run the RPC afterward. */
  readonly timeout?: number
  /** Marks an RPC whose number an application can drive up. It does not use the connection of the heartbeats. */
  readonly isForApplication?: boolean
  /** Marks a long poll that is repeated for the life of the agent. */
  readonly isContinuous?: boolean
  /** For an address that the operator gave, which may be in another cluster. */
  readonly anyCluster?: boolean
  /** Called with the peer's cluster ID before the call resolves; undefined if it has none. */
  readonly onClusterId?: (id: string | undefined) => void
}

/**
 * Options for forwarding an API request. `target` replaces the original target, and `body` is a body that was already
 * read. Headers are flat lists of names and values, added to the request and prepended to the response.
 */
export interface ProxyOptions extends Pick<RpcStreamOptions, 'mayDefer'> {
  readonly target?: string
  readonly body?: Buffer
  readonly requestHeaders?: readonly string[]
  readonly responseHeaders?: readonly string[]
}

/**
 * An API request that the agent itself makes. It may be retried at a second agent if the first fails, so a PUT must be
 * idempotent.
 */
export interface InternalRequest extends Pick<RpcStreamOptions, 'mayDefer'> {
  readonly method: 'GET' | 'PUT'
  readonly target: string
  readonly body?: Buffer
  /** A flat list of names and values. */
  readonly headers?: readonly string[]
  /** The part of the agent that sends it, if that has its own share of the limits. Problems show this name. */
  readonly callerName?: string | undefined
  /** Reserves memory for the response body before it is copied. Throws HTTP_TOO_LARGE if it exceeds the budget. */
  readonly reserve?: ((bytes: number) => void) | undefined
}

/** The response to an {@link InternalRequest}. `index` is X-Consul-Index or ''; `hint` accompanies an error. */
export interface InternalResponse {
  readonly status: number
  readonly index: string
  readonly body: string
  readonly hint?: string
  /** X-Muster-Warning. */
  readonly warning?: string
  /** X-Consul-ContentHash. */
  readonly contentHash?: string
  /** X-Consul-LastContact, if no leader is known. */
  readonly leaderlessMs?: string
  /** Whether ACLs removed entries from the result. */
  readonly isFiltered?: true
  /** Set instead of `isFiltered` for a request without a token, if its rules can remove entries. */
  readonly mayBeFiltered?: true
}

/**
 * Forwards API requests to a set of interchangeable agents, trying them in turn: the servers of a datacenter, or just
 * the agent that runs on a given node.
 */
export interface RequestRoute {
  /**
   * Resolves to false if no agent is reachable. Nothing was written and the body is intact, so the request may go
   * elsewhere.
   */
  proxy(request: ServedRequest, response: ServedResponse, options?: ProxyOptions): Promise<boolean>
  /**
   * Sends this agent's own request. Resolves to undefined if no agent is reachable; rejects when `signal` is aborted.
   */
  request(request: InternalRequest, signal: AbortSignalLike): Promise<InternalResponse | undefined>
}

/** Connections to other agents' cluster ports. Addresses are `ip:port`, IPv6 in brackets. */
export interface RpcClient {
  /**
   * Rejects with the peer's error, or with CLUSTER_UNREACHABLE if there is no response. That error's `cause` indicates
   * whether the RPC may have run.
   */
  call(address: string, method: string, body: unknown, options?: RpcCallOptions): Promise<unknown>
  /**
   * Forwards an HTTP API request and streams the response back, unbuffered in both directions. A client disconnect
   * cancels it. Resolves to false, with nothing written and the body untouched, if the agent is unreachable.
   */
  proxy(address: string, request: ServedRequest, response: ServedResponse, options?: ProxyOptions): Promise<boolean>
  /** Sends an API request to another agent. */
  request(address: string, request: InternalRequest, signal: AbortSignalLike): Promise<InternalResponse>
  /**
   * Calls a streaming method and passes each JSON value to `on`. Resolves when the peer ends the stream. Rejects as
   * {@link call} does, with CLUSTER_UNREACHABLE if the stream breaks, or with CLUSTER_ABORTED when `signal` is aborted.
   */
  stream(
    address: string,
    method: string,
    body: unknown,
    on: (value: unknown) => void,
    signal: AbortSignal,
    options?: RpcStreamOptions,
  ): Promise<void>
  /** Defaults to the timings of a small cluster. */
  timings: Timings
  /** Returns what the requests to an address have shown about that agent. */
  health(address: string): PeerHealth
  /** The addresses at which blocking queries, streams or continuous RPCs are waiting. */
  longPollAddresses(): readonly string[]
  /**
   * Fails the requests to an address that their callers can repeat on another agent. With `all`, it also fails the
   * others, whose outcome is then unknown.
   */
  interrupt(address: string, all: boolean): void
  /** Sends later requests over new connections. */
  reconnect(): void
  close(): void
}
