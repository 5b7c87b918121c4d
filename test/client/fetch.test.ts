// The requests of client.fetch, against real servers and a stub that lists them.
import { once } from 'node:events'
import type http from 'node:http'
import net from 'node:net'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { Client, type FetchOptions } from '../../client/src/index.js'
import { watchedServices } from '../../client/src/routing/watched-services.js'
import { deferred } from '../../src/lib/async/deferred.js'
import { collectGarbage } from '../support/collect-garbage.js'
import { listening } from '../support/listening.js'
import { until } from '../support/until.js'
import { destinationEntries } from './destination-entries.js'
import { clientOf, closedPort, crashing, echo, serve } from './instances.js'
import { blockFor } from '../support/block-for.js'

const stream = (...chunks: string[]) => Readable.from(chunks.map(chunk => Buffer.from(chunk)))

t.test('a request has the method, headers and body of the caller, and never the token', async t => {
  const { port, received } = await echo(t)
  const client = await clientOf(t, port)
  const cases: readonly (readonly [FetchOptions, string, http.IncomingHttpHeaders])[] = [
    [{}, 'GET /a%20b?c=d ', { host: 'web' }],
    [
      { method: 'PATCH', body: 'é', errorPolicy: 'none' } as FetchOptions,
      'PATCH /a%20b?c=d é',
      { 'content-length': '2' },
    ],
    [{ method: 'PUT', body: 'abc', headers: { 'Content-Length': '3' } }, 'abc', { 'content-length': '3' }],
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
  const form = new FormData()
  form.set('field', 'value')
  const { fetch }: { fetch: typeof globalThis.fetch } = client
  for (const method of ['POST', 'PUT']) {
    const body = await (await fetch(new Request('http://web/', { method, body: form }))).text()
    t.match(body, `--${received.at(-1)?.['content-type']?.split('boundary=')[1]}\r\n`, 'a Request')
  }
  const incoming = new Request('http://other/', { method: 'PUT', body: 'passed on' })
  t.equal(await (await fetch('http://web/', incoming)).text(), 'PUT / passed on')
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
  ] as const)
    for (const options of [{}, { method: 'PUT', body: new Blob(['upload']) }]) {
      const response = await client.fetch(`http://web/${status}`, options)
      t.strictSame(
        [response.status, await response.text(), response.headers.getSetCookie(), response.url],
        [status, body, ['a=1', 'b=2'], `http://web/${status}`],
      )
    }
  t.equal((await client.fetch('http://web/200', { method: 'HEAD' })).body, null)
})

t.test('a followed redirect stays in the service only if it has the same host', async t => {
  const outside = await echo(t)
  const port = await serve(t, ({ url = '' }, response) => {
    if (url === '/end') response.end('the end')
    else if (url === '/crash') response.destroy()
    else response.writeHead(303, { location: url.slice('/?'.length) }).end()
  })
  const client = await clientOf(t, port)
  const follow = (location: string) => client.fetch(`http://web/?${location}`, { method: 'POST', redirect: 'follow' })
  t.equal(await (await follow('/end')).text(), 'the end')
  t.equal(await (await client.fetch(new Request('http://web/?/end'))).text(), 'the end', 'the default of a Request')
  t.equal(await (await follow(`http://localhost:${outside.port}/`)).text(), 'GET / ')
  await t.rejects(follow('http://localhost/'), { cause: { code: 'ECONNREFUSED' } })
  await t.rejects(follow('/crash'), { code: 'MAYBE_SENT' })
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
  await t.rejects(broken.reader.read(), { name: 'TypeError' })
})

t.test('any request tries another instance if it cannot connect', async t => {
  for (const body of ['ab', stream('a', 'b')]) {
    const client = await clientOf(t, closedPort, (await echo(t)).port)
    t.equal(await (await client.fetch('http://web/', { method: 'POST', body })).text(), 'POST / ab')
  }
})

