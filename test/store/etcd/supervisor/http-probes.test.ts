import { once } from 'node:events'
import http, { type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import t, { type Test } from 'tap'
import { queryPeerPort } from '../../../../src/store/etcd/supervisor/http-probes.js'

async function probe(t: Test, respond: (response: ServerResponse) => unknown, timeout = 30_000) {
  const server = http.createServer((_request, response) => void respond(response)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => {
    server.close().closeAllConnections()
  })
  return queryPeerPort({ host: '127.0.0.1', port: (server.address() as AddressInfo).port }, timeout)
}

void t.test('probing an etcd peer port returns the cluster ID and the members', async t => {
  const body = '[{"id":18446744073709551615,"name":"a","peerURLs":["http://a:2380"]}]'
  t.strictSame(await probe(t, response => response.setHeader('X-Etcd-Cluster-ID', 'c1').end(body)), {
    cluster: 'c1',
    members: [{ id: 'ffffffffffffffff', name: 'a', peerUrls: ['http://a:2380'], learner: false }],
  })
})

void t.test('probing an etcd peer port returns nothing if the response fails, is oversized or is late', async t => {
  t.equal(await probe(t, response => response.writeHead(500).end('[]')), undefined, 'error status')
  t.equal(await probe(t, response => response.destroy()), undefined, 'closed connection')
  t.equal(await probe(t, response => response.end('[]'.padEnd(2_000_000))), undefined, 'oversized')
  t.equal(await probe(t, () => undefined, 50), undefined, 'no response')
  t.equal(await probe(t, response => response.write('[]'), 50), undefined, 'unfinished body')
})
