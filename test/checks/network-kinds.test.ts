import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { createServer as createHttp2Server, createSecureServer } from 'node:http2'
import { createServer } from 'node:net'
import { createServer as createTlsServer } from 'node:tls'
import t from 'tap'
import { kinds } from '../../src/checks/index.js'
import { LightSignal, type AbortSignalLike } from '../../src/lib/async/light-signal.js'
import { exchange } from '../../src/lib/net/dns-exchange.js'
import { supports } from '../../src/lib/platform/index.js'
import { testCertificate } from '../support/certificate.js'
import { listening } from '../support/listening.js'
import { needs } from '../support/needs.js'
import { context, plainTls, runWritten } from './definition.js'

const timed = { interval: 10_000, timeout: 3000 }
const tls = { tlsServerName: '', tlsSkipVerify: false }

void t.test('a TCP check passes if the connection or TLS handshake succeeds, and is critical otherwise', async t => {
  const port = await listening(t, createServer())
  const check = (address: string, more = {}) =>
    kinds.tcp.run({ type: 'tcp', address, useTls: false, ...timed, ...tls, ...more }, context())
  for (const host of ['127.0.0.1', 'localhost', '']) {
    t.strictSame(await check(`${host}:${port}`), { status: 'passing', output: `TCP connect ${host}:${port}: Success` })
  }
  for (const address of [`[127.0.0.1]:${port}`, `[localhost]:${port}`, `127.0.0.1:0${port}`])
    t.match(await check(address), { status: 'passing' }, address)
  t.strictSame(
    await check('127.0.0.1:tcpmux'),
    { status: 'critical', output: 'dial tcp 127.0.0.1:tcpmux: connect: connection refused' },
    'the name of a port is looked up',
  )
  t.match(await check('127.0.0.1:no-such-service'), {
    status: 'critical',
    output: /tcp has no service "no-such-service"/,
  })
  t.strictSame(await check('127.0.0.1:1'), {
    status: 'critical',
    output: 'dial tcp 127.0.0.1:1: connect: connection refused',
  })
  t.strictSame(await check('localhost:1'), {
    status: 'critical',
    output: 'dial tcp localhost:1: connect: connection refused',
  })
  t.match(await check('127.0.0.1'), { status: 'critical', output: /"127.0.0.1" is not an address/ })
  t.match(await check(`127.0.0.1:${port}`, { useTls: true, timeout: 100 }), {
    status: 'critical',
    output: `dial tcp 127.0.0.1:${port}: timed out after 100ms`,
  })
  const secure = await listening(t, createTlsServer(await testCertificate('check.test')))
  t.match(await check(`127.0.0.1:${secure}`, { useTls: true }), {
    status: 'critical',
    output: /self-signed certificate/,
  })
  t.match(await check(`127.0.0.1:${secure}`, { useTls: true, tlsSkipVerify: true, tlsServerName: 'check.test' }), {
    status: 'passing',
  })
})

void t.test('concurrent and repeated TCP checks each get the result of their own connection', async t => {
  const port = await listening(t, createServer())
  const second = await listening(t, createServer(), '::1')
  const check = (address: string, signal: AbortSignalLike) =>
    kinds.tcp.run(
      { type: 'tcp', address, useTls: false, ...timed, ...tls },
      { signal, outputMaxSize: 100, tls: plainTls },
    )
  const cases = [
    [`127.0.0.1:${port}`, 'passing', `TCP connect 127.0.0.1:${port}: Success`],
    ['127.0.0.1:1', 'critical', 'dial tcp 127.0.0.1:1: connect: connection refused'],
    [`[::1]:${second}`, 'passing', `TCP connect [::1]:${second}: Success`],
    ['[::1]:1', 'critical', 'dial tcp [::1]:1: connect: connection refused'],
  ] as const
  for (let round = 0; round < 4; round++) {
    const results = Array.from({ length: 200 }, (_, i) => {
      const [address, status, output] = cases[(i + round) % cases.length] ?? cases[0]
      const end = new LightSignal()
      const result = check(address, end)
      if (i % 10 === 0) end.abort()
      return { result, expected: i % 10 === 0 ? { status: 'critical', output: /timed out/ } : { status, output } }
    })
    for (const { result, expected } of results) t.match(await result, expected)
  }
})

void t.test('a TCP check connects to an IPv6 address, with or without a zone', async t => {
  const port = await listening(t, createServer(), '::1')
  t.match(await kinds.tcp.run({ type: 'tcp', address: `[::1]:${port}`, useTls: false, ...timed, ...tls }, context()), {
    status: 'passing',
  })
  t.match(
    await kinds.tcp.run({ type: 'tcp', address: `[::1%lo]:${port}`, useTls: false, ...timed, ...tls }, context()),
    { status: 'passing' },
    'with its zone',
  )
})

