import https from 'node:https'
import type { AddressInfo } from 'node:net'
import type { Test } from 'tap'
import { testCertificate } from '../../support/certificate.js'

export interface ReceivedRequest {
  readonly method: string
  readonly path: string
  readonly authorization: string | undefined
  readonly body: string
}

/** Returns the status and body of the response, or 'nothing' to never respond. */
export type Replies = (request: ReceivedRequest) => { readonly status?: number; readonly text: string } | 'nothing'

/** A real HTTPS server with its own certificate and scripted responses. */
export interface IdentityServer {
  readonly url: string
  readonly caCert: string
  readonly requests: ReceivedRequest[]
  reply: Replies
}

/** Starts the server on a free loopback port and closes it when the test ends. */
export async function startIdentityServer(t: Test): Promise<IdentityServer> {
  const { cert, key } = await testCertificate('localhost')
  const requests: ReceivedRequest[] = []
  const started: { reply: Replies } = { reply: () => ({ status: 404, text: 'nothing here' }) }
  const server = https.createServer({ cert, key }, (request, response) => {
    let body = ''
    request.setEncoding('utf8')
    request.on('data', (chunk: string) => (body += chunk))
    request.on('end', () => {
      const one = { method: request.method ?? '', path: request.url ?? '', body }
      const seen = { ...one, authorization: request.headers.authorization }
      requests.push(seen)
      const reply = started.reply(seen)
      if (reply !== 'nothing') response.writeHead(reply.status ?? 200).end(reply.text)
    })
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.teardown(async () => {
    server.closeAllConnections()
    await new Promise(resolve => server.close(resolve))
  })
  const { port } = server.address() as AddressInfo
  return Object.assign(started, { url: `https://localhost:${port}`, caCert: cert, requests })
}
