import { checkPermission, checkAccessRequirements, unrestrictedCaller } from '../policy/index.js'
import type { Caller } from '../model/acl/access.js'
import { MusterError } from '../lib/errors.js'
import type { RpcAuthorizer, IncomingCall } from './rpc/index.js'
import type { ClusterKey } from './cluster-key.js'

export interface RpcTokenResolver {
  /**
   * Resolves a token to its caller. `secret` is '' for a caller without a token.
   * @throws MusterError ACL_NOT_FOUND (403) for an unknown token; STORE_NO_LEADER while it cannot be resolved
   */
  of(secret: string): Caller | Promise<Caller>
  /** Fetches a cached token again. Absent on a server, which has no such cache. */
  refresh?(secret: string): Promise<void>
}

export interface RpcAccessDeps {
  readonly aclsEnabled: boolean
  readonly key: Pick<ClusterKey, 'isKnown' | 'verify'>
  /** Called with the error and the method name when an RPC is denied. */
  readonly onDenied?: (error: unknown, call: string) => void
}

/**
 * Authorizes RPCs on the cluster ports. An RPC with a valid proof, an HMAC that only this cluster's servers can make
 * (see {@link ClusterKey}), is allowed. Others depend on their ACL token.
 */
export class RpcAccess implements RpcAuthorizer {
  readonly #deps: RpcAccessDeps
  #resolver: RpcTokenResolver = { of: () => Promise.reject(notReady()) }

  constructor(deps: RpcAccessDeps) {
    this.#deps = deps
  }

  /** Sets the token resolver. The ports open before tokens can be resolved, so it is supplied later. */
  setResolver(permissions: RpcTokenResolver): void {
    this.#resolver = permissions
  }

  /** Returns the caller if it meets the requirements of the method, and throws or rejects otherwise. */
  admit(call: IncomingCall, { requires, filtersBy }: Parameters<RpcAuthorizer['admit']>[1]): Caller | Promise<Caller> {
    const { aclsEnabled, key } = this.#deps
    if (!aclsEnabled || (requires === 'nothing' && filtersBy === 'nothing')) return unrestrictedCaller
    // A caller with a valid proof is a server, and may make any RPC. While the cluster key is not known yet, no proof
    // can be verified. The RPCs that require a server are then allowed, and the others depend on the token.
    if (requires === 'server' ? this.isServer(call) : key.verify(call.proof, call.method, call.body))
      return unrestrictedCaller
    const found = this.#resolver.of(call.token)
    const checkCaller = (caller: Caller): Caller => {
      try {
        if (requires === 'server') checkPermission(caller, 'operator', 'write')
        else checkAccessRequirements(caller, requires, call.body)
        return caller
      } catch (error) {
        this.#deps.onDenied?.(error, call.method)
        throw error
      }
    }
    return found instanceof Promise ? found.then(checkCaller) : checkCaller(found)
  }

  /** Also true if ACLs are disabled or the cluster key is not known yet, since nothing is verified then. */
  isServer({ proof, method, body }: IncomingCall): boolean {
    const { aclsEnabled, key } = this.#deps
    return !aclsEnabled || !key.isKnown || key.verify(proof, method, body)
  }
}

const notReady = (): MusterError => new MusterError('NOT_READY', 'the agent is starting', { status: 503 })
