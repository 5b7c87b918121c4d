import type { AgentInfo, Catalog } from '../../catalog/index.js'
import { lanAddress, serversOnly } from '../../cluster/index.js'
import type { RpcMethod } from '../../cluster/rpc/index.js'
import { MusterError } from '../../lib/errors.js'
import type { RoleDeps } from './role.js'
import { fieldsOf } from '../../lib/data/plain-data.js'

const defaultTimeoutMs = 3000

/**
 * Calls between the servers of a datacenter. ACLs do not filter the responses, so the caller must be a server: no token
 * is sufficient.
 */
export class ServerCalls {
  readonly #deps: Pick<RoleDeps, 'settings' | 'nodeId' | 'rpc'>
  readonly #catalog: Catalog

  constructor(deps: Pick<RoleDeps, 'settings' | 'nodeId' | 'rpc'>, catalog: Catalog) {
    this.#deps = deps
    this.#catalog = catalog
  }

  /** @param servesUnloaded whether to respond before the catalog is loaded; the persisted cluster key then applies */
  handle<Request, Response>(
    method: RpcMethod<Request, Response>,
    handler: (request: Request) => Response | Promise<Response>,
    servesUnloaded = (): boolean => false,
  ): void {
    const { settings, nodeId, rpc } = this.#deps
    rpc.server.handle(method.name, serversOnly, async (body, { isServer }) => {
      // Until the cluster key exists, every caller counts as a server.
      const { loaded } = this.#catalog
      const hasKey = loaded ? Boolean(this.#catalog.clusterKey.get()) : rpc.key.isKnown
      const canVerify = (loaded || servesUnloaded()) && (!settings.acl.enabled || hasKey)
      if (canVerify && isServer() && fieldsOf(body).to === nodeId)
        return method.encodeResponse(await handler(method.readRequest(body)))
      throw new MusterError('CLUSTER_SERVERS_ONLY', `only servers of this cluster may call ${method.name}`, {
        status: 403,
      })
    })
  }

  /** Rejects if another server has taken its address. */
  call<Request extends object, Response>(
    server: AgentInfo,
    method: RpcMethod<Request, Response>,
    request: Request,
    timeout = defaultTimeoutMs,
  ): Promise<Response> {
    const addressed = Object.assign({ to: server.id }, request)
    return method.call(this.#deps.rpc.client, lanAddress(server), addressed, { timeout })
  }
}
