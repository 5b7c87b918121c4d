import { once } from 'node:events'
import fs from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { createSecureServer } from 'node:http2'
import { connect, createServer, type Socket } from 'node:net'
import path from 'node:path'
import { createSecureContext, createServer as createTlsServer, type TLSSocket } from 'node:tls'
import { Worker } from 'node:worker_threads'
import t, { type Test } from 'tap'
import { kinds } from '../../../src/checks/index.js'
import { dialRequest, KeepAliveAgent } from '../../../src/lib/http/dial-request.js'
import { dial, type DialTarget } from '../../../src/lib/net/dial.js'
import type { ResolveHost } from '../../../src/lib/net/host-resolver.js'
import { dialTargetOf } from '../../../src/store/etcd/client/endpoint-connection.js'
import { isListenable } from '../../../src/store/etcd/supervisor/peers/can-listen.js'
import { context } from '../../checks/definition.js'
import { testCa } from '../../support/test-ca.js'
import { listening } from '../../support/listening.js'
import { loopbackAddress } from '../../support/loopback-address.js'
import { needs } from '../../support/needs.js'
import { readText } from '../../support/read-text.js'
import { portOf } from '../../../src/lib/http/http-url.js'

const dialed = (t: Test, target: DialTarget): Promise<Socket | Error> =>
  new Promise(resolve => {
    t.teardown(dial(target, resolve))
  })

const resolvingTo =
  (...addresses: readonly string[]): ResolveHost =>
  () =>
    Promise.resolve(addresses.map(address => ({ address, family: 4 })))

/** A server whose backlog is full until `accept`, so that Linux drops each SYN and the client sends it again. */
async function congested(t: Test) {
  const host = await loopbackAddress()
  const gate = new Int32Array(new SharedArrayBuffer(4))
  const script = `const { parentPort, workerData: { host, gate } } = require('node:worker_threads')
    const server = require('node:net').createServer(socket => socket.on('error', () => {}))
    server.listen({ host, port: 0, backlog: 1 }, () => {
      parentPort.postMessage(server.address().port)
      Atomics.wait(gate, 0, 0)
    })`
  const worker = new Worker(script, { eval: true, execArgv: [], workerData: { host, gate } })
  const [port] = (await once(worker, 'message')) as [number]
  const fillers = [connect(port, host), connect(port, host)]
  await Promise.all(fillers.map(socket => once(socket, 'connect')))
  t.teardown(async () => {
    for (const socket of fillers) socket.destroy()
    await worker.terminate()
  })
  const accept = (): void => {
    Atomics.store(gate, 0, 1)
    Atomics.notify(gate, 0)
  }
  return { host, port, accept }
}

t.test(
  "a connection to a slow address can still succeed after the host's next address was tried",
  needs('Linux'),
  async t => {
    const { host, port, accept } = await congested(t)
    const outcome = dialed(t, { host: 'two.test', port, resolve: resolvingTo(host, await loopbackAddress()) })
    // The first SYN is lost by then, and the second follows after a second.
    setTimeout(accept, 400)
    t.match(await outcome, { remoteAddress: host })
  },
)

t.test("a host name's unresponsive and closed addresses do not block its working address", needs('Linux'), async t => {
  const { host, port } = await congested(t)
  const closed = await loopbackAddress()
  const working = await loopbackAddress()
  const server = createServer().listen(port, working)
  t.teardown(() => server.close())
  await once(server, 'listening')
  const dialName = (...addresses: string[]) => dialed(t, { host: 'two.test', port, resolve: resolvingTo(...addresses) })
  t.match(await dialName(host, closed, working), { remoteAddress: working })
  t.match(await dialName(closed, await loopbackAddress()), { code: 'ECONNREFUSED', address: closed })
  t.match(await dialed(t, { host: working, port: 70_000 }), { code: 'ERR_SOCKET_BAD_PORT' })
})

t.test('an HTTP request that is still connecting fails with AbortError when it is aborted', needs('Linux'), async t => {
  const { host, port } = await congested(t)
  for (const more of [{}, { agent: new KeepAliveAgent() }])
    for (const signal of [AbortSignal.abort(), AbortSignal.timeout(10)]) {
      const request = dialRequest({ host, port }, { signal, ...more }).end()
      t.match(await once(request, 'error'), [{ name: 'AbortError' }])
    }
})

t.test('KeepAliveAgent reuses its connection', async t => {
  let connections = 0
  const server = createHttpServer((_request, response) => response.end()).on('connection', () => connections++)
  const target = { host: '127.0.0.1', port: await listening(t, server) }
  const agent = new KeepAliveAgent()
  for (let i = 0; i < 2; i++) {
    const request = dialRequest(target, { agent }).end()
    await once(
      request.on('response', response => response.resume()),
      'close',
    )
  }
  t.equal(connections, 1)
})

