// The requests of client.fetch, against real servers and a stub that lists them.
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib'
import t, { type Test } from 'tap'
import { watchedServices } from '../../client/src/fetch/watched-services.js'
import { Client, type FetchOptions } from '../../client/src/index.js'
import { deferred } from '../../src/lib/async/deferred.js'
import { startApiStub } from '../support/api-stub.js'
import { listening } from '../support/listening.js'
import { until } from '../support/until.js'
import { healthEntries } from './health-entries.js'

/** No server listens on it. */
const closedPort = 1

/** A client for which `web` has these ports, in order of priority. */
async function clientOf(t: Test, ...ports: readonly number[]): Promise<Client> {
  const agent = await startApiStub(t, { 'GET /v1/health/service/web': { body: healthEntries(ports) } })
  t.teardown(() => {
    watchedServices.removeAll(`http://127.0.0.1:${agent.port}`)
  })
  return new Client({ address: `127.0.0.1:${agent.port}`, token: 'secret-token' })
}

const serve = (t: Test, handler: http.RequestListener): Promise<number> => listening(t, http.createServer(handler))

/** Responds with the method, the URL and the body of the request. */
async function echo(t: Test) {
  const received: http.IncomingHttpHeaders[] = []
  const port = await serve(t, (request, response) => {
    received.push(request.headers)
    text(request).then(
      body => response.end(`${request.method} ${request.url} ${body}`),
      () => undefined,
    )
  })
  return { port, received }
}

/** Closes the connection once a request has arrived. */
async function crashing(t: Test) {
  const received: string[] = []
  const port = await serve(t, (request, response) => {
    received.push(request.method ?? '')
    response.destroy()
  })
  return { port, received }
}

const stream = (...chunks: string[]) => Readable.from(chunks.map(chunk => Buffer.from(chunk)))

t.test('a request has the method, headers and body of the caller, and never the token', async t => {
  const { port, received } = await echo(t)
  const client = await clientOf(t, port)
  const cases: readonly (readonly [FetchOptions, string, http.IncomingHttpHeaders])[] = [
    [{}, 'GET /a%20b?c=d ', { 'host': 'web', 'accept-encoding': 'gzip, br' }],
    [{ headers: [['Host', 'shop.example']], redirect: 'manual' } as FetchOptions, 'GET', { host: 'shop.example' }],
    [{ method: 'patch', body: 'é' }, 'PATCH /a%20b?c=d é', { 'content-length': '2' }],
    [{ method: 'PUT', body: 'abc', headers: { 'content-length': '1' } }, 'abc', { 'content-length': '3' }],
    [{ method: 'POST', body: new URLSearchParams({ a: '1' }) }, 'a=1', { 'content-type': 'x-www-form-urlencoded' }],
    [{ method: 'DELETE', body: stream('a', 'b') }, 'DELETE /a%20b?c=d ab', { 'transfer-encoding': 'chunked' }],
    [
      { method: 'PUT', body: new Blob(['blob'], { type: 'a/b' }) },
      'blob',
      { 'content-length': '4', 'content-type': 'a/b' },
    ],
    [{ method: 'POST', body: new Blob(['web stream']).stream() }, 'web stream', {}],
  ]
  for (const [options, body, headers] of cases) {
    t.match(await (await client.fetch('http://web/a b?c=d#e', options)).text(), body)
    t.match(received.at(-1), headers)
  }
  t.notMatch(JSON.stringify(received), 'secret-token')
})

t.test('any status is returned with its headers, and a redirect is not followed', async t => {
  const port = await serve(t, (request, response) => {
    response.writeHead(Number(request.url?.slice(1)), { 'location': '/200', 'set-cookie': ['a=1', 'b=2'] }).end('body')
  })
  const client = await clientOf(t, port, closedPort)
  for (const [status, body] of [
    [302, 'body'],
    [503, 'body'],
    [204, ''],
    [304, ''],
  ] as const) {
    const response = await client.fetch(`http://web/${status}`)
    t.strictSame(
      [response.status, await response.text(), response.headers.getSetCookie(), response.url],
      [status, body, ['a=1', 'b=2'], `http://web/${status}`],
    )
  }
  t.equal((await client.fetch('http://web/200', { method: 'HEAD' })).body, null)
  await t.rejects(client.fetch('http://web/999'), { name: 'ServiceError', message: /invalid response/ })
})

