import http from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Test } from 'tap'
import { localCredentialRoute } from '../../src/model/acl/local-credential.js'

/** A `body` that is not a string is sent as JSON. */
export interface StubResponse {
  readonly status?: number
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>>
  /** Closes the connection instead of responding. */
  readonly hangsUp?: boolean
}

/** Records each request, as `PUT /v1/agent/join/a?wan=1 BODY`, and its headers. */
export interface ApiStub {
  readonly port: number
  readonly requests: string[]
  readonly headers: http.IncomingHttpHeaders[]
}

/**
 * Starts an HTTP stub for responses that a single agent cannot produce. `responses` is keyed by `METHOD path`, without
 * the query; other requests get 404.
 */
export async function startApiStub(
  t: Test,
  responses: Readonly<Record<string, StubResponse | (() => StubResponse)>>,
): Promise<ApiStub> {
  const requests: string[] = []
  const received: http.IncomingHttpHeaders[] = []
  const server = http.createServer((request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => {
      chunks.push(chunk)
    })
    request.on('end', () => {
      const url = request.url ?? ''
      // It precedes most requests that have no token.
      if (!url.startsWith(localCredentialRoute)) {
        received.push(request.headers)
        requests.push(`${request.method} ${url} ${Buffer.concat(chunks).toString()}`.trim())
      }
      const found = responses[`${request.method} ${url.split('?')[0]}`]
      const {
        status = 200,
        body = '',
        headers = {},
        hangsUp = false,
      } = found === undefined ? { status: 404 } : typeof found === 'function' ? found() : found
      if (hangsUp) response.destroy()
      // The CLI recognizes an agent by any X-Consul header.
      response.writeHead(status, { 'X-Consul-Effective-Consistency': 'leader', ...headers })
      response.end(typeof body === 'string' ? body : JSON.stringify(body))
    })
  })
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(
    () =>
      new Promise<void>(resolve => {
        server.closeAllConnections()
        server.close(() => {
          resolve()
        })
      }),
  )
  return { port: (server.address() as AddressInfo).port, requests, headers: received }
}
