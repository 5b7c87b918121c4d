import { findHeader } from '../../src/cluster/rpc/outgoing-request.js'
import { Peers } from '../../src/cluster/rpc/peers.js'
import { headers as names, protocolRange } from '../../src/cluster/rpc/protocol.js'
import { systemClock } from '../../src/lib/async/clock.js'

interface AgentRequest {
  /** An object other than {@link withheldBody} is sent as JSON. */
  readonly body?: string | object | undefined
  readonly headers?: Readonly<Record<string, string>>
}

/** A body that never arrives, so a response shows that the agent did not wait for it. */
export const withheldBody: AsyncIterable<Buffer> = {
  [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => undefined) }),
}

/**
 * Sends one request to a cluster port without TLS, on a new connection. Of a streaming RPC, which never ends, it
 * returns the first chunk.
 */
export function sendAsAgent(
  address: string,
  method: string,
  path: string,
  { body, headers }: AgentRequest = {},
): Promise<{ readonly status: number; readonly body: string }> {
  const peers = new Peers({ clock: systemClock })
  const request = {
    kind: 'long',
    method,
    path,
    headers: Object.entries({ [names.protocol]: protocolRange, ...headers }).flat(),
    body: body === withheldBody ? withheldBody : typeof body === 'object' ? JSON.stringify(body) : (body ?? null),
    isRepeatable: false,
  } as const
  return new Promise<{ status: number; body: string }>((resolve, reject) => {
    const response = { status: 0, body: '' }
    let isStream = false
    const end = () => {
      resolve(response)
    }
    peers.send(address, request, {
      head: (status, rawHeaders) => {
        response.status = status
        isStream = findHeader(rawHeaders, 'content-type') === 'application/x-ndjson'
      },
      data: chunk => {
        response.body += chunk.toString()
        if (isStream) end()
      },
      end,
      failed: reject,
    })
  }).finally(() => {
    peers.close()
  })
}