void t.test('a check of a wildcard address reaches a local IPv4 server', async t => {
  const port = await listening(t, createServer())
  const http2 = await listening(t, createHttp2Server())
  const echo = createSocket('udp4', (message, from) => {
    echo.send(message, from.port, from.address)
  })
  await once(echo.bind(0, '127.0.0.1'), 'listening')
  t.teardown(() => echo.close())
  const plain = { useTls: false, ...timed, ...tls }
  for (const host of ['[::]', '[0:0::0]', '0.0.0.0']) {
    const passing = { status: 'passing' }
    t.match(await kinds.tcp.run({ type: 'tcp', address: `${host}:${port}`, ...plain }, context()), passing, host)
    t.match(await kinds.h2ping.run({ type: 'h2ping', address: `${host}:${http2}`, ...plain }, context()), passing, host)
    t.match(await kinds.tcp.run({ type: 'tcp', address: `${host}:1`, ...plain }, context()), { status: 'critical' })
  }
  const udp = (port: number) => kinds.udp.run({ type: 'udp', address: `[::]:${port}`, ...timed }, context())
  if (!supports('udp-error')) return
  t.match(await udp(echo.address().port), { status: 'passing' })
  t.match(await udp(1), { status: 'critical' })
})

void t.test('a UDP check or DNS query that cannot connect fails with the reason', needs('Linux'), async t => {
  // The kernel rejects a link-local address without a zone.
  const result = await kinds.udp.run({ type: 'udp', address: '[fe80::1]:53', ...timed }, context())
  t.match(result, { status: 'critical', output: /connect/ })
  const query = { server: { host: 'fe80::1', port: 53 }, request: Buffer.alloc(12), isReply: () => true }
  t.match(await exchange('udp', { ...query, timeoutMs: 3000 }), /^connect E/)
})

void t.test('a UDP check passes on a reply or on silence, and is critical if the port is closed', async t => {
  const bound = async (replies: boolean): Promise<{ socket: Socket; port: number }> => {
    const socket = createSocket('udp4')
    if (replies)
      socket.on('message', (_bytes, from) => {
        socket.send('pong', from.port, from.address)
      })
    await new Promise<void>(resolve => {
      socket.bind(0, '127.0.0.1', resolve)
    })
    return { socket, port: socket.address().port }
  }
  const check = (address: string, timeout = 3000) =>
    kinds.udp.run({ type: 'udp', address, interval: 10_000, timeout }, context())
  const replying = await bound(true)
  const silent = await bound(false)
  t.teardown(() => {
    replying.socket.close()
    silent.socket.close()
  })
  t.strictSame(await check(`127.0.0.1:${replying.port}`), {
    status: 'passing',
    output: `UDP connect 127.0.0.1:${replying.port}: Success`,
  })
  t.match(await check(`127.0.0.1:${silent.port}`, 100), { status: 'passing' }, 'no reply counts as passing')
  const closed = await bound(false)
  await new Promise<void>(resolve => {
    closed.socket.close(resolve)
  })
  t.strictSame(await check(`127.0.0.1:${closed.port}`), {
    status: 'critical',
    output: `dial udp 127.0.0.1:${closed.port}: connect: connection refused`,
  })
  t.match(await check('nowhere'), { status: 'critical', output: /not an address/ })
  t.match(await check('nowhere..invalid:1'), { status: 'critical', output: /no such host/ })
})

void t.test('an h2ping check passes only if an HTTP/2 server acknowledges the ping', async t => {
  const check = (address: string, more = {}): ReturnType<typeof kinds.h2ping.run> =>
    kinds.h2ping.run({ type: 'h2ping', address, useTls: false, ...timed, ...tls, ...more }, context())
  const plain = await listening(t, createHttp2Server())
  for (const host of ['127.0.0.1', '[127.0.0.1]', '']) {
    t.strictSame(await check(`${host}:${plain}`), { status: 'passing', output: 'HTTP2 ping was successful' }, host)
  }
  const secure = await listening(t, createSecureServer(await testCertificate('check.test')))
  t.match(await check(`127.0.0.1:${secure}`, { useTls: true }), {
    status: 'critical',
    output: /^Failed to dial to 127.0.0.1:\d+: self-signed certificate/,
  })
  t.match(await check(`127.0.0.1:${secure}`, { useTls: true, tlsSkipVerify: true, tlsServerName: 'check.test' }), {
    status: 'passing',
  })
  t.strictSame(await check('127.0.0.1:1'), {
    status: 'critical',
    output: 'Failed to dial to 127.0.0.1:1: connect: connection refused',
  })
  const silent = await listening(t, createServer())
  t.strictSame(await check(`127.0.0.1:${silent}`, { timeout: 100 }), {
    status: 'critical',
    output: `timed out after 100ms connecting to 127.0.0.1:${silent}`,
  })
  const closing = await listening(
    t,
    createServer(socket => {
      socket.end()
    }),
  )
  t.match(await check(`127.0.0.1:${closing}`), { status: 'critical', output: /^Failed to dial/ })
  t.match(await check('x'), { status: 'critical', output: /not an address/ })
})

void t.test('a check that uses TLS reports that the server does not', async t => {
  const address = `127.0.0.1:${await listening(t, createHttpServer())}`
  for (const written of [
    { tcp: address, tcp_use_tls: true },
    { grpc: address, grpc_use_tls: true },
    { h2ping: address },
  ])
    t.match(await runWritten(written), { status: 'critical', output: /: the server does not use TLS on this port$/ })
  t.match(await runWritten({ http: `https://${address}/` }), { output: /on this port; use http:\/\/ instead of https/ })
})