t.test('a request that an instance may have received is repeated only if that is safe', async t => {
  const cases: readonly (readonly [() => FetchOptions, boolean])[] = [
    [() => ({ method: 'GET' }), true],
    [() => ({ method: 'PUT', body: 'a' }), true],
    [() => ({ method: 'PUT', body: new Blob(['a']) }), true],
    [() => ({ method: 'DELETE' }), true],
    [() => ({ method: 'POST', body: 'a', retry: true }), true],
    [() => ({ method: 'POST', retry: true }), true],
    [() => ({ method: 'PUT', body: stream('a'), duplex: 'half' }), false],
    [() => ({ method: 'PUT', body: 'a', retry: false }), false],
    [() => ({ method: 'GET', retry: false }), false],
    [() => ({ method: 'GET', retry: 0 as never }), false],
    [() => ({ method: 'POST', retry: 3 as never }), false],
    [() => ({ method: 'PATCH', body: 'a' }), false],
  ]
  for (const [optionsOf, isRepeated] of cases)
    for (const isRequest of [false, true]) {
      const options = optionsOf()
      const first = await crashing(t)
      const second = await echo(t)
      const client = await clientOf(t, first.port, second.port)
      const url = 'http://web/?secret'
      const call = isRequest
        ? client.fetch(new Request(url, options as RequestInit), { retry: options.retry })
        : client.fetch(url, options)
      const failure = { code: 'MAYBE_SENT', instance: { id: 'web-0', port: first.port }, message: /^[^?]*effect[^?]*$/ }
      if (isRepeated) t.equal(await (await call).text(), `${options.method} /?secret ${options.body ? 'a' : ''}`)
      else await t.rejects(call, failure)
      t.equal(second.received.length, Number(isRepeated))
      await client.fetch('http://web/')
      t.strictSame(first.received, [options.method], 'the next request avoids the instance')
    }
})

t.test('a request is delivered at most twice, and a failed connection does not count', async t => {
  for (const options of [{}, { method: 'PUT', body: 'a' }])
    for (const count of [1, 4]) {
      const instances = await Promise.all(Array.from({ length: count }, () => crashing(t)))
      const client = await clientOf(t, closedPort, ...instances.map(({ port }) => port))
      await t.rejects(client.fetch('http://web/', options), { code: 'MAYBE_SENT' })
      t.equal(instances.flatMap(({ received }) => received).length, 2)
    }
})

