import type { AgentInfo, Catalog } from '../../catalog/index.js'
import { lanAddress, serversOnly } from '../../cluster/index.js'
import { MessageReader } from '../../cluster/rpc/index.js'
import { MusterError } from '../../lib/errors.js'
import type { RoleDeps } from './role.js'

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
  handle(
    method: string,
    handler: (request: MessageReader) => Promise<object> | object,
    servesUnloaded = (): boolean => false,
  ): void {
    const { settings, nodeId, rpc } = this.#deps
    rpc.server.handle(method, serversOnly, async (body, { isServer }) => {
      const request = new MessageReader(body, `a call of ${method}`)
      // Until the cluster key exists, every caller counts as a server.
      const { loaded } = this.#catalog
      const hasKey = loaded ? Boolean(this.#catalog.clusterKey.get()) : rpc.key.isKnown
      const canVerify = (loaded || servesUnloaded()) && (!settings.acl.enabled || hasKey)
      if (canVerify && isServer() && request.text('to') === nodeId) return handler(request)
      throw new MusterError('CLUSTER_SERVERS_ONLY', `only servers of this cluster may call ${method}`, { status: 403 })
    })
  }

  /** Rejects if another server has taken its address. */
  async call(server: AgentInfo, method: string, body: object = {}, timeout = defaultTimeoutMs): Promise<MessageReader> {
    const response = await this.#deps.rpc.client.call(
      lanAddress(server),
      method,
      { to: server.id, ...body },
      { timeout },
    )
    return new MessageReader(response, `the response to ${method}`)
  }
}
