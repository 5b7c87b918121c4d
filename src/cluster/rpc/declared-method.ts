import { encode, type Decoder } from '../../lib/json/decoders.js'
import { readMessage } from './message-fields.js'
import type { RpcCaller, RpcCallOptions, RpcClient, RpcRequirements, RpcServer } from './types.js'

/** Sends an RPC to whichever server of the datacenter is selected. */
export interface ServerCaller {
  call(method: string, body: unknown, options?: RpcCallOptions): Promise<unknown>
}

/**
 * An RPC: its name, and the decoders of its request and its response. Both ends use this one declaration. A message
 * that its decoder rejects is a CLUSTER_MESSAGE error.
 */
export class RpcMethod<Request, Response> {
  readonly name: string
  readonly #request: Decoder<Request>
  readonly #response: Decoder<Response>

  constructor(name: string, request: Decoder<Request>, response: Decoder<Response>) {
    this.name = name
    this.#request = request
    this.#response = response
  }

  /** See {@link RpcClient.call}. */
  async call(
    client: Pick<RpcClient, 'call'>,
    address: string,
    request: Request,
    options?: RpcCallOptions,
  ): Promise<Response> {
    return this.readResponse(await client.call(address, this.name, this.encodeRequest(request), options))
  }

  async callServer(servers: ServerCaller, request: Request, options?: RpcCallOptions): Promise<Response> {
    return this.readResponse(await servers.call(this.name, this.encodeRequest(request), options))
  }

  /** See {@link RpcServer.handle}. */
  handle(
    server: Pick<RpcServer, 'handle'>,
    requirements: RpcRequirements,
    handler: (request: Request, caller: RpcCaller) => Response | Promise<Response>,
  ): void {
    server.handle(this.name, requirements, async (body, caller) =>
      this.encodeResponse(await handler(this.readRequest(body), caller)),
    )
  }

  encodeRequest(request: Request): unknown {
    return encode(this.#request, request)
  }

  readRequest(body: unknown): Request {
    return readMessage(`a request for ${this.name}`, this.#request, body)
  }

  encodeResponse(response: Response): unknown {
    return encode(this.#response, response)
  }

  readResponse(body: unknown): Response {
    return readMessage(`the response to ${this.name}`, this.#response, body)
  }
}
