import { once } from 'node:events'
import http from 'node:http'
import net, { type AddressInfo } from 'node:net'
import type { Test } from 'tap'
import { createRpcClient, type RpcServerOptions } from '../../../../src/cluster/rpc/index.js'
import type { ServedResponse } from '../../../../src/lib/http/messages.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { testIdentity } from '../../../support/identity.js'
import { testRpcServer } from '../../../support/rpc-server.js'
import { noRequirements } from '../../../support/rpc-without-acls.js'

async function listen(server: net.Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

/**
 * A server that holds each request with `held` in its path, and a client on a fake clock. `links` are the connections
 * between them, which a test can pause. The HTTP server at `frontPort` forwards through the client.
 */
export async function linkedAgents(
  t: Test,
  { isSecured = false, ...options }: Partial<RpcServerOptions> & { isSecured?: boolean } = {},
) {
  const clock = new FakeClock()
  const identity = testIdentity()
  const server = testRpcServer({ clock, ...(isSecured && { secured: { identity, handshakeMs: 60_000 } }), ...options })
  const held: ServedResponse[] = []
  server.handle('test/beat', noRequirements, () => Promise.resolve('ok'))
  server.serveApi(({ url = '' }, response) => (url.includes('held') ? held.push(response) : response.end('ok')))
  await server.start()
  const { lan } = server.ports
  const links: net.Socket[] = []
  const network = { isFrozen: false }
  const relay = net.createServer({ noDelay: true }, link => {
    const upstream = net.connect({ port: lan, host: '127.0.0.1', noDelay: true })
    for (const [from, to] of [
      [link, upstream],
      [upstream, link],
    ] as const)
      from
        .on('error', () => undefined)
        .on('close', () => to.end())
        .pipe(to)
    if (network.isFrozen) link.pause()
    links.push(link)
  })
  const address = `127.0.0.1:${await listen(relay)}`
  const client = createRpcClient({ clock, ...(isSecured && { secured: { identity, trusted: 'agents' } }) })
  const front = http.createServer((request, response) => {
    void client.proxy(address, request, response).then(isDone => isDone || response.writeHead(502).end())
  })
  t.teardown(async () => {
    client.close()
    front.close().closeAllConnections()
    for (const link of links) link.destroy()
    relay.close()
    await server.close()
  })
  return {
    server,
    client,
    clock,
    identity,
    address,
    links,
    network,
    held,
    frontPort: await listen(front),
    beat: () => client.call(address, 'test/beat', {}, { mayRetry: true, timeout: 10_000 }),
    get: (target: string, signal = new AbortController().signal) =>
      client.request(address, { method: 'GET', target }, signal),
    put: (target: string) => client.request(address, { method: 'PUT', target }, new AbortController().signal),
  }
}
