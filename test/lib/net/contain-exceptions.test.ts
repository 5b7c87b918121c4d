import { once } from 'node:events'
import http from 'node:http'
import net, { type AddressInfo, type Socket } from 'node:net'
import tls from 'node:tls'
import t, { type Test } from 'tap'
import { containExceptions } from '../../../src/lib/net/contain-exceptions.js'
import { TlsAcceptor } from '../../../src/lib/tls/index.js'
import { testCa } from '../../support/test-ca.js'

function fail(): never {
  throw new Error('broken')
}

/** Opens two connections in turn, waits until the server has closed each, and returns what it reported. */
async function reported(t: Test, server: net.Server, connect: (port: number) => Socket, errors: string[] = []) {
  containExceptions(server, error => errors.push(error))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => server.close())
  for (let i = 0; i < 2; i++) {
    const socket = connect((server.address() as AddressInfo).port)
    socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n')
    await new Promise(resolve => socket.on('error', resolve).on('close', resolve).resume())
  }
  return errors
}

for (const [listener, server] of [
  ['connection', () => net.createServer(fail)],
  ['data', () => net.createServer(socket => socket.on('data', fail))],
  ['request', () => http.createServer(fail)],
] as const)
  void t.test(`an exception in a server's "${listener}" listener closes only that connection`, async t => {
    t.strictSame(await reported(t, server(), port => net.connect(port, '127.0.0.1')), ['broken', 'broken'])
  })

const issuer = testCa()
const options = issuer.sign('a.test')

for (const [when, certificates] of [
  ['before', Object.defineProperty({ options }, 'options', { get: fail })],
  ['after', { options }],
] as const)
  void t.test(`an exception ${when} a TLS handshake closes only that connection`, async t => {
    const errors: string[] = []
    const acceptor = new TlsAcceptor({
      certificates,
      handshakeMs: 60_000,
      onConnection: fail,
      onPlaintext: fail,
      onHandshakeError: () => undefined,
      onException: error => errors.push(error),
    })
    const server = net.createServer(socket => {
      acceptor.accept(socket)
    })
    const connect = (port: number): Socket => tls.connect({ port, host: '127.0.0.1', ca: issuer.ca })
    t.strictSame(await reported(t, server, connect, errors), ['broken', 'broken'])
  })

void t.test("containExceptions passes a net.Server's error event to its callback instead of crashing", async t => {
  const server = net.createServer()
  const errors: string[] = []
  containExceptions(server, error => errors.push(error))
  server.emit('error', new Error('accept ENFILE'))
  t.strictSame(errors, ['accept ENFILE'])
})
