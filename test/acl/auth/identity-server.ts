import https from 'node:https'
import type { AddressInfo } from 'node:net'
import type { Test } from 'tap'
import { testCertificate } from '../../support/certificate.js'

/** What a server was asked. */
export interface Asked {
  readonly method: string
  readonly path: string
  readonly authorization: string | undefined
  readonly body: string
}

/** What it answers: a status and a text, or nothing at all. */
export type Replies = (asked: Asked) => { readonly status?: number; readonly text: string } | 'nothing'

/** A real HTTPS server with a certificate of its own that answers as it is told. */
export interface IdentityServer {
  readonly url: string
  readonly caCert: string
  readonly asked: Asked[]
  reply: Replies
}

/** Starts one on a free port of the loopback interface; the test's end closes it. */
export async function startIdentityServer(t: Test): Promise<IdentityServer> {
  const { cert, key } = await testCertificate('localhost')
  const asked: Asked[] = []
  const started: { reply: Replies } = { reply: () => ({ status: 404, text: 'nothing here' }) }
  const server = https.createServer({ cert, key }, (request, response) => {
    let body = ''
    request.setEncoding('utf8')
    request.on('data', (chunk: string) => (body += chunk))
    request.on('end', () => {
      const one = { method: request.method ?? '', path: request.url ?? '', body }
      const seen = { ...one, authorization: request.headers.authorization }
      asked.push(seen)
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
  return Object.assign(started, { url: `https://localhost:${port}`, caCert: cert, asked })
}
