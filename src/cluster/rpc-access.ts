import { checkPermission, checkAccessRequirements, unrestrictedCaller } from '../acl/policy/index.js'
import type { Caller } from '../acl/model/access.js'
import { MusterError } from '../lib/errors.js'
import type { RpcAuthorizer, IncomingCall } from './rpc/index.js'
import type { ClusterKey } from './cluster-key.js'

export interface RpcTokenResolver {
  /**
   * `secret` is '' for a caller without a token.
   * @throws MusterError ACL_NOT_FOUND (403) for an unknown token; STORE_NO_LEADER while it cannot be resolved
   */
  of(secret: string): Caller | Promise<Caller>
}

export interface RpcAccessDeps {
  readonly isOn: boolean
  readonly key: Pick<ClusterKey, 'isKnown' | 'proves'>
  /** Called with the error and the method name when an RPC is denied. */
  readonly onDenied?: (error: unknown, call: string) => void
}

/**
 * Authorizes RPCs on the cluster ports. RPCs from the cluster's own servers are allowed; others depend on their token.
 */
export class RpcAccess implements RpcAuthorizer {
  readonly #deps: RpcAccessDeps
  #resolver: RpcTokenResolver = { of: () => Promise.reject(notReady()) }

  constructor(deps: RpcAccessDeps) {
    this.#deps = deps
  }

  /** Sets the token resolver. The ports open before tokens can be resolved, so it is supplied later. */
  decideBy(permissions: RpcTokenResolver): void {
    this.#resolver = permissions
  }

  admit(call: IncomingCall, { needs, shows }: Parameters<RpcAuthorizer['admit']>[1]): Caller | Promise<Caller> {
    const { isOn, key } = this.#deps
    if (!isOn || (needs === 'nothing' && shows === 'nothing secret')) return unrestrictedCaller
    if (needs === 'server' ? this.isServer(call) : key.proves(call.proof, call.method, call.body))
      return unrestrictedCaller
    const found = this.#resolver.of(call.token)
    const checked = (caller: Caller): Caller => {
      try {
        if (needs === 'server') checkPermission(caller, 'operator', 'write')
        else checkAccessRequirements(caller, needs, call.body)
        return caller
      } catch (error) {
        this.#deps.onDenied?.(error, call.method)
        throw error
      }
    }
    return found instanceof Promise ? found.then(checked) : checked(found)
  }

  isServer({ proof, method, body }: IncomingCall): boolean {
    const { isOn, key } = this.#deps
    return !isOn || !key.isKnown || key.proves(proof, method, body)
  }
}

const notReady = (): MusterError => new MusterError('NOT_READY', 'the agent is starting', { status: 503 })
