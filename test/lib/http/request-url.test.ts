import { createServer, type RequestListener } from 'node:http'
import t, { type Test } from 'tap'
import { requestUrl } from '../../../src/lib/http/request-url.js'
import { listening } from '../../support/listening.js'

type Options = Partial<Parameters<typeof requestUrl>[1]>

async function requestFrom(t: Test, handler: RequestListener, options: Options = {}): ReturnType<typeof requestUrl> {
  const port = await listening(t, createServer(handler))
  const defaults = { method: 'GET', headers: {}, tls: {}, maxBytes: 100, signal: new AbortController().signal }
  return requestUrl(`http://127.0.0.1:${port}/a?b`, { ...defaults, ...options })
}

void t.test('a GET sends its body and the bytes of its headers, and a repeated header is a list', async t => {
  const echo: RequestListener = (request, response) => {
    t.match(request, { url: '/a?b', headers: { 'x-name': '\xc3\xa4', 'content-length': '2' } })
    request.pipe(response.writeHead(302, ['location', '/one', 'location', '/two']))
  }
  const { status, headers, body } = await requestFrom(t, echo, { headers: { 'x-name': '\xc3\xa4' }, body: 'ä' })
  t.strictSame([status, headers.location, body.toString()], [302, ['/one', '/two'], 'ä'])
})

void t.test('a request fails if the server switches to another protocol', async t => {
  const upgrade: RequestListener = (_, response) => {
    response.writeHead(101, { connection: 'upgrade', upgrade: 'other' }).flushHeaders()
  }
  await t.rejects(requestFrom(t, upgrade), /bad upgrade/)
})

void t.test('a request that is aborted during the response rejects with the reason', async t => {
  const stop = new AbortController()
  const stall: RequestListener = (_, response) => {
    response.write('a', () => {
      stop.abort(new Error('too slow'))
    })
  }
  await t.rejects(requestFrom(t, stall, { signal: stop.signal }), /too slow/)
})
