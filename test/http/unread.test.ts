import net from 'node:net'
import t, { type Test } from 'tap'
import { until } from '../support/until.js'
import { serve, type Served } from './support/serve.js'

/** Enough values under `big/` that their listing does not fit in the socket buffers. */
const values = 26
const valueBytes = 512 * 1024 - 1

/** Starts the API with those values. `built` counts how often a listing is built. */
async function serveLarge(t: Test, options: Parameters<typeof serve>[2] = {}): Promise<Served & { built: number }> {
  const served = await serve(t, {}, options)
  const value = Buffer.alloc(valueBytes, 'v')
  for (let i = 0; i < values; i++) await served.put(`/v1/kv/big/${i}`, value)
  const counted = { ...served, built: 0 }
  const capture = served.catalog.kv.captureBelow.bind(served.catalog.kv)
  served.catalog.kv.captureBelow = prefix => {
    counted.built++
    return capture(prefix)
  }
  return counted
}

const line = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`

/** Opens a connection that sends requests and does not read the responses. */
async function connectUnread(t: Test, port: number, paths: readonly string[]): Promise<net.Socket> {
  const socket = net.connect(port, '127.0.0.1')
  t.teardown(() => socket.destroy())
  socket.on('error', () => undefined).pause()
  await new Promise<void>(resolve => {
    socket.once('connect', resolve)
  })
  socket.write(paths.map(line).join(''))
  return socket
}

/** Waits for several event loop turns, so that pending work can run. */
async function turns(count = 50): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise(resolve => setImmediate(resolve))
}

void t.test('a pipelined response is not built until the client has read the previous response', async t => {
  const served = await serveLarge(t)
  const before = served.metrics.now('http.requests') ?? 0
  // The requests all differ, so that they cannot share a response.
  const paths = ['', 'b', 'bi', 'big', 'big/'].map(prefix => `/v1/kv/${prefix}?recurse`)
  const socket = await connectUnread(t, served.port, paths)
  await until(
    'all requests have arrived',
    () => served.metrics.now('http.requests') === before + paths.length && served.built > 0,
  )
  await turns()
  t.equal(served.built, 1)
  let received = 0
  socket
    .on('data', data => {
      received += data.length
    })
    .resume()
  await until('all responses arrive', () => received > (paths.length * values * valueBytes * 4) / 3)
  t.equal(served.built, paths.length)
})

void t.test('requests that differ only in unknown query parameters share one response in memory', async t => {
  const served = await serveLarge(t)
  const sockets = await Promise.all(
    [1, 2, 3, 4].map(i => connectUnread(t, served.port, [`/v1/kv/big?recurse=${i}&x=${i}`])),
  )
  await until('the response is being sent', () => (served.metrics.now('http.unread_bytes') ?? 0) > 0)
  await turns()
  t.equal(served.built, 1, 'the response is shared, although it is too large to cache')
  for (const socket of sockets) socket.destroy()
  await until('the memory is freed', () => served.metrics.now('http.unread_bytes') === 0)
})

void t.test('a large response gets 503 while responses that clients have not read fill the memory limit', async t => {
  const served = await serveLarge(t, { unreadLimits: { bytes: 20 * 1024 * 1024, small: 1024, timeoutMs: 60_000 } })
  const first = await connectUnread(t, served.port, ['/v1/kv/big?recurse'])
  const held = await until('the first response is pending', () => served.metrics.now('http.unread_bytes'))
  t.match(
    await served.get('/v1/kv/bi?recurse'),
    { status: 503, headers: { 'retry-after': '1' } },
    'another large response exceeds the limit',
  )
  t.equal((await served.get('/v1/kv/big?recurse')).status, 200, 'the same response is shared')
  t.equal((await served.get('/v1/status/leader')).status, 200, 'small responses are exempt')
  t.equal(served.metrics.now('http.unread_bytes'), held)
  first.destroy()
  await until('the memory is freed', () => served.metrics.now('http.unread_bytes') === 0)
  t.equal((await served.get('/v1/kv/bi?recurse')).status, 200)
})

void t.test('a client that does not read a large response is disconnected', async t => {
  const served = await serveLarge(t, { unreadLimits: { bytes: 20 * 1024 * 1024, small: 1024, timeoutMs: 50 } })
  await connectUnread(t, served.port, ['/v1/kv/big?recurse'])
  await until('the response is being sent', () => served.built > 0)
  await until('the connection is closed', () => served.metrics.now('http.connections') === 0)
  t.equal(served.metrics.now('http.unread_bytes'), 0)
})

void t.test('/v1/agent/monitor drops log lines for a slow reader and reports how many', async t => {
  const { port, logs } = await serve(t)
  const socket = await connectUnread(t, port, ['/v1/agent/monitor'])
  await until('the stream is subscribed', () => logs.subscribers.size === 1)
  let text = ''
  socket
    .on('data', data => {
      text += data.toString()
    })
    .resume()
  for (let i = 0; i < 10_000; i++) logs.emit('info', `line ${i}`)
  await until('the dropped lines are reported', () => text.includes('[9488 lines were left out'))
  t.ok(text.includes('line 511\n') && !text.includes('line 512\n'))
  text = ''
  for (let i = 0; i < 100; i++) logs.emit('info', 'x'.repeat(10_000))
  await until('long lines are dropped by size', () => text.includes('[74 lines were left out'))
})
