import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t, { type Test } from 'tap'
import { systemClock, type Clock } from '../../../src/lib/async/clock.js'
import { createRpcClient, isUnreachable, type RpcClient, type RpcServer } from '../../../src/cluster/rpc/index.js'
import { sendRequest } from '../../http/support/send-request.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { until } from '../../support/until.js'

/** This clock never advances, so nothing times out however long the test takes. */
const clock: Clock = { ...systemClock, monotonic: () => 0 }

interface Server {
  readonly port: RpcServer
  readonly address: string
  /** The received requests, with their bodies. */
  readonly seen: string[]
  /** Responses are delayed until this is called. */
  release: () => void
}

/** A server that responds to each request with its name. */
async function open(t: Test, name: string): Promise<Server> {
  const port = testRpcServer({ clock })
  const seen: string[] = []
  let release = (): void => undefined
  const released = new Promise<void>(resolve => {
    release = resolve
  })
  port.serveApi((request, response) => {
    let body = ''
    request
      .on('data', (chunk: Buffer) => {
        body += chunk.toString()
      })
      .on('end', () => {
        seen.push(`${request.method} ${body}`)
        void released.then(() => response.end(name))
      })
  })
  await port.start()
  t.teardown(() => port.close())
  return { port, address: `127.0.0.1:${port.ports.lan}`, seen, release }
}

/** An agent that forwards requests to the first server that accepts them. */
async function openAgent(t: Test, client: RpcClient, servers: readonly Server[]): Promise<number> {
  const agent = http.createServer((request, response) => {
    const forward = async (): Promise<void> => {
      for (const { address } of servers) if (await client.proxy(address, request, response)) return
      response.writeHead(502).end()
    }
    void forward()
  })
  await new Promise<void>(resolve => agent.listen(0, '127.0.0.1', resolve))
  t.teardown(
    () =>
      new Promise(resolve => {
        agent.closeAllConnections()
        agent.close(resolve)
      }),
  )
  return (agent.address() as AddressInfo).port
}

void t.test('a request that a stopping agent rejects is run by another agent, exactly once', async t => {
  const one = await open(t, 'one')
  const two = await open(t, 'two')
  two.release()
  const client = createRpcClient({ clock })
  t.teardown(() => {
    client.close()
  })
  const port = await openAgent(t, client, [one, two])
  const put = (body: string) => sendRequest(port, '/v1/kv/a', { method: 'PUT', body })

  const early = put('early')
  await until('the write is in flight', () => one.seen.length === 1)
  let isDone = false
  const retired = one.port.drain().then(() => {
    isDone = true
  })
  t.equal((await put('late')).body, 'two')
  const long = 'x'.repeat(600_000)
  t.equal((await put(long)).body, 'two')
  t.equal((await sendRequest(port, '/v1/kv/a')).body, 'two')
  t.strictSame(two.seen, ['PUT late', `PUT ${long}`, 'GET '])
  t.notOk(isDone, 'it waits for the accepted write')
  one.release()
  t.equal((await early).body, 'one')
  await retired
  t.strictSame(one.seen, ['PUT early'])

  const pending = client.request(one.address, { method: 'GET', target: '/v1/kv/a' }, new AbortController().signal)
  t.ok(await pending.then(() => false, isUnreachable), "the agent's own requests are rejected too")
  await two.port.drain()
  t.equal((await put('nobody')).status, 502)
})

void t.test('a read that a stopping agent has not finished is repeated on another agent', async t => {
  const one = await open(t, 'one')
  const two = await open(t, 'two')
  two.release()
  const client = createRpcClient({ clock })
  t.teardown(() => {
    client.close()
  })
  const read = sendRequest(await openAgent(t, client, [one, two]), '/v1/kv/a')
  await until('the read is in flight', () => one.seen.length === 1)
  await one.port.drain()
  // The store closes next, so this agent could only respond with an error.
  one.release()
  t.equal((await read).body, 'two')
})
