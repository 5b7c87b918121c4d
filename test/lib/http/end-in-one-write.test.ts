import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t from 'tap'
import { endInOneWrite, maxSingleWriteBytes } from '../../../src/lib/http/end-in-one-write.js'

const everyByte = (length: number): Buffer => Buffer.from(Array.from({ length }, (_, at) => at % 256))

void t.test('endInOneWrite sends any HTTP body intact, and a short body in one write with the headers', async t => {
  const writes: number[] = []
  const server = http.createServer((request, response) => {
    const body = everyByte(Number(request.url?.slice(1)))
    const calls = t.capture(request.socket, 'write', request.socket.write.bind(request.socket))
    endInOneWrite(response.writeHead(200, { 'Content-Length': body.length, 'Connection': 'close' }), body)
    writes.push(calls().length)
  })
  t.teardown(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  for (const length of [0, 4, 256, maxSingleWriteBytes, maxSingleWriteBytes + 1])
    t.ok(everyByte(length).equals(Buffer.from(await (await fetch(`${url}/${length}`)).arrayBuffer())), `${length}`)
  t.strictSame(writes.slice(0, 3), [1, 1, 1])
  t.equal((await fetch(`${url}/4`, { method: 'HEAD' })).headers.get('content-length'), '4')
})
