import { once } from 'node:events'
import net from 'node:net'
import tls from 'node:tls'
import t, { type Test } from 'tap'
import { isWaitingRequest } from '../../../src/http/limits/waiting-requests.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import { serve, type Served } from '../support/serve.js'
import { leader, serveSecurely } from '../support/serve-securely.js'
import { settingsWith } from '../support/settings.js'

const host = '127.0.0.1'
const watch = 'GET /v1/kv/a?index=1'
const write = 'PUT /v1/kv/b'
const rejection = /^HTTP\/1\.1 429 [^]*\r\n\r\nYour IP is issuing too many concurrent connections/

const limitedTo = (httpMaxConnsPerClient: number) => ({ limits: { ...settingsWith().limits, httpMaxConnsPerClient } })

const untilBlocked = ({ metrics }: Served, count: number) =>
  until(`${count} queries wait`, () => metrics.values.get('http.blocked_queries') === count)

function connect(t: Test, port: number, isTls = false) {
  const socket = isTls ? tls.connect({ port, host, rejectUnauthorized: false }) : net.connect(port, host)
  t.teardown(() => socket.destroy())
  const next = () => new Promise(resolve => socket.once('data', resolve).once('close', resolve)).then(String)
  socket.on('error', () => undefined)
  const send = (line: string): Promise<string> => {
    socket.write(`${line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n`)
    return next()
  }
  return { socket, send, next }
}

for (const isTls of [false, true])
  void t.test(`watches leave room for reads and writes, over ${isTls ? 'HTTPS' : 'HTTP'}`, async t => {
    const served = await serveSecurely(t, {}, { httpMaxConnsPerClient: 2 }, { clock: new FakeClock() })
    const open = () => connect(t, isTls ? served.secure : served.port, isTls)
    const watchers = [open(), open()]
    for (const watcher of watchers) t.match(await watcher.send('GET /v1/kv/a'), /^HTTP\/1\.1 404/)
    const changes = watchers.map(watcher => watcher.send(watch))
    await untilBlocked(served, 2)
    const silent = [open(), open(), open()]
    await until('all are accepted', () => served.metrics.now('http.connections') === 5)
    for (const line of [write, `GET ${leader}`]) t.match(await open().send(line), /^HTTP\/1\.1 200/, line)
    for (const extra of silent) t.match(await extra.send(watch), rejection)
    t.equal(served.metrics.values.get('http.refused_connections'), 3)
    t.match(JSON.stringify(served.logs.root.lines), 'raise limits.http_max_conns_per_client')
    await open().send('PUT /v1/kv/a')
    for (const change of changes) t.match(await change, /^HTTP\/1\.1 200/)
    t.match(await open().send(watch), rejection, 'a watch retains its room between two queries')
  })

void t.test('reads that wait for a server leave room for writes', async t => {
  let forwarded = 0
  const served = await serve(
    t,
    { ...limitedTo(1), server: false, engine: 'none', hasNoRole: false },
    {
      forward: {
        servers: {
          proxy: async ({ method }, response) => {
            forwarded++
            if (method === 'PUT') response.end()
            await once(response, 'close')
            return true
          },
          request: () => Promise.resolve(undefined),
        },
      },
    },
  )
  const reader = connect(t, served.port)
  void reader.send('GET /v1/kv/a')
  await until('the read is forwarded', () => forwarded === 1)
  t.match(await connect(t, served.port).send('GET /v1/kv/a'), rejection)
  t.match(await connect(t, served.port).send(write), /^HTTP\/1\.1 200/)
  t.equal(forwarded, 2)
  reader.socket.destroy()
})

void t.test('without a limit, watches and silent connections leave file descriptors for a write', async t => {
  const served = await serve(t, limitedTo(0), { maxOpenFiles: 12 })
  for (let count = 1; count <= 9; count++) {
    void connect(t, served.port).send(watch)
    await untilBlocked(served, count)
  }
  t.match(await connect(t, served.port).send(watch), rejection)
  t.match(JSON.stringify(served.logs.root.lines), 'LimitNOFILE')
  await until('the rejected connection is closed', () => served.metrics.now('http.connections') === 9)
  const silent = Array.from({ length: 20 }, () => connect(t, served.port).socket.resume())
  await until('only two are left', () => silent.filter(socket => !socket.closed).length === 2)
  t.match(await connect(t, served.port).send(write), /^HTTP\/1\.1 200/)
  for (const socket of silent) socket.destroy()
})

void t.test('connections without a request are limited in number and in bytes', async t => {
  const { port, metrics } = await serve(t, limitedTo(1))
  const oldest = connect(t, port).next()
  const others = Array.from({ length: 50 }, () => connect(t, port))
  t.match(await oldest, rejection)
  await until('the others are open', () => metrics.now('http.connections') === 50)
  const [large, small] = others
  small?.socket.write('GET /')
  large?.socket.write(`GET /${'x'.repeat(20_000)}`)
  t.match(await large?.next(), rejection)
  t.equal(others.filter(({ socket }) => socket.bytesRead > 0).length, 1)
  for (const { socket } of others) socket.destroy()
})

void t.test('blocking queries, streams and other long polls count as waiting requests', async t => {
  const waiting = [
    'GET /v1/health/service/web?passing&index=7',
    'GET /v1/agent/service/web?wait=1m&hash=abc',
    'GET /v1/agent/monitor',
    'GET /v1/agent/stream?watch=/v1/catalog/nodes',
    'GET /v1/agent/metrics/stream',
    'GET /debug/pprof/profile?seconds=30',
    'PUT /v1/agent/end-maintenance?wait=1m',
  ]
  const others = ['GET /v1/kv/a?index=0', 'GET /v1/agent/service/web?hash=', 'PUT /v1/session/renew/a?index=7']
  const isWaiting = (line: string): boolean => isWaitingRequest(line.slice(0, 3), line.slice(4))
  t.strictSame([...waiting, ...others].filter(isWaiting), waiting)
})
