import net from 'node:net'
import t from 'tap'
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
  t.match(await send('/v1/kv/a'), /^HTTP\/1\.1 200 OK[^]*late/)
  t.equal(await send('/v1/kv/a?index=1'), '')
  t.equal(gone, 2)
})
