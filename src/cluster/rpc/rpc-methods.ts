import { LightSignal } from '../../lib/async/light-signal.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'
import { peerAddress } from '../../lib/net/listen.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { tokenFromHeader, tokenHeader } from '../../model/acl/token-header.js'
import type { ClusterPort } from './cluster-port.js'
import type { FailoverRedirector } from './failover-redirector.js'
import { peerMayCall, serversOnlyError } from './peer-access.js'
import { headers, methodPath } from './protocol.js'
import { readJson } from './read-json.js'
import { respond, respondError } from './respond.js'
import type { RpcAuthorizer, RpcCaller, RpcHandler, RpcRequirements, RpcStreamHandler } from './types.js'
import { writeLines } from './write-lines.js'

const defaultBodyLimit = 1024 * 1024

interface RegisteredMethod {
  readonly requirements: RpcRequirements
  readonly handler: RpcHandler | undefined
  readonly stream: RpcStreamHandler | undefined
}

interface RpcMethodsDeps {
  readonly authorizer: RpcAuthorizer
  readonly log: Logger
}

/** The RPC methods of this agent. Authorizes each call, and runs its handler. */
export class RpcMethods {
  redirector: FailoverRedirector | undefined
  lookupsReady: Promise<void> | undefined
  /** Calls since startup. */
  calls = 0
  readonly #deps: RpcMethodsDeps
  readonly #methods = new Map<string, RegisteredMethod>()

  constructor(deps: RpcMethodsDeps) {
    this.#deps = deps
  }

  register(name: string, method: RegisteredMethod): void {
    if (this.#methods.has(name)) throw new MusterError('CLUSTER_INTERNAL', `the method ${name} is registered twice`)
    this.#methods.set(name, method)
  }

  async serve(port: ClusterPort, path: string, request: ServedRequest, response: ServedResponse): Promise<void> {
    const name = path.startsWith(methodPath) ? path.slice(methodPath.length) : ''
    try {
      const method = this.#methods.get(name)
      if (method === undefined || (port.name === 'wan' && method.requirements.wan !== true)) {
        throw new MusterError('CLUSTER_UNKNOWN_METHOD', `there is no method "${name.slice(0, 100)}"`, {
          status: 404,
          hint: 'that agent may still be starting; try again',
        })
      }
      if (method.requirements.from !== 'anyone') port.requireCertificate(request.socket)
      this.calls++
      // Read now, because the peer is forgotten when its connection closes.
      const peer = port.peerOf(request.socket)
      const aborted = new LightSignal()
      response.once('close', () => {
        if (!response.writableFinished) aborted.abort()
      })
      const body = await readJson(request, method.requirements.bodyLimit ?? defaultBodyLimit)
      if (method.requirements.isLookup === true) await this.lookupsReady
      if (method.requirements.rejectDuringFailover === true)
        await this.redirector?.admitRpc(response, method.stream !== undefined)
      const call = {
        method: name,
        body,
        token: tokenFromHeader(headerOf(request, tokenHeader)),
        proof: headerOf(request, headers.proof),
      }
      const { authorizer } = this.#deps
      if (!peerMayCall(peer, method.requirements)) throw serversOnlyError(name)
      const isClient = peer !== undefined && peer.kind !== 'server'
      const caller: RpcCaller = {
        address: peerAddress(request.socket) ?? '',
        aborted,
        authorize: () => authorizer.admit(call, method.requirements),
        isServer: () => !isClient && authorizer.isServer(call),
        isClient,
      }
      const { requires } = method.requirements
      if (typeof requires === 'string' || !('checkedByHandler' in requires)) await caller.authorize()
      if (method.stream !== undefined) {
        await writeLines(response, method.stream, body, caller)
        return
      }
      const result = await method.handler?.(body, caller)
      if (result === undefined) respond(response, 204)
      else respond(response, 200, JSON.stringify(result))
    } catch (error) {
      if (!(error instanceof MusterError))
        this.#deps.log.error('an RPC failed unexpectedly', {
          method: name,
          error: errorMessage(error),
          stack: error instanceof Error ? error.stack : undefined,
        })
      respondError(response, error)
    }
  }
}

const headerOf = (request: ServedRequest, name: string): string => request.headers[name]?.toString() ?? ''
