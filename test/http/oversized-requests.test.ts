import net from 'node:net'
import { setTimeout } from 'node:timers/promises'
import tls from 'node:tls'
import t from 'tap'
import { serve } from './support/serve.js'
import { client, server } from './support/server-and-client.js'
import { serveSecurely } from './support/serve-securely.js'

const mebibyte = 1024 * 1024

/** Like most simple clients: writes the whole request, and only then reads. Rejects on a reset. */
function writeThenRead(socket: net.Socket, request: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let response = ''
    socket.on('error', reject).on('end', () => {
      resolve(response)
    })
    socket.pause().write(request, () => {
      socket.on('data', (chunk: Buffer) => (response += chunk.toString())).resume()
    })
  })
}

const head = (line: string, ...headers: readonly string[]): string =>
  [`${line} HTTP/1.1`, 'Host: localhost', 'Connection: close', ...headers, '', ''].join('\r\n')

const large = 'x'.repeat(12 * mebibyte)
const headersTooLarge = /^HTTP\/1.1 431 [^]*headers too large, max size: \d+ bytes \(http_config.max_header_bytes\)\.$/
const bodyTooLarge = /^HTTP\/1.1 413 [^]*Request body\(\d+ bytes\) too large, max size: 524288 bytes\.$/

const cases: readonly (readonly [string, string, RegExp])[] = [
  ['a header', head('GET /v1/kv/a', `X-Large: ${large}`), headersTooLarge],
  ['a URL', head(`GET /v1/kv/a?${large}`), headersTooLarge],
  ['a body', head('PUT /v1/kv/a', `Content-Length: ${large.length}`) + large, bodyTooLarge],
  [
    'a chunked body',
    `${head('PUT /v1/txn', 'Transfer-Encoding: chunked')}${large.length.toString(16)}\r\n${large}\r\n0\r\n\r\n`,
    bodyTooLarge,
  ],
  [
    'a letter beyond ASCII in a path',
    head('GET /v1/kv/café?token=secret'),
    /^HTTP\/1.1 400 [^]*\nThe URL contains "é", which is not ASCII. Percent-encode it as %C3%A9,[a-z .]*$/,
  ],
  [
    'such letters in a query',
    head('GET /v1/catalog/service/a?tag=東京'),
    /^HTTP\/1.1 400 [^]*"東京".* %E6%9D%B1%E4%BA%AC,/,
  ],
  ['a body for no route', head('PUT /v1/nothing', `Content-Length: ${large.length}`) + large, /^HTTP\/1.1 404 /],
  ['a header within the limit', head('GET /v1/catalog/nodes', `X-Large: ${large.slice(0, 60_000)}`), /^HTTP\/1.1 200 /],
]

async function check(t: Parameters<typeof serve>[0], connect: () => net.Socket): Promise<void> {
  for (const [name, request, response] of cases) t.match(await writeThenRead(connect(), request), response, name)
}

void t.test('over HTTP, an oversized header, URL or body gets an error response, not a connection reset', async t => {
  const { port } = await serve(t)
  await check(t, () => net.connect(port, '127.0.0.1'))
})

void t.test('over HTTPS, an oversized header, URL or body gets an error response, not a connection reset', async t => {
  const { secure, testCa } = await serveSecurely(t)
  await check(t, () => tls.connect({ port: secure, host: '127.0.0.1', ca: testCa.ca }))
})

void t.test('on a client agent, an oversized header, URL or body gets an error response, not a reset', async t => {
  const { port } = await client(t, [(await server(t)).address])
  await check(t, () => net.connect(port, '127.0.0.1'))
})

void t.test('a client that needs more than a second to send its oversized header still gets the response', async t => {
  const { port } = await serve(t)
  const socket = net.connect(port, '127.0.0.1').pause()
  const request = head('GET /v1/kv/a', `X-Large: ${large}`)
  socket.write(request.slice(0, 2 * mebibyte))
  await setTimeout(1500)
  t.match(await writeThenRead(socket, request.slice(2 * mebibyte)), headersTooLarge)
})

void t.test('headers that a client agent accepts but are too large to forward get a 431 with a reason', async t => {
  const { address, settings } = await server(t)
  const { port } = await client(t, [address], { http: { ...settings.http, maxHeaderBytes: 4 * mebibyte } })
  const request = head('GET /v1/kv/a', `X-Large: ${large.slice(0, 3 * mebibyte)}`)
  t.match(
    await writeThenRead(net.connect(port, '127.0.0.1'), request),
    /^HTTP\/1.1 431 [^]*\(requests between agents\)\.$/,
  )
})
