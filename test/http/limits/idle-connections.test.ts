import { once } from 'node:events'
import net from 'node:net'
import tls from 'node:tls'
import t from 'tap'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import { leader, serveSecurely } from '../support/serve-securely.js'

const get = (target: string) => `GET ${target} HTTP/1.1\r\nHost: localhost\r\n\r\n`

for (const scheme of ['HTTP', 'HTTPS'])
  void t.test(`at the limit, a new ${scheme} connection replaces the one that has been idle longest`, async t => {
    const clock = new FakeClock()
    const { port, secure, metrics } = await serveSecurely(t, {}, { httpMaxConnsPerClient: 4 }, { clock })
    const open = async () => {
      const host = '127.0.0.1'
      const socket =
        scheme === 'HTTP' ? net.connect(port, host) : tls.connect({ port: secure, host, rejectUnauthorized: false })
      t.teardown(() => socket.destroy())
      socket.on('error', () => undefined).write(get(leader))
      const reply = await new Promise(resolve => socket.on('data', resolve).on('close', resolve))
      clock.stall(10)
      return Object.assign(socket, { isServed: String(reply).startsWith('HTTP/1.1 200') })
    }
    const watching = await open()
    const sending = await open()
    const reused = await open()
    const oldest = await open()
    watching.write(get('/v1/kv/a?index=1'))
    await until('the query waits', () => metrics.values.get('http.blocked_queries') === 1)
    const newest = await open()
    clock.stall(2000)
    sending.write('GET /v1/')
    for (const socket of [reused, newest]) {
      socket.write(get(leader))
      await once(socket, 'data')
      clock.stall(10)
    }
    clock.stall(2000)
    for (const replaced of [oldest, reused, newest]) {
      t.ok((await open()).isServed)
      await until('the idle connection is closed', () => replaced.closed)
    }
    t.ok((await open()).isServed, 'a connection that was just used gives up its room, and stays open')
    t.strictSame([metrics.now('http.connections'), watching.closed, sending.closed], [6, false, false])
  })