t.test('a response is decompressed', async t => {
  const bodies: Record<string, Buffer> = {
    'gzip': gzipSync('text'),
    'deflate': deflateSync('text'),
    'br': brotliCompressSync('text'),
    'gzip, BR': brotliCompressSync(gzipSync('text')),
    'identity': Buffer.from('text'),
    'x-gzip': gzipSync('text').subarray(0, -4),
  }
  const port = await serve(t, ({ headers }, response) => {
    const encoding = String(headers['x-encoding'])
    response
      .writeHead(200, { 'content-encoding': encoding })
      .end(headers['x-empty'] ? '' : (bodies[encoding] ?? 'other'))
  })
  const client = await clientOf(t, port)
  const read = async (encoding: string, more = {}) =>
    (await client.fetch('http://web/', { headers: { 'x-encoding': encoding, ...more } })).text()
  for (const encoding of Object.keys(bodies).slice(0, -1)) t.equal(await read(encoding), 'text', encoding)
  t.equal(await read('gzip', { 'x-empty': 'yes' }), '')
  for (const encoding of ['x-gzip', 'gzip,gzip']) await t.rejects(read(encoding), /incomplete or damaged/)
  await t.rejects(read('br,br,br,br,br,br'), /more than 5 encodings/)
})

t.test('a response is streamed, and its connection closes when the reader stops', async t => {
  const responses: http.ServerResponse[] = []
  const port = await serve(t, (_request, response) => {
    responses.push(response)
    response.write('first')
  })
  const client = await clientOf(t, port)
  async function open(options?: FetchOptions) {
    const reader = (await client.fetch('http://web/', options)).body!.getReader()
    t.equal(Buffer.from((await reader.read()).value as Uint8Array).toString(), 'first')
    return { reader, closed: once(responses.at(-1)!, 'close') }
  }
  const cancelled = await open()
  await cancelled.reader.cancel()
  await cancelled.closed

  const controller = new AbortController()
  const aborted = await open({ signal: controller.signal })
  controller.abort(new Error('no longer needed'))
  await t.rejects(aborted.reader.read(), { message: 'no longer needed' })
  await aborted.closed

  const broken = await open()
  responses.at(-1)?.destroy()
  await t.rejects(broken.reader.read(), { name: 'ServiceError', message: /incomplete/ })
})

t.test('a small response that the caller ignores does not hold its connection', async t => {
  const server = http.createServer((_request, response) => response.end('ignored'))
  const client = await clientOf(t, await listening(t, server))
  let connections = 0
  server.on('connection', () => connections++)
  for (let i = 0; i < 20; i++) await client.fetch('http://web/')
  t.ok(connections <= 2, `${connections} connections`)
})

t.test('any request tries another instance if it cannot connect', async t => {
  for (const body of ['ab', stream('a', 'b')]) {
    const client = await clientOf(t, closedPort, (await echo(t)).port)
    t.equal(await (await client.fetch('http://web/', { method: 'POST', body })).text(), 'POST / ab')
  }
})

t.test('a request that an instance may have received is repeated only if that is safe', async t => {
  const cases: readonly (readonly [FetchOptions, boolean])[] = [
    [{ method: 'GET' }, true],
    [{ method: 'PUT', body: 'a' }, true],
    [{ method: 'PUT', body: new Blob(['a']) }, true],
    [{ method: 'DELETE' }, true],
    [{ method: 'PUT', body: stream('a') }, false],
    [{ method: 'POST' }, false],
    [{ method: 'PATCH', body: 'a' }, false],
  ]
  for (const [options, isRepeated] of cases) {
    const first = await crashing(t)
    const second = await echo(t)
    const client = await clientOf(t, first.port, second.port)
    const result = await client.fetch('http://web/?secret', options).then(response => response.text(), String)
    t.match(result, isRepeated ? `${options.method} /` : /^ServiceError: .* is not repeated .*: web-0 at [^?]*$/)
    t.equal(second.received.length, Number(isRepeated))
    await client.fetch('http://web/')
    t.strictSame(first.received, [options.method], 'the next request avoids the instance')
  }
})

t.test('each instance is tried once, even one that has just failed', async t => {
  const { port, received } = await crashing(t)
  const client = await clientOf(t, closedPort, port)
  for (const count of [1, 2]) {
    await t.rejects(client.fetch('http://web/'), /GET request to web failed on every instance \(2 tried\): web-1 at /)
    t.equal(received.length, count)
  }
})

t.test('an idle connection that the only instance closes costs no request', async t => {
  const server = net.createServer(socket => {
    socket.once('data', () => {
      socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok')
      socket.once('data', () => socket.destroy())
    })
  })
  const client = await clientOf(t, await listening(t, server))
  for (let i = 0; i < 4; i++) t.equal(await (await client.fetch('http://web/')).text(), 'ok')
})

