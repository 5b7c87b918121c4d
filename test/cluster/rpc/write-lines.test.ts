import { getEventListeners } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t from 'tap'
import { writeLines } from '../../../src/cluster/rpc/write-lines.js'
import { unrestrictedPeer } from '../../support/rpc-without-acls.js'

t.test('an RPC response stream that repeatedly waits for a slow reader leaks no event listeners', async t => {
  const aborted = new AbortController()
  const line = Buffer.from(`${'x'.repeat(1 << 20)}\n`)
  let waits = 0
  const writes: Promise<void>[] = []
  const server = http.createServer((_request, response) => {
    writes.push(
      writeLines(
        response,
        async (_body, _caller, sink) => {
          while (waits < 30) {
            if (sink.sendLine(line)) continue
            waits++
            await sink.drained()
          }
          t.equal(getEventListeners(aborted.signal, 'abort').length, 0)
          t.equal(response.listenerCount('drain'), 0)
        },
        undefined,
        { ...unrestrictedPeer, address: '', aborted: aborted.signal },
      ),
    )
  })
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(() => {
    server.close()
  })
  const fetched = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  const body = await fetched.arrayBuffer()
  await Promise.all(writes)
  t.equal(body.byteLength % line.length, 0)
  t.equal(waits, 30)
})
