// client.dispatcher and client.connect, against real servers and a stub that lists them.
// @requires openssl
import { once } from 'node:events'
import fs from 'node:fs'
import https from 'node:https'
import net from 'node:net'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import type { TLSSocket } from 'node:tls'
import t from 'tap'
import { interceptors, request } from 'undici'
import { Client } from '../../client/src/index.js'
import { startApiStub } from '../support/api-stub.js'
import { testCertificate } from '../support/certificate.js'
import { listening } from '../support/listening.js'
import { destinationEntries } from './destination-entries.js'
import { clientOf, closedPort, crashing, echo, serve } from './instances.js'

t.test("the dispatcher serves undici's functions and the global fetch", async t => {
  const { port, received } = await echo(t)
  const { dispatcher } = await clientOf(t, closedPort, port)
  t.equal(await (await fetch('http://web/a', { method: 'POST', body: 'b', dispatcher })).text(), 'POST /a b')
  for (const headers of [{ 'x-a': ['1', '2'] }, ['x-a', '1', 'x-a', '2'], new Map([['x-a', '1, 2']])]) {
    t.equal(await (await request('http://web/a', { dispatcher, headers, query: { b: 1 } })).body.text(), 'GET /a?b=1 ')
    t.match(received.at(-1), { 'host': 'web', 'x-a': '1, 2' })
  }
  const form = new FormData()
  form.set('field', 'value')
  const sent = await request('http://web/', { dispatcher, method: 'POST', body: form as never })
  t.match(await sent.body.text(), 'name="field"', 'a form from another copy of undici')
  const composed = dispatcher.compose(interceptors.retry())
  await (await composed.request({ origin: 'http://web', path: '/', method: 'GET', headers: { Host: 'a' } })).body.dump()
  t.equal(received.at(-1)?.host, 'a')
})

t.test('the dispatcher repeats a request as its method, its body and "idempotent" allow', async t => {
  for (const [options, isRepeated] of [
    [{ method: 'PUT', body: 'a' }, true],
    [{ method: 'POST', body: Buffer.from('a'), idempotent: true }, true],
    [{ method: 'POST', body: 'a' }, false],
    [{ method: 'PUT', body: Readable.from(['a']) }, false],
  ] as const) {
    const { dispatcher } = await clientOf(t, (await crashing(t)).port, closedPort, (await echo(t)).port)
    const call = request('http://web/', { ...options, dispatcher })
    if (isRepeated) t.equal(await (await call).body.text(), `${options.method} / a`)
    else await t.rejects(call, { name: 'ServiceError', code: 'MAYBE_SENT' })
  }
})

t.test("the dispatcher blames no instance for the caller's error, and leaves other hosts alone", async t => {
  const primary = await serve(t, (incoming, response) => incoming.resume().on('end', () => response.end('primary')))
  const other = await echo(t)
  const { dispatcher } = await clientOf(t, primary, other.port)
  const missing = fs.createReadStream('missing')
  await t.rejects(request('http://web/', { dispatcher, method: 'POST', body: missing }), { code: 'ENOENT' })
  await t.rejects(request('http://web/', { dispatcher, headers: { a: 'b\n' } }), { code: 'UND_ERR_INVALID_ARG' })
  const body = new Readable({ read: () => body.destroy(new Error('unreadable')) })
  await t.rejects(request('http://web/', { dispatcher, method: 'POST', body }), { message: 'unreadable' })
  t.equal(await (await request('http://web/', { dispatcher })).body.text(), 'primary')
  t.equal(await (await request(`http://localhost:${other.port}/`, { dispatcher })).body.text(), 'GET / ')
  for (const host of ['localhost', '127.0.0.1'])
    await t.rejects(request(`http://${host}/`, { dispatcher }), { code: 'ECONNREFUSED' })
})

t.test('serviceTls has the CA and the client certificate, which other hosts do not get', async t => {
  const [own, identity] = await Promise.all([testCertificate('web'), testCertificate('caller')])
  const server = https.createServer({ ...own, ca: identity.cert, requestCert: true }, ({ socket }, response) => {
    response.end((socket as TLSSocket).getPeerCertificate().subject.CN)
  })
  const port = await listening(t, server)
  const agent = await startApiStub(t, { 'GET /v1/agent/dns/destinations/web': { body: destinationEntries([port]) } })
  const address = `127.0.0.1:${agent.port}`
  const client = new Client({ address, serviceTls: { ca: own.cert, ...identity } })
  t.equal(await (await client.fetch('https://web/')).text(), 'caller')
  await t.rejects(client.fetch('https://web/', { servername: 'other' }), { code: 'NOT_SENT', message: /altnames/ })
  await t.rejects(new Client({ address }).fetch('https://web/'), { code: 'NOT_SENT', message: /self-signed/ })
  await t.rejects(request(`https://localhost:${port}/`, { dispatcher: client.dispatcher }), /self-signed/)
  for (const [serviceTls, message] of [
    [{ ca: '/etc/ca.pem' }, /text of PEM/],
    [{ cert: own.cert }, /both "cert" and "key"/],
    [{ cert: own.cert, key: identity.key }, /a certificate and its key/],
  ] as const)
    t.throws(() => new Client({ serviceTls }), { name: 'TypeError', message })
})

t.test('connect resolves with a socket to the first instance that accepts it', async t => {
  const port = await listening(
    t,
    net.createServer(socket => socket.end('hello')),
  )
  const controller = new AbortController()
  const socket = await (await clientOf(t, closedPort, port)).connect('Web', { signal: controller.signal })
  controller.abort()
  t.equal(await text(socket), 'hello', 'the signal has no effect on it')
  const failing = await clientOf(t, closedPort)
  await t.rejects(failing.connect('web'), { code: 'NOT_SENT', message: /^the connection to web failed .* web-0/ })
  await t.rejects((await clientOf(t)).connect('web'), { code: 'NO_INSTANCE' })
  await t.rejects(failing.connect('web:5432'), { name: 'TypeError' })
})

t.test('a signal ends the wait of connect for an agent that hangs', async t => {
  const agent = net.createServer()
  const client = new Client({ address: `127.0.0.1:${await listening(t, agent)}` })
  const controller = new AbortController()
  const pending = client.connect('web', { signal: controller.signal })
  await once(agent, 'connection')
  controller.abort(new Error('enough'))
  await t.rejects(pending, { message: 'enough' })
})
