import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Caller, Needs, Shows } from '../common/access.js'
import type { EndSignal } from '../common/end-signal.js'

/** The caller: the address that the connection comes from, and what it may do. */
export interface RpcCaller {
  readonly address: string
  readonly aborted: EndSignal
  /**
   * Whose call it is. To be asked again after the call has waited: the token may be gone, or may do less.
   * @throws MusterError ACL_NOT_FOUND, ACL_DENIED (403)
   */
  readonly who: () => Caller | Promise<Caller>
  /** Whether a server of this cluster calls, or none can show yet that it is one. */
  readonly isServer: () => boolean
  /** Whether the caller has proved to be a client agent: whatever it says, it is no server. */
  readonly isClient: boolean
}

/**
 * What a call needs and what its answer shows: each method says so, that none is open by being forgotten. `server`: to
 * be a server of this cluster, or operator:write. `decidedInside`: its handler asks who calls. `from`: who makes it;
 * where agents prove themselves, what comes from servers is taken from nobody else; `proven servers`: not in the clear
 * either; `anyone` need not have proved anything. `wan`: it may be called on the WAN port as well. `bodyLimit` in
 * bytes.
 */
export interface CallTerms {
  readonly from: 'proven servers' | 'servers' | 'agents' | 'anyone'
  readonly needs: Needs<unknown> | 'server'
  readonly shows: Shows
  readonly wan?: boolean
  readonly bodyLimit?: number
  /** The call needs the store, and its callers try the next server: it is rejected during a {@link Failover}. */
  readonly anyServer?: boolean
}

/** Whether callers should use another server, because that one can reach the store and this one cannot. */
export interface Failover {
  /** The last known state. */
  readonly isActive: boolean
  /** The current state. Never rejects. */
  check(): boolean | Promise<boolean>
  onActive(listener: () => void): void
}

/** A call as it is judged. `token` and `proof` are what it brings, '' for none. */
export interface JudgedCall {
  readonly method: string
  readonly body: unknown
  readonly token: string
  /** What a server of this cluster shows that it is one with. */
  readonly proof: string
}

/** Says whose a call is. The one place where calls are allowed or refused. */
export interface CallAuthority {
  /** @throws MusterError ACL_NOT_FOUND for a token that there is not, ACL_DENIED for one that lacks what is needed */
  admit(call: JudgedCall, terms: Pick<CallTerms, 'needs' | 'shows'>): Caller | Promise<Caller>
  /** See {@link RpcCaller.isServer}. */
  isServer(call: JudgedCall): boolean
}

/** One of the two ports: that of the agents of the datacenter, and that of other datacenters. */
export type RpcPort = 'lan' | 'wan'

/**
 * Answers a request of the API that came to a cluster port: from an agent, or from any other program that speaks the
 * protocol.
 */
export type ApiListener = (request: IncomingMessage, response: ServerResponse, port: RpcPort) => void

/** A read of the API that an agent hands on together with others. Headers: names, in lower case, and values in turn. */
export interface GatheredRead {
  readonly target: string
  readonly headers: readonly string[]
}

/** Who hands a read on: the agent's address, the port that it called, and the answer that all of its reads share. */
export interface GatheredFrom {
  readonly port: RpcPort
  readonly address: string | undefined
  readonly response: ServerResponse
}

/** An answer of the API as it goes to its client, all of it. */
export interface WholeAnswer {
  readonly status: number
  readonly headers: readonly string[]
  readonly bytes: Buffer
}

/**
 * Answers a read that came together with others, as {@link ApiListener} would. Undefined: it has to come by itself,
 * since it is answered in pieces, or by somebody else.
 */
export type ApiReader = (
  read: GatheredRead,
  from: GatheredFrom,
) => WholeAnswer | undefined | Promise<WholeAnswer | undefined>

/** Answers one method. What it throws as MusterError reaches the caller with its code, status, message and hint. */
export type RpcHandler = (body: unknown, caller: RpcCaller) => Promise<unknown>

/** Where an answer in pieces goes. */
export interface RpcSink {
  send(value: unknown): boolean
  /** The same for what is a line already: bytes of JSON that end with the only line break in them. Not copied. */
  sendLine(line: Uint8Array): boolean
  drained(): Promise<void>
}

/** Answers one method in pieces, until its promise settles or `caller.aborted`. */
export type RpcStreamHandler = (body: unknown, caller: RpcCaller, sink: RpcSink) => Promise<void>

/**
 * The calls between agents: JSON in, JSON out, over HTTP on the cluster port (LAN) and the WAN port. Methods are named
 * `area/verb`. Each part of the cluster registers its own. A caller without a common protocol version is refused with
 * both versions named (CLUSTER_PROTOCOL).
 */
