import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { connect } from 'node:net'
import t, { type Test } from 'tap'
import type { Settings } from '../../src/config/index.js'
import { onReadTimeout } from '../../src/http/server/timeouts.js'
import { milliseconds } from '../../src/lib/time/duration.js'
import { until } from '../support/until.js'
import { serve } from './support/serve.js'
import { settingsWith } from './support/settings.js'

type Timeout = keyof Settings['http'] & `${string}Timeout`

/** Sends bytes to an API whose other timeouts are an hour, and returns what arrives until the connection closes. */
async function untilClosed(t: Test, timeouts: Partial<Record<Timeout, number>>, sent: string): Promise<string> {
  const hour = 3_600_000
  const all = { readHeaderTimeout: hour, readTimeout: hour, writeTimeout: hour, idleTimeout: hour, ...timeouts }
  const durations = Object.fromEntries(Object.entries(all).map(([key, ms]) => [key, milliseconds(ms)]))
  const { port } = await serve(t, { http: { ...settingsWith({}).http, ...durations } })
  const socket = connect(port, '127.0.0.1')
  let received = ''
  socket.on('data', (chunk: Buffer) => (received += String(chunk))).write(sent)
  await once(socket, 'close')
  return received
}

const request = (line: string, headers = ''): string => `${line} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`
const blocking = (wait: string, headers = ''): string => request(`GET /v1/kv/a?index=99&wait=${wait}`, headers)
const close = 'Connection: close\r\n'

void t.test('read_header_timeout limits the time to receive the request headers', async t => {
  t.match(await untilClosed(t, { readHeaderTimeout: 100 }, 'GET / HT'), /^HTTP\/1.1 408 [^]*0.1s for the headers/)
})

void t.test('read_timeout limits the time to receive the request headers and body', async t => {
  for (const sent of [request('PUT /v1/kv/a', 'Content-Length: 9\r\n'), 'GET / HT'])
    t.match(await untilClosed(t, { readTimeout: 100 }, sent), /^HTTP\/1.1 408 [^]*0.1s in all/)
})

void t.test('idle_timeout closes a connection between requests', async t => {
  t.match(await untilClosed(t, { idleTimeout: 100 }, request('GET /v1/status/leader')), /^HTTP\/1.1 200 /)
})

void t.test('write_timeout closes the connection of a blocking query or a stream', async t => {
  t.equal(await untilClosed(t, { writeTimeout: 100 }, blocking('10m')), '')
  t.notMatch(await untilClosed(t, { writeTimeout: 100 }, request('GET /v1/agent/monitor')), /\r\n0\r\n\r\n$/)
})

void t.test('read_timeout and idle_timeout do not end a blocking query', async t => {
  t.match(await untilClosed(t, { readTimeout: 2000, idleTimeout: 50 }, blocking('2700ms', close)), /^HTTP\/1.1 404 /)
})

void t.test('HTTP timeouts that are zero or very long impose no limit', async t => {
  for (const ms of [0, 2 ** 40 + 0.5]) {
    const timeouts = { readHeaderTimeout: ms, readTimeout: ms, writeTimeout: ms, idleTimeout: ms }
    t.match(await untilClosed(t, timeouts, blocking('50ms', close)), /^HTTP\/1.1 404 /)
  }
})

void t.test('read_timeout starts again for a snapshot of which another MiB has arrived', async t => {
  const upload = (url: string, bytesRead: number) => ({
    headersSent: false,
    req: { method: 'PUT', url, complete: false, socket: { bytesRead } },
  })
  const expiresAtOnce = (response: ReturnType<typeof upload>, expire = (): void => undefined): boolean => {
    let isExpired = false
    onReadTimeout(response as ServerResponse, 1, () => {
      isExpired = true
      expire()
    })
    return isExpired
  }
  const mib = 1024 * 1024
  const denied = { ...upload('/v1/snapshot', mib), headersSent: true }
  for (const response of [upload('/v1/kv/a', mib), upload('/v1/snapshot', mib - 1), denied])
    t.ok(expiresAtOnce(response))

  const flowing = upload('/v1/snapshot?dc=dc1', 0)
  const totals = [mib, 2 * mib, 3 * mib, 4 * mib - 1, 9 * mib]
  Object.defineProperty(flowing.req.socket, 'bytesRead', { get: () => totals.shift() })
  let isExpired = false
  t.notOk(expiresAtOnce(flowing, () => (isExpired = true)))
  await until('the upload has stalled', () => isExpired)
  t.strictSame(totals, [9 * mib])
})