t.test(
  'an instance is avoided after a timeout, but not after the caller has cancelled or its body has failed',
  async t => {
    let arrived = deferred<void>()
    const hanging = await serve(t, () => {
      arrived.resolve()
    })
    const other = await echo(t)
    const client = await clientOf(t, hanging, other.port)
    const body = new Readable({ read: () => undefined })
    const upload = client.fetch('http://web/', { method: 'PUT', body })
    await arrived.promise
    body.destroy(new Error('the file is unreadable'))
    await t.rejects(upload, /the file is unreadable/)
    for (const reason of [new Error('cancelled'), new DOMException('too slow', 'TimeoutError')]) {
      arrived = deferred()
      const controller = new AbortController()
      const pending = client.fetch('http://web/', { signal: controller.signal })
      await arrived.promise
      controller.abort(reason)
      t.equal(await pending.catch((error: unknown) => error), reason)
    }
    t.strictSame(other.received, [])
    t.equal(await (await client.fetch('http://web/')).text(), 'GET / ')
  },
)

t.test('an instance that does not complete the handshake is skipped', async t => {
  let connections = 0
  const silent = await listening(
    t,
    net.createServer(() => connections++),
  )
  const client = await clientOf(t, silent, closedPort)
  await t.rejects(client.fetch('https://web/', { method: 'POST' }), /\(2 tried\): web-1 .*ECONNREFUSED/)
  await until('the first instance was tried', () => connections === 1)
})

t.test('an instance is not blamed for the time in which this process was blocked', async t => {
  const client = await clientOf(t, (await echo(t)).port, closedPort)
  await client.fetch('http://web/', { headers: { connection: 'close' } })
  // The kernel completes the connection meanwhile, but Node.js then runs the timers first.
  setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2100))
  t.equal(await (await client.fetch('http://web/')).text(), 'GET / ')
})

t.test('a request that has run out of instances finds one that the watch has yet to report', async t => {
  let ports = [closedPort]
  const agent = await serve(t, ({ url }, response) => {
    if (!url?.includes('index=')) response.end(JSON.stringify(healthEntries(ports)))
  })
  t.teardown(() => {
    watchedServices.removeAll(`http://127.0.0.1:${agent}`)
  })
  const client = new Client({ address: `127.0.0.1:${agent}` })
  await t.rejects(client.fetch('http://web/'), /ECONNREFUSED/)
  ports = [(await echo(t)).port]
  t.ok(await until('the new instance responds', () => client.fetch('http://web/')))
})

t.test('the error for a service without an instance names the service and muster explain', async t => {
  await t.rejects((await clientOf(t)).fetch('http://web/'), {
    name: 'ServiceError',
    message: 'the service web has no healthy instance; run "muster explain web" to see why',
  })
  await t.rejects((await clientOf(t, 0)).fetch('http://web/'), /has a port/)
})

t.test('invalid arguments are rejected before any request', async t => {
  const client = new Client({ address: `127.0.0.1:${closedPort}` })
  const cases: readonly (readonly [unknown, unknown, RegExp])[] = [
    ['web/42', {}, /requires a URL/],
    ['ftp://web/', {}, /requires a URL/],
    [new Request('http://web/'), {}, /requires a URL/],
    ['http://web:8080/', {}, /must not have a port/],
    ['http://me:secret@web/', {}, /user name or password/],
    ['http://web.service.consul/', {}, /not a DNS name/],
    ['http://web/', { redirect: 'follow' }, /no option "redirect"/],
    ['http://web/', { timeout: 5 }, /no option "timeout"/],
    ['http://web/', { signal: new AbortController() }, /must be an AbortSignal/],
    ['http://web/', AbortSignal.abort(), /only from an object/],
    ['http://web/', new Request('http://web/'), /only from an object/],
    ['http://web/', { body: 'a' }, /cannot have body/],
    ['http://web/', { method: 'POST', body: { a: 1 } }, /JSON.stringify/],
    ['http://web/', { headers: { authorization: 'a\nsecret' } }, /^the name or value of a header is invalid$/],
    ['http://web/', { headers: { authorization: 'a\u0001secret' } }, /^the name or value of a header is invalid$/],
    ['http://web/', { servername: 'web' }, /requires an https/],
    ['https://web/', { servername: '' }, /must be a host name/],
  ]
  for (const [url, options, message] of cases)
    await t.rejects(client.fetch(...([url, options] as Parameters<Client['fetch']>)), { name: 'TypeError', message })
  await t.rejects(client.fetch('http://web/', { signal: AbortSignal.abort(new Error('early')) }), /early/)
})
