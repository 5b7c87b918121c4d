import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import type { AddressInfo } from 'node:net'
import type { Test } from 'tap'
import t from 'tap'
import {
  createRpcClient,
  isUnreachable,
  wasNotSent,
  type RpcClient,
  type RpcServer,
  type RpcServerOptions,
} from '../../../src/cluster/rpc/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { MusterError } from '../../../src/lib/errors.js'
import { sendRequest } from '../../http/support/send-request.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { sendAsAgent } from '../../support/send-as-agent.js'
import { until } from '../../support/until.js'
import { noRequirements } from '../../support/rpc-without-acls.js'
import { failure } from './failure.js'

const loopback = { bind: '127.0.0.1', port: 0, allowed: [] }

async function open(
  t: Test,
  parts: Partial<RpcServerOptions> = {},
  register: (server: RpcServer) => void = () => undefined,
): Promise<{ server: RpcServer; lan: string; wan: string }> {
  const server = testRpcServer({
    lan: loopback,
    wan: loopback,
    ...parts,
  })
  register(server)
  await server.start()
  t.teardown(() => server.close())
  return { server, lan: `127.0.0.1:${server.ports.lan}`, wan: `127.0.0.1:${server.ports.wan}` }
}

function calls(t: Test): RpcClient {
  const client = createRpcClient({ clock: systemClock })
  t.teardown(() => {
    client.close()
  })
  return client
}

/**
 * An HTTP server that forwards all requests to `target()`, as an agent does. Responds with 502 if that is unreachable.
 */