t.test(
  'an IP address as TLS server name is verified against the certificate, but never sent as SNI',
  needs('all of 127.0.0.0/8'),
  async t => {
    const issuer = testCa()
    const host = await loopbackAddress()
    const server = createTlsServer(issuer.sign('app.test'), socket => socket.end(String(socket.servername)))
    const port = await listening(t, server, host)
    const cases = [
      ['127.0.0.1', 'false'],
      ['app.test', 'app.test'],
      ['app.test.', 'app.test'],
      ['192.0.2.7', 'ERR_TLS_CERT_ALTNAME_INVALID'],
      ['', 'ERR_TLS_CERT_ALTNAME_INVALID'],
    ] as const
    for (const [serverName, wanted] of cases) {
      const outcome = await dialed(t, { host, port, tls: { ca: issuer.ca, serverName } })
      const found = outcome instanceof Error ? (outcome as NodeJS.ErrnoException).code : await once(outcome, 'data')
      t.equal(String(found), wanted, serverName)
    }
  },
)

t.test('HTTP, TCP, TLS, gRPC and H2 ping checks accept an IP address as tls_server_name', async t => {
  const issuer = testCa()
  const host = await loopbackAddress()
  const names = new Set<unknown>()
  const server = createSecureServer({ ...issuer.sign('app.test'), allowHTTP1: true }, (request, response) => {
    if (request.method === 'GET') response.end()
    else {
      response.setHeader('content-type', 'application/grpc')
      response.addTrailers({ 'grpc-status': '0' })
      response.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]))
    }
  })
  server.on('secureConnection', (socket: TLSSocket) => names.add(socket.servername))
  const address = `${host}:${await listening(t, server, host)}`
  const run = context(4096, {
    context: () => createSecureContext({ ca: issuer.ca }),
    trustedCas: () => [],
    serverName: () => '',
  })
  const common = {
    address,
    useTls: true,
    tlsServerName: '127.0.0.1',
    tlsSkipVerify: false,
    interval: 1,
    timeout: 60_000,
  }
  const request = { url: `https://${address}/`, method: 'GET', header: {}, body: '', disableRedirects: false }
  const results = await Promise.all([
    kinds.http.run({ type: 'http', ...common, ...request }, run),
    kinds.tcp.run({ type: 'tcp', ...common }, run),
    kinds.tls.run({ type: 'tls', ...common, warningDays: 0, criticalDays: 0 }, run),
    kinds.grpc.run({ type: 'grpc', ...common, service: '' }, run),
    kinds.h2ping.run({ type: 'h2ping', ...common }, run),
  ])
  for (const { status, output } of results) t.equal(status, 'passing', output)
  t.strictSame([...names], [false])
})

t.test('an explicit port 80 or 443 is not lost when an address is parsed as a URL', async t => {
  t.match(dialTargetOf('https://etcd.test:443', undefined), { host: 'etcd.test', port: 443 })
  t.match(dialTargetOf('http://[fd00::1]:80', undefined), { host: 'fd00::1', port: 80 })
  t.strictSame(portOf({ url: new URL('http://a:80') }), 80)
  const host = await loopbackAddress()
  // Either this server has the port, or the user may not listen on it.
  const server = createServer().listen(80, host)
  t.teardown(() => server.close())
  await once(server, 'listening').catch(() => undefined)
  t.equal(await isListenable(`${host}:80`), false)
})

t.test('no source file outside an allowlist connects directly with node:net, node:tls or node:http', async t => {
  const connects =
    /\b(?:net|tls|https?)\.(?:connect|get|request)\(|import \{[^}]*\b(?:connect|request)\b[^}]*\} from 'node:(?:net|tls|https?)'|new Agent\((?!\{\s+connect|\{\n)/
  const found = fs
    .readdirSync('src', { recursive: true, encoding: 'utf8' })
    .map(file => file.replaceAll(path.sep, '/'))
    .filter(file => file.endsWith('.ts') && connects.test(readText(`src/${file}`)))
  // The others connect to a unix socket, or to the IP address of a member or name server, without a server name.
  const allowed =
    /^(?:lib\/net\/(?:dial|dns-exchange)|lib\/http\/dial-request|http\/server\/unix-socket|cli\/agent\/stop-agent|lib\/platform\/windows-processes|store\/etcd\/supervisor\/)/
  t.strictSame(
    found.filter(file => !allowed.test(file)),
    [],
  )
})
