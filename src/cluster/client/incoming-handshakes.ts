import { errorMessage } from '../../lib/errors.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import type { Caller } from '../../model/acl/access.js'
import { checkPermission } from '../../policy/index.js'
import { lanAddress } from '../addresses.js'
import { asServer } from '../member-entries.js'
import type { RpcCaller, RpcRequirements, RpcServer } from '../rpc/index.js'
import { methods, type Hello, type HelloResponse } from '../server-messages.js'
import type { ServerInfo } from '../types.js'
import { otherDatacenter } from './client-joiner.js'
import type { ServerPool } from './server-pool.js'
import type { ServerSearchDeps } from './server-search.js'

interface IncomingHandshakesDeps extends Pick<
  ServerSearchDeps,
  'self' | 'startJoin' | 'retryJoin' | 'autoJoin' | 'clock' | 'log'
> {
  readonly pool: ServerPool
  /** Joins as if the operator had given these addresses. */
  readonly join: (addresses: readonly string[]) => Promise<unknown>
  /** Contacts the servers without waiting for a backoff. */
  readonly retryNow: () => void
}

const handshakeAccess: RpcRequirements = {
  from: 'agents',
  requires: {
    checkedByHandler:
      'anyone who can reach the port may send a handshake; the servers it names are accepted only with permission',
  },
  filtersBy: 'nothing',
}

/** Responds to the agents that join through this client agent, and learns of servers from them. */
export class IncomingHandshakes {
  readonly #deps: IncomingHandshakesDeps
  readonly #ignoredServersLog: DeduplicatingLog

  constructor(deps: IncomingHandshakesDeps) {
    this.#deps = deps
    this.#ignoredServersLog = new DeduplicatingLog(deps.log, deps.clock)
  }

  register(server: RpcServer): void {
    methods.hello.handle(server, handshakeAccess, (hello, { authorize }) => this.#handleHandshake(hello, authorize))
  }

  #handleHandshake({ from, known, isRequested }: Hello, authorize: RpcCaller['authorize']): HelloResponse {
    const { pool, self } = this.#deps
    const local = self()
    if (from !== undefined && from.datacenter !== local.datacenter) throw otherDatacenter(from)
    const announced = [...known, ...(from === undefined ? [] : asServer(from))].filter(
      ({ datacenter }) => datacenter === local.datacenter,
    )
    const before = new Set(pool.servers().map(server => `${server.id} ${lanAddress(server)}`))
    const newServers = announced.filter(server => !before.has(`${server.id} ${lanAddress(server)}`))
    // The operator has run a join on a server, which may be of another cluster.
    const requesters = isRequested === true && from !== undefined && pool.isDown ? asServer(from) : []
    if (newServers.length + requesters.length > 0) this.#addServersIfTrusted(newServers, requesters, authorize)
    // Client agents send handshakes while they search for servers, which is no reason to retry early.
    if (from?.server === true) this.#deps.retryNow()
    // `expect` and `hasCatalog` matter only to servers that bootstrap a cluster.
    return { self: local, datacenter: local.datacenter, expect: 0, hasCatalog: false, servers: pool.servers() }
  }

  /**
   * Adds servers named by another agent, if that agent is trusted. Requests and tokens are sent to these servers, so
   * this requires the same permission as a join. An agent with no known or configured servers cannot resolve a token
   * and accepts them unchecked.
   */
  #addServersIfTrusted(
    servers: readonly ServerInfo[],
    requesters: readonly ServerInfo[],
    authorize: RpcCaller['authorize'],
  ): void {
    const { pool, self, startJoin, retryJoin: configured, autoJoin } = this.#deps
    const addServers = (): void => {
      pool.add(servers)
      this.#deps.retryNow()
      if (requesters.length > 0) this.#deps.join(requesters.map(lanAddress)).catch(ignore)
    }
    const ignore = (error: unknown): void => {
      const why = errorMessage(error)
      const addresses = [...new Set([...requesters, ...servers].map(lanAddress))].slice(0, 3).join(', ')
      this.#ignoredServersLog.log('warn', 'ignoring servers named by another agent', why, {
        servers: addresses,
        error: why,
        hint: 'if they belong to this cluster, run on this agent: muster join ADDRESS',
      })
    }
    const addIfAllowed = (caller: Caller): void => {
      checkPermission(caller, 'agent', 'write', self().name)
      addServers()
    }
    if (pool.servers().length + startJoin.length + configured.length === 0 && autoJoin === undefined) {
      addServers()
      return
    }
    try {
      const caller = authorize()
      if (caller instanceof Promise) caller.then(addIfAllowed).catch(ignore)
      else addIfAllowed(caller)
    } catch (error) {
      ignore(error)
    }
  }
}