async function front(t: Test, client: RpcClient, target: () => string): Promise<number> {
  const server = http.createServer((request, response) => {
    void client.proxy(target(), request, response, { requestHeaders: ['x-agent', 'c1'] }).then(done => {
      if (!done) response.writeHead(502).end(request.readableFlowing === null ? 'untouched' : 'touched')
    })
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.teardown(
    () =>
      new Promise<void>(resolve => {
        server.closeAllConnections()
        server.close(() => {
          resolve()
        })
      }),
  )
  return (server.address() as AddressInfo).port
}

void t.test('an RPC delivers its body to the handler and returns the response', async t => {
  const { lan } = await open(t, {}, server => {
    server.handle('test/echo', noRequirements, body => Promise.resolve(body))
    server.handle('test/nothing', noRequirements, () => Promise.resolve(undefined))
    server.handle('test/who', noRequirements, (_body, caller) => Promise.resolve(caller.address))
  })
  const client = calls(t)
  t.strictSame(await client.call(lan, 'test/echo', { a: [1, 'ä', null] }), { a: [1, 'ä', null] })
  t.equal(await client.call(lan, 'test/nothing', undefined), undefined)
  t.equal(await client.call(lan, 'test/who', undefined), '127.0.0.1')
  t.strictSame(
    await Promise.all(Array.from({ length: 200 }, (_, i) => client.call(lan, 'test/echo', i))),
    Array.from({ length: 200 }, (_, i) => i),
  )
})

void t.test('an RPC error reaches the caller with its code, status, message and hint', async t => {
  const { lan, wan } = await open(t, {}, server => {
    server.handle('test/refuse', noRequirements, () =>
      Promise.reject(new MusterError('X_REFUSED', 'no such thing "x"', { status: 404, hint: 'make one' })),
    )
    server.handle('test/break', noRequirements, () => Promise.reject(new TypeError('oops')))
    server.handle('test/small', { ...noRequirements, bodyLimit: 10 }, body => Promise.resolve(body))
    server.handle('test/both', { ...noRequirements, wan: true }, () => Promise.resolve('both'))
  })
  const client = calls(t)
  t.match(await failure(client.call(lan, 'test/refuse', {})), {
    code: 'X_REFUSED',
    status: 404,
    message: 'no such thing "x"',
    hint: 'make one',
  })
  t.match(await failure(client.call(lan, 'test/break', {})), { code: 'CLUSTER_INTERNAL', status: 500, message: 'oops' })
  t.match(await failure(client.call(lan, 'test/small', 'more than ten bytes')), {
    code: 'CLUSTER_TOO_LARGE',
    status: 413,
  })
  t.match(await failure(client.call(lan, 'test/other', {})), { code: 'CLUSTER_UNKNOWN_METHOD', status: 503 })
  t.match(
    await failure(client.call(wan, 'test/refuse', {})),
    { code: 'CLUSTER_UNKNOWN_METHOD' },
    'a LAN-only method is unknown on the WAN port',
  )
  t.equal(await client.call(wan, 'test/both', {}), 'both')
})

void t.test('a peer with an incompatible protocol version is rejected with a clear error on both sides', async t => {
  const { server, lan } = await open(t, {}, server => {
    server.handle('test/echo', noRequirements, body => Promise.resolve(body))
  })
  const { port } = new URL(`http://${lan}`)
  const stranger = await sendRequest(Number(port), '/v1/agent/self')
  t.equal(stranger.status, 400)
  t.match(stranger.body, /the HTTP API is on port 8500/)
  const echo = (range: string) =>
    sendAsAgent(lan, 'POST', '/rpc/test/echo', { body: '1', headers: { 'muster-protocol': range } })
  t.match(JSON.parse((await echo('7-9')).body), {
    code: 'CLUSTER_PROTOCOL',
    message: /speaks versions 7 to 9 .* this one 1 to 1/,
  })
  t.strictSame(await echo('1-9'), { status: 200, body: '1' }, 'overlapping version ranges are accepted')

  const other = http.createServer((_request, response) => {
    response.end('{}')
  })
  await new Promise<void>(resolve => other.listen(0, '127.0.0.1', resolve))
  t.teardown(() => {
    other.closeAllConnections()
    other.close()
  })
  t.match(await failure(calls(t).call(`127.0.0.1:${(other.address() as AddressInfo).port}`, 'test/echo', 1)), {
    code: 'CLUSTER_UNREACHABLE',
    message: /does not speak muster's protocol/,
  })
  t.ok(server.ports.wan > 0)
})

void t.test('an agent that speaks only HTTP/1.1 is not served or called, and both errors give the way out', async t => {
  const log = new RecordingLog()
  const { server } = await open(t, { log }, server => {
    server.handle('test/echo', noRequirements, () => Promise.resolve(t.fail('the RPC has run')))
    server.serveApi(() => t.fail('the request was served'))
  })
  const headers = { 'muster-protocol': '1-1' }
  for (const path of ['/rpc/test/echo', '/v1/kv/a'])
    t.match(await sendRequest(server.ports.lan, path, { method: 'PUT', headers, body: '1' }), {
      status: 503,
      body: /older than \d.*stop all agents and upgrade them together/s,
    })
  t.strictSame(log.messages('warn'), ['rejected agent connection'])

  const methods: unknown[] = []
  const outdated = http.createServer((request, response) => {
    methods.push(request.method)
    response.writeHead(204, headers).end()
  })
  await new Promise<void>(resolve => outdated.listen(0, '127.0.0.1', resolve))
  t.teardown(() => outdated.close())
  const error = await failure(calls(t).call(`127.0.0.1:${(outdated.address() as AddressInfo).port}`, 'test/echo', 1))
  t.match(error, { message: /older than \d/, hint: /stop all agents and upgrade them together/ })
  t.strictSame([wasNotSent(error), methods], [true, ['HEAD']])
})

void t.test('an RPC that was never sent is distinguished from one that got no response', async t => {
  const { server, lan } = await open(t, {}, server => {
    server.handle('test/echo', noRequirements, body => Promise.resolve(body))
    server.handle('test/hang', noRequirements, () => new Promise(() => undefined))
  })
  const client = calls(t)
  const closed = await open(t)
  await closed.server.close()
  const rejected = await failure(client.call(closed.lan, 'test/echo', 1))
  t.ok(isUnreachable(rejected))
  t.ok(wasNotSent(rejected), 'a closed port')
  await client.call(lan, 'test/echo', 1)
  const slow = await failure(client.call(lan, 'test/hang', 1, { timeout: 200 }))
  t.ok(isUnreachable(slow))
  t.notOk(wasNotSent(slow), 'a timeout')
  const controller = new AbortController()
  const given = failure(client.call(lan, 'test/hang', 1, { signal: controller.signal }))
  controller.abort()
  t.match(await given, { code: 'CLUSTER_ABORTED' })
  await server.close()
})

void t.test('an RPC handler is notified when its caller disconnects', async t => {
  let startedCalls = 0
  let gone = 0
  const { lan } = await open(t, {}, server => {
    server.handle(
      'test/wait',
      noRequirements,
      (_body, { aborted }) =>
        new Promise(resolve => {
          startedCalls++
          aborted.addEventListener('abort', () => {
            gone++
            resolve(0)
          })
        }),
    )
  })
  const controller = new AbortController()
  const call = failure(calls(t).call(lan, 'test/wait', 1, { signal: controller.signal, timeout: 60_000 }))
  await until('the handler has started', () => startedCalls === 1)
  controller.abort()
  await call
  await until('the handler is notified', () => gone === 1)
})

void t.test('the cluster ports accept only allowed networks, and limit the connections per address', async t => {
  const log = new RecordingLog()
  const { lan, wan, server } = await open(
    t,
    { wan: { ...loopback, allowed: ['10.0.0.0/8'] }, connectionsPerClient: 3, log },
    server => {
      server.handle('test/both', { ...noRequirements, wan: true }, () => Promise.resolve('both'))
    },
  )
  const client = calls(t)
  t.equal(await client.call(lan, 'test/both', 1), 'both')
  t.ok(isUnreachable(await failure(client.call(wan, 'test/both', 1))))
  const sockets = Array.from({ length: 5 }, () => net.connect(Number(lan.split(':')[1]), '127.0.0.1'))
  let cut = 0
  for (const socket of sockets)
    socket
      .on('error', () => undefined)
      .on('close', () => {
        cut++
      })
  await until('connections above the limit are closed', () => cut >= 2)
  t.match(log.lines.at(-1), { level: 'warn', fields: { remedy: /raise limits.rpc_max_conns_per_client/ } })
  server.setConnectionLimit(0)
  const another = net.connect(Number(lan.split(':')[1]), '127.0.0.1')
  another.write('GET /nothing HTTP/1.1\r\nHost: x\r\n\r\n')
  const [firstChunk] = (await once(another, 'data')) as [Buffer]
  t.match(firstChunk.toString(), /^HTTP/, 'without a limit all are served')
  another.destroy()
  for (const socket of sockets) socket.destroy()
})

void t.test('an agent whose cluster port is already in use fails with an error that names the address', async t => {
  const { server } = await open(t)
  const second = testRpcServer({
    lan: { ...loopback, port: server.ports.lan },
    wan: { ...loopback, port: -1 },
  })
  t.match(await failure(second.start()), {
    code: 'CLUSTER_LISTEN',
    message: new RegExp(`cannot listen for agents \\(the cluster port\\) on 127.0.0.1:${server.ports.lan}`),
    hint: /ports.serf_lan/,
  })
  const off = await open(t, { wan: { ...loopback, port: -1 } })
  t.equal(off.server.ports.wan, 0)
})

void t.test('API requests are forwarded to another agent, and their responses are streamed back', async t => {
  const seen: http.IncomingHttpHeaders[] = []
  const { lan } = await open(t, {}, server => {
    server.serveApi((request, response) => {
      seen.push(request.headers)
      if (request.url === '/v1/upload') {
        let bytes = 0
        request
          .on('data', (chunk: Buffer) => {
            bytes += chunk.length
          })
          .on('end', () => {
            response
              .writeHead(201, ['X-Consul-Index', '7', 'Keep-Alive', 'timeout=9', 'Muster-Secret', 'x'])
              .end(String(bytes))
          })
      } else if (request.url === '/v1/stream') {
        response.writeHead(200).write('one\n')
      } else response.end(`${request.method} ${request.url}`)
    })
  })
  const client = calls(t)
  const port = await front(t, client, () => lan)
  t.equal((await sendRequest(port, '/v1/kv/a?b=%20c')).body, 'GET /v1/kv/a?b=%20c')
  const upload = await sendRequest(port, '/v1/upload', {
    method: 'PUT',
    body: Buffer.alloc(3_000_000),
    headers: {
      'expect': '100-continue',
      'connection': 'keep-alive, x-mine, x-consul-token',
      'x-mine': '1',
      'X-Agent': '',
      'X-Consul-Token': 'abc',
      'muster-hops': '0',
    },
  })
  t.equal(upload.status, 201)
  t.equal(upload.body, '3000000')
  t.equal(upload.headers['x-consul-index'], '7')
  t.match(seen.at(-1), { 'x-consul-token': 'abc', 'x-forwarded-for': '127.0.0.1', 'muster-hops': '1' })
  t.equal(seen.at(-1)?.['x-agent'], 'c1', "the agent's header replaces the client's")
  t.equal(seen.at(-1)?.expect, undefined)
  t.equal(seen.at(-1)?.['x-mine'], undefined, 'headers named in Connection are not forwarded')

  const chunked = http.request({ host: '127.0.0.1', port, path: '/v1/upload', method: 'PUT', agent: false })
  const responseBody = new Promise<string>(resolve =>
    chunked.on('response', response => {
      response.on('data', (chunk: Buffer) => {
        resolve(chunk.toString())
      })
    }),
  )
  chunked.write('12345')
  chunked.end('67')
  t.equal(await responseBody, '7', 'a body of unknown length')

  const got = await client.request(lan, { method: 'GET', target: '/v1/upload' }, new AbortController().signal)
  t.strictSame(got, { status: 201, index: '7', body: '0' })
  const put = await client.request(
    lan,
    { method: 'PUT', target: '/v1/upload', body: Buffer.from('12345') },
    new AbortController().signal,
  )
  t.strictSame(put, { status: 201, index: '7', body: '5' })
})

void t.test('a forwarded stream arrives as it is written, and ends when the client disconnects', async t => {
  let closed = false
  const { lan } = await open(t, {}, server => {
    server.serveApi((_request, response) => {
      response.writeHead(200).write('one\n')
      response.on('close', () => {
        closed = true
      })
    })
  })
  const port = await front(t, calls(t), () => lan)
  const stream = http.get({ host: '127.0.0.1', port, path: '/v1/agent/monitor', agent: false })
  stream.on('error', () => undefined)
  const first = await new Promise<string>(resolve =>
    stream.on('response', response => {
      response
        .on('data', (chunk: Buffer) => {
          resolve(chunk.toString())
        })
        .on('error', () => undefined)
    }),
  )
  t.equal(first, 'one\n')
  stream.destroy()
  await until('the server has seen the disconnect', () => closed)
})

void t.test('a forwarded write may go to another server only if the first one never received it', async t => {
  const dead = await open(t)
  await dead.server.close()
  const port = await front(t, calls(t), () => dead.lan)
  const rejected = await sendRequest(port, '/v1/kv/a', { method: 'PUT', body: 'value' })
  t.strictSame([rejected.status, rejected.body], [502, 'untouched'])

  const breaking = await open(t, {}, server => {
    server.serveApi((request, response) => {
      request.resume().on('end', () => {
        if (request.url === '/v1/half') {
          response.writeHead(200, { 'content-length': 10 }).write('half')
          setImmediate(() => {
            response.destroy()
          })
        } else response.destroy()
      })
    })
  })
  const second = await front(t, calls(t), () => breaking.lan)
  t.equal((await sendRequest(second, '/v1/kv/a')).status, 502, 'a GET changes nothing and may be retried')
  const lost = await sendRequest(second, '/v1/kv/a', { method: 'PUT', body: 'value' })
  t.equal(lost.status, 500)
  t.match(lost.body, /before it responded/)
  await t.rejects(
    sendRequest(second, '/v1/half', { method: 'PUT', body: 'value' }),
    'a truncated response reaches the client as an error',
  )
})

void t.test('a forwarded response arrives byte for byte, whatever its length', async t => {
  const bodies = new Map<string, Buffer>([
    ['/v1/kv/none', Buffer.alloc(0)],
    ['/v1/kv/every-byte', Buffer.from(Array.from({ length: 1024 }, (_, i) => i % 256))],
    ['/v1/kv/at-the-limit', Buffer.alloc(16 * 1024, 'ä')],
    ['/v1/kv/long', Buffer.alloc(300_000, 'ö')],
  ])
  const { lan } = await open(t, {}, server => {
    server.serveApi((request, response) => {
      const body = bodies.get(request.url ?? '') ?? Buffer.alloc(0)
      response.writeHead(200, { 'Content-Length': body.length, 'X-Name': 'caf\u00e9' }).end(body)
    })
  })
  const port = await front(t, calls(t), () => lan)
  for (const [path, body] of bodies) {
    const reply = await sendRequest(port, path)
    t.ok(reply.bytes.equals(body), path)
    t.equal(reply.headers['content-length'], String(body.length), path)
    t.equal(reply.headers['x-name'], 'caf\u00e9', path)
  }
})

void t.test('a forwarding loop is stopped with status 508 after four agents', async t => {
  const client = calls(t)
  let lan = ''
  const opened = await open(t, {}, server => {
    server.serveApi((request, response) => {
      void client.proxy(lan, request, response)
    })
  })
  lan = opened.lan
  const port = await front(t, client, () => lan)
  const reply = await sendRequest(port, '/v1/kv/a')
  t.equal(reply.status, 508)
  t.match(reply.body, /more than 4 agents/)
})
