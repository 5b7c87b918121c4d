import { once } from 'node:events'
import net from 'node:net'
import t from 'tap'
import { errorCode } from '../../src/lib/errors.js'
import type { Forwarding } from '../../src/http/index.js'
import { until } from '../support/until.js'
import { serve } from './support/serve.js'

t.test('a client that half-closes its connection still gets a response, except to a blocking query', async t => {
  let gone = 0
  /** Responds only once the client's half of the connection is closed. */
  const servers: Forwarding['servers'] = {
    proxy: async (request, response) => {
      response.once('close', () => gone++)
      await until('the client has half-closed', () => request.socket.readableEnded)
      if (request.url?.includes('index') === true) await until('the connection closes', () => response.closed)
      else response.end('late')
      return true
    },
    request: () => Promise.resolve(undefined),
  }
  const { port } = await serve(t, { server: false, engine: 'none', hasNoRole: false }, { forward: { servers } })
  const send = async (path: string): Promise<string> => {
    const socket = net.connect({ port, host: '127.0.0.1', allowHalfOpen: true })
    socket.end(`GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`)
    let text = ''
    for await (const chunk of socket) text += String(chunk)
    return text
  }
  t.match(await send('/v1/kv/a'), /HTTP\/1\.1 200 OK[^]*late/)
  t.equal(await send('/v1/kv/a?index=1'), '')
  t.equal(gone, 2)
})

t.test('a slow read ends once its client has gone, but not if the client has only half-closed', async t => {
  const responses: Parameters<NonNullable<Forwarding['servers']>['proxy']>[1][] = []
  const servers: Forwarding['servers'] = {
    proxy: async (_request, response) => {
      responses.push(response)
      await once(response, 'close')
      return true
    },
    request: () => Promise.resolve(undefined),
  }
  const { port } = await serve(t, { server: false, engine: 'none', hasNoRole: false }, { forward: { servers } })
  const send = () =>
    net.connect({ port, host: '127.0.0.1', allowHalfOpen: true }).end('GET /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\n')

  let text = ''
  const reading = send().on('data', chunk => (text += String(chunk)))
  await until('the interim response arrives', () => text !== '' || reading.closed)
  responses[0]?.end('late')
  await until('the connection closes', () => reading.closed)
  t.match(text, /^HTTP\/1\.1 100 Continue\r\n\r\nHTTP\/1\.1 200 OK[^]*late/)

  const gone = send().on('finish', () => gone.destroy())
  const { socket } = (await until('the request arrives', () => responses[1])).req
  await until('the connection closes', () => socket.closed)
  t.match(errorCode(socket.errored), /^(?:EPIPE|ECONNRESET|ECONNABORTED)$/, 'a reset has closed it, not the timeout')
})
