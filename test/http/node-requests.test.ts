import type { ServedRequest, ServedResponse } from '../../src/lib/http/messages.js'
import t, { type Test } from 'tap'
import { upstreamRoute } from '../../src/cluster/index.js'
import { createRpcClient } from '../../src/cluster/rpc/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { testRpcServer } from '../support/rpc-server.js'
import { serve } from './support/serve.js'

/** An agent that forwards to one that records the requests, and responds as given. */
async function open(t: Test, respond: (response: ServedResponse) => void) {
  const received: ServedRequest[] = []
  const other = testRpcServer()
  other.serveApi((request, response) => {
    received.push(request)
    respond(response)
  })
  await other.start()
  const rpc = createRpcClient({ clock: systemClock })
  t.teardown(() => {
    rpc.close()
    return other.close()
  })
  const route = upstreamRoute(rpc, { addresses: () => [`127.0.0.1:${other.ports.lan}`] })
  const secrets: string[] = []
  const credentials = async (secret: string) => ['muster-decision', `number ${secrets.push(secret)}`]
  const agent = await serve(t, {}, { forward: { servers: route, owner: () => ({ route, credentials }) } })
  return { agent, received, secrets }
}

void t.test('a request for another node carries nothing that identifies the caller but its address', async t => {
  const { agent, received, secrets } = await open(t, response => response.end())
  const headers = {
    'X-Consul-Token': 'hush2',
    'Authorization': 'Bearer hush3',
    'Cookie': 'a=hush4',
    'X-Forwarded-For': 'hush5',
  }
  await agent.put('/v1/agent/service/maintenance/a%20b?node=c1&enable=true&reason=a%26b&%74oken=hush1', 'hush6', {
    headers,
  })
  t.strictSame(secrets, ['hush1'])
  t.match(received, [
    {
      url: '/v1/agent/service/maintenance/a%20b?node=c1&enable=true&reason=a%26b',
      headers: { 'muster-decision': 'number 1', 'x-forwarded-for': '127.0.0.1' },
    },
  ])
  t.match(received, [{ complete: true, readableLength: 0 }], 'it has no body')
  t.notMatch(received[0]?.rawHeaders.join(), 'hush')
})

void t.test("another node's agent can neither redirect the caller nor set its headers", async t => {
  const hostile = {
    'Location': 'http://192.0.2.1/',
    'Content-Type': 'text/html',
    'Set-Cookie': 'a=b',
    'X-Muster-Warning': 'w',
  }
  for (const [status, expected] of [
    [307, { status: 500, headers: { 'content-type': /^text\/plain/ } }],
    [200, { status: 200, headers: { 'content-type': 'application/json', 'x-muster-warning': 'w' } }],
    [404, { status: 404, headers: { 'content-type': /^text\/plain/, 'x-content-type-options': 'nosniff' } }],
  ] as const) {
    const { agent } = await open(t, response => response.writeHead(status, hostile).end('<script></script>'))
    const reply = await agent.get('/v1/agent/service/web?node=c1')
    t.match(reply, expected)
    t.strictSame([reply.headers.location, reply.headers['set-cookie']], [undefined, undefined])
  }
})

void t.test('the result of a blocking query for another node is read with a new decision', async t => {
  const { agent, received } = await open(t, response => response.end(`${received.length}`))
  t.equal((await agent.get('/v1/agent/service/web?node=c1&hash=a&token=secret')).body, '2')
  t.match(received[1], { url: '/v1/agent/service/web?node=c1', headers: { 'muster-decision': 'number 2' } })
})

void t.test('the headers that only agents may set are dropped on a public port', async t => {
  const { agent, received } = await open(t, response => response.end())
  const headers = {
    'Muster-Hops': '1',
    'MUSTER-DECISION': 'forged',
    'muster-agent': 'forged',
    'X-Forwarded-For': '192.0.2.7',
  }
  await agent.put('/v1/event/fire/deploy', '', { headers })
  t.match(received, [{ headers: { 'muster-hops': '1', 'x-forwarded-for': '192.0.2.7, 127.0.0.1' } }])
  t.notMatch(received[0]?.rawHeaders.join(), 'forged')
})