export interface RpcServer {
  /** Registers a method. */
  handle(method: string, terms: CallTerms, handler: RpcHandler): void
  /**
   * Registers a method that answers in pieces: `send` hands one JSON value to the caller and tells whether it keeps up;
   * when it does not, `drained` resolves once it has caught up. The answer ends when the handler's promise settles.
   */
  handleStream(method: string, terms: CallTerms, handler: RpcStreamHandler): void
  /**
   * Hands on the requests for paths below /v1/, of both ports, unread: what may be asked there is for the listener to
   * say. `reader` takes those that come together; without it they come one by one.
   */
  serveApi(listener: ApiListener, reader?: ApiReader): void
  /** Rejects forwarded requests and `anyServer` calls while the failover is active. */
  divertBy(failover: Failover): void
  /**
   * The agent is about to stop: it takes no requests for such paths any more, and those who hand them on ask another
   * agent. Resolves when what was to change something is done, or has taken too long.
   */
  retire(): Promise<void>
  /**
   * Takes over what may change while it listens: the connections that one address may have to each port, 0 for no
   * limit. Those it has stay.
   */
  update(connectionsPerClient: number): void
  /** Listens. @throws MusterError CLUSTER_LISTEN naming port, address and remedy. */
  start(): Promise<void>
  /** Ports bound, once started; 0: not listening. */
  readonly ports: { readonly lan: number; readonly wan: number }
  close(): Promise<void>
}

/**
 * `timeout` in ms; 5000 unless given. `token`: whose call it is; never logged. `isStanding`: it waits for what may
 * come, again and again for as long as the agent runs.
 */
export interface CallOptions {
  readonly token?: string
  readonly signal?: AbortSignal
  readonly timeout?: number
  readonly isStanding?: boolean
}

/**
 * How a request of the API is handed on. `target` replaces its own, `body` is what was read of it already; headers
 * (names and values in turn) go with the request beside its own, and with the answer before its own. `isQuick`: a read
 * that waits for nothing, and may travel with others. `isDefaultRead`: such a read with default consistency.
 */
export interface ProxyOptions {
  readonly isQuick?: boolean
  readonly isDefaultRead?: boolean
  readonly target?: string
  readonly body?: Buffer
  readonly requestHeaders?: readonly string[]
  readonly answerHeaders?: readonly string[]
}

/**
 * A request of the API that an agent makes on its own behalf. It may reach a second agent when the first one breaks
 * off, so a PUT has to be one that may be done twice.
 */
export interface OwnRequest {
  readonly method: 'GET' | 'PUT'
  readonly target: string
  readonly body?: Buffer
  /** Names and values in turn. */
  readonly headers?: readonly string[]
  /** Called with the size of the response body before it is copied. Throws HTTP_TOO_LARGE to reject it. */
  readonly reserve?: ((bytes: number) => void) | undefined
}

/** An answer of the API; `index` is X-Consul-Index, '' for none; `hint`: what would help, where it was refused. */
export interface ApiAnswer {
  readonly status: number
  readonly index: string
  readonly body: string
  readonly hint?: string
}

/**
 * A way to hand requests of the API on to agents of which any may answer: the servers of a datacenter, or the owner of
 * a node alone. They are tried one after the other.
 */
export interface RequestRoute {
  /**
   * False when none could be reached: then nothing was written, nothing of the request's body is gone, and the request
   * may go elsewhere.
   */
  proxy(request: IncomingMessage, response: ServerResponse, options?: ProxyOptions): Promise<boolean>
  /** A request on behalf of this process; undefined when none could be reached. Rejects when `signal` is aborted. */
  ask(request: OwnRequest, signal: AbortSignal): Promise<ApiAnswer | undefined>
}

/** Pooled connections to other agents' cluster ports. Addresses are `ip:port`, IPv6 in brackets. */
export interface RpcClient {
  /**
   * Rejects with CLUSTER_UNREACHABLE when there is no answer (nothing was done, or it is not known: `options.cause`
   * says), or with the error the other side threw.
   */
  call(address: string, method: string, body: unknown, options?: CallOptions): Promise<unknown>
  /**
   * Hands a request of the HTTP API on to another agent and streams the answer back, both ways unbuffered; the client's
   * going away ends it there too. Resolves false, with nothing written and the request's body untouched, when the other
   * could not be reached at all; true otherwise.
   */
  proxy(address: string, request: IncomingMessage, response: ServerResponse, options?: ProxyOptions): Promise<boolean>
  /** A request of the API on another agent. */
  ask(address: string, request: OwnRequest, signal: AbortSignal): Promise<ApiAnswer>
  /**
   * A call whose answer comes in pieces for as long as both sides live: `on` is given each JSON value. Resolves when
   * the other side ends it, rejects as {@link call} does, CLUSTER_UNREACHABLE too when it breaks off, CLUSTER_ABORTED
   * after `signal`.
   */
  stream(
    address: string,
    method: string,
    body: unknown,
    on: (value: unknown) => void,
    signal: AbortSignal,
    token?: string,
  ): Promise<void>
  close(): void
}