t.test('a request that may have arrived is never reported as not sent', async t => {
  const client = await clientOf(t, (await crashing(t)).port, closedPort)
  await t.rejects(client.fetch('http://web/'), { code: 'MAYBE_SENT', instance: { id: 'web-0' } })
  await t.rejects((await clientOf(t, closedPort)).fetch('http://web/'), { code: 'NOT_SENT', instance: { id: 'web-0' } })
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

t.test('an abort counts against an instance only if that has answered nothing for a while', async t => {
  let arrived = deferred<void>()
  const primary = await serve(t, ({ url }, response) => {
    if (url === '/') response.end('primary')
    else arrived.resolve()
  })
  const client = await clientOf(t, primary, (await echo(t)).port)
  const next = async () => (await client.fetch('http://web/')).text()
  async function abortAfter(work: () => Promise<unknown>, options: FetchOptions = {}) {
    arrived = deferred()
    const controller = new AbortController()
    const pending = client.fetch('http://web/slow', { ...options, signal: controller.signal })
    await arrived.promise
    await work()
    controller.abort(new Error('given up'))
    await t.rejects(pending, { message: 'given up' })
  }
  await abortAfter(() => Promise.all([next(), sleep(200)]))
  t.equal(await next(), 'primary', 'it has answered another request')
  const body = new Readable({ read: () => undefined })
  body.push('the first part')
  await abortAfter(() => sleep(200), { method: 'PUT', body })
  t.equal(await next(), 'primary', 'it has waited for an upload')
  await abortAfter(() => sleep(200))
  t.equal(await next(), 'GET / ')
})

t.test('an upload fails if its stream fails, or differs from its Content-Length', async t => {
  const client = await clientOf(t, (await echo(t)).port, closedPort)
  const unreadable = new Readable({ read: () => unreadable.destroy(new Error('the file is unreadable')) })
  await t.rejects(client.fetch('http://web/', { method: 'PUT', body: unreadable }), {
    cause: { message: /unreadable/ },
  })
  const tooShort = { method: 'PUT', body: stream('abc', 'd'), headers: { 'content-length': '9' } }
  await t.rejects(client.fetch('http://web/', tooShort), { cause: { code: 'UND_ERR_REQ_CONTENT_LENGTH_MISMATCH' } })
})

t.test('an upload is not held in memory', async t => {
  const port = await serve(t, (request, response) => request.resume().on('end', () => response.end()))
  const client = await clientOf(t, port)
  const megabyte = 1024 * 1024
  let held = Infinity
  async function* upload() {
    for (let sent = 0; sent < 200; sent++) yield Buffer.alloc(megabyte)
    // The second collection waits until the buffers of the first are freed.
    collectGarbage()
    collectGarbage()
    held = process.memoryUsage().arrayBuffers
  }
  await client.fetch('http://web/', { method: 'POST', body: Readable.from(upload()) })
  t.ok(held < 100 * megabyte, `${held} bytes`)
})

t.test('a ServiceError reaches the caller if fetch reduces it to text, as under Jest', async t => {
  const real = fetch
  t.capture(globalThis, 'fetch', (...args: Parameters<typeof fetch>) =>
    real(...args).catch((error: unknown) => {
      throw new TypeError('fetch failed', { cause: new Error(String((error as Error).cause)) })
    }),
  )
  await t.rejects((await clientOf(t, closedPort)).fetch('http://web/'), { name: 'ServiceError', code: 'NOT_SENT' })
})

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

t.test('an instance is avoided if a caller has given up before the connection was ready', async t => {
  const connections = [0, 0]
  const ports = connections.map((_, at) =>
    listening(
      t,
      net.createServer(() => connections[at]!++),
    ),
  )
  const client = await clientOf(t, ...(await Promise.all(ports)))
  for (const at of [0, 1]) {
    const controller = new AbortController()
    const pending = client.fetch('https://web/', { signal: controller.signal })
    await until('the handshake hangs', () => connections[at] === 1)
    await sleep(200)
    controller.abort(new Error('given up'))
    await t.rejects(pending, { message: 'given up' })
  }
  t.strictSame(connections, [1, 1])
})

t.test('an instance is not blamed for the time in which this process was blocked', async t => {
  const client = await clientOf(t, (await echo(t)).port, closedPort)
  await client.fetch('http://web/', { headers: { connection: 'close' } })
  // The kernel completes the connection meanwhile, but Node.js then runs the timers first.
  setImmediate(() => blockFor(2100))
  t.equal(await (await client.fetch('http://web/')).text(), 'GET / ')
})

t.test('a request that has run out of instances finds one that the watch has yet to report', async t => {
  let ports = [closedPort]
  const agent = await serve(t, ({ url }, response) => {
    if (!url?.includes('index=')) response.end(JSON.stringify(destinationEntries(ports)))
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
    code: 'NO_INSTANCE',
    message: 'the service web has no healthy instance; run "muster explain web" to see why',
  })
  await t.rejects((await clientOf(t, 0)).fetch('http://web/'), /has a port/)
})

t.test('invalid arguments are rejected before any request', async t => {
  const client = new Client({ address: `127.0.0.1:${closedPort}` })
  const cases: readonly (readonly [unknown, unknown, RegExp])[] = [
    ['web/42', {}, /requires a URL/],
    ['ftp://web/', {}, /requires a URL/],
    ['http://web:8080/', {}, /must not have a port/],
    ['http://me:secret@web/', {}, /user name or password/],
    ['http://web/', { signal: new AbortController() }, /AbortSignal/],
    ['http://web/', AbortSignal.abort(), /only from an object/],
    ['http://web/', { body: 'a' }, /cannot have body/],
    ['http://web/', { method: 'POST', body: { a: 1 } }, /JSON.stringify/],
    ['http://web/', { headers: { authorization: 'a\nsecret' } }, /^the name or value of a header is invalid$/],
    ['http://web/', { servername: 'web' }, /requires an https/],
    ['https://web/', { servername: '' }, /must be a host name/],
  ]
  for (const [url, options, message] of cases)
    await t.rejects(client.fetch(...([url, options] as Parameters<Client['fetch']>)), { name: 'TypeError', message })
  await t.rejects(client.fetch('http://web/', { signal: AbortSignal.abort(new Error('early')) }), /early/)
})
