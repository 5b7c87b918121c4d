import { once } from 'node:events'
import net from 'node:net'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import t from 'tap'
import { dialRequest, KeepAliveAgent, responseTo } from '../../../src/lib/http/dial-request.js'
import { listening } from '../../support/listening.js'
import { until } from '../../support/until.js'

for (const isPooled of [false, true])
  t.test(`a response that arrives before the request is read; pooled: ${isPooled}`, async t => {
    const server = net.createServer()
    const target = { host: '127.0.0.1', port: await listening(t, server) }
    const socket = net.connect(target)
    const [[peer]] = (await Promise.all([once(server, 'connection'), once(socket, 'connect')])) as [[net.Socket], []]
    const request = dialRequest(target, isPooled ? { agent: new KeepAliveAgent() } : {}, (_, done) => {
      setImmediate(() => {
        // On loopback, the write delivers its bytes before it returns.
        peer.resume().end('HTTP/1.1 200 OK\r\n\r\nearly')
        done(socket)
      })
      return () => socket.destroy()
    })
    t.equal(await text(await responseTo(request)), 'early')
  })

t.test('a request ends with its body, if that is destroyed after an early response', async t => {
  const server = net.createServer(peer => peer.resume().write('HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n'))
  const request = dialRequest({ host: '127.0.0.1', port: await listening(t, server) }, { method: 'PUT' })
  const body = new PassThrough()
  body.write('the start')
  t.equal((await responseTo(request, body)).statusCode, 403)
  body.destroy()
  await until('the request has ended', () => request.destroyed)
})
