import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t, { type Test } from 'tap'
import { systemClock } from '../../../src/lib/async/clock.js'
import { takeBufferedBody } from '../../../src/lib/http/buffered-body.js'
import { encodePart, PartReader } from '../../../src/cluster/rpc/batch-format.js'
import {
  createRpcClient,
  type BatchHandler,
  type RpcServer,
  type CompleteResponse,
} from '../../../src/cluster/rpc/index.js'
import { sendRequest, type TestRequestOptions } from '../../http/support/send-request.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { until } from '../../support/until.js'
import { listening } from '../../support/listening.js'

interface Server {
  readonly port: RpcServer
  readonly address: string
  /** The requests that arrived outside a batch. */
  readonly alone: string[]
}

/** A server that responds to unbatched requests with the body `alone`. */
async function open(t: Test, reader: BatchHandler): Promise<Server> {
  const port = testRpcServer()
  const alone: string[] = []
  port.serveApi((request, response) => {
    alone.push(request.url ?? '')
    response.end('alone')
  }, reader)
  await port.start()
  t.teardown(() => port.close())
  return { port, address: `127.0.0.1:${port.ports.lan}`, alone }
}

/** Sends several requests to an agent, which forwards them in the same event loop turn. */
type Get = (targets: readonly string[], options?: TestRequestOptions) => readonly Promise<string>[]

async function openAgent(t: Test, address: string): Promise<Get> {
  const client = createRpcClient({ clock: systemClock })
  let awaited = 0
  let arrived: (() => void)[] = []
  const agent = http.createServer((request, response) => {
    const forward = (): void => {
      const options = { mayBatch: true, requestHeaders: ['muster-agent', 'c1'], responseHeaders: ['X-Agent', 'c1'] }
      const body = takeBufferedBody(request)
      void client.proxy(address, request, response, { ...options, ...(body && { body }) }).then(isDone => {
        if (!isDone) response.writeHead(502).end()
      })
    }
    arrived.push(forward)
    if (arrived.length < awaited) return
    const all = arrived
    arrived = []
    // By then the body of the last request is buffered too.
    setImmediate(() => {
      for (const one of all) one()
    })
  })
  await new Promise<void>(resolve => agent.listen(0, '127.0.0.1', resolve))
  t.teardown(() => {
    client.close()
    agent.closeAllConnections()
    agent.close()
  })
  const { port } = agent.address() as AddressInfo
  return (targets, options) => {
    awaited = targets.length
    return targets.map(async target => {
      const { status, headers, bytes } = await sendRequest(port, target, options)
      return [status, headers['x-agent'], headers['x-index'], bytes.toString('latin1')].join(' ')
    })
  }
}

const textResponse = (text: string, status = 200): CompleteResponse => {
  const bytes = Buffer.from(text, 'latin1')
  return { status, headers: ['X-Index', '7', 'Content-Length', String(bytes.length)], bytes }
}

void t.test(
  'HTTP reads that arrive in one event loop turn are forwarded in one batch, and each client gets its own response',
  async t => {
    const seen = new Set<http.ServerResponse>()
    const headers: (readonly string[])[] = []
    const { address, alone } = await open(t, ({ target, headers: own }, { port, response }) => {
      seen.add(response)
      headers.push(own)
      const number = Number(target.slice('/v1/kv/'.length))
      const found = textResponse(`${port} \u00ff\n${'x'.repeat(number * 300)}${number}`, number % 2 === 0 ? 200 : 404)
      // Some responses are ready immediately, and others later.
      return number % 3 === 0 ? found : Promise.resolve(found)
    })
    const get = await openAgent(t, address)
    const numbers = Array.from({ length: 50 }, (_, i) => i)
    const responses = await Promise.all(
      get(
        numbers.map(number => `/v1/kv/${number}`),
        {
          headers: {
            'X-Consul-Token': 'abc',
            'Connection': 'close, x-mine, x-consul-token',
            'X-Mine': '1',
            'X-Forwarded-For': '::9',
            'Muster-Agent': 'forged',
          },
        },
      ),
    )
    t.strictSame(
      responses,
      numbers.map(one => `${one % 2 === 0 ? 200 : 404} c1 7 lan \u00ff\n${'x'.repeat(one * 300)}${one}`),
    )
    t.equal(seen.size, 1, 'in one request')
    const sent = ['x-consul-token', 'abc', 'x-forwarded-for', '::9, 127.0.0.1', 'muster-agent', 'c1']
    t.strictSame(
      headers[0],
      sent,
      'client headers are forwarded, except hop-by-hop headers and those that the agent sets',
    )
    t.strictSame(alone, [])
  },
)

void t.test('a slow read does not delay the other reads that are forwarded to a server in the same batch', async t => {
  let release = (): void => undefined
  const { address } = await open(t, ({ target }) => {
    if (target !== '/v1/kv/slow') return textResponse(target)
    return new Promise(resolve => {
      release = () => {
        resolve(textResponse('slow'))
      }
    })
  })
  const get = await openAgent(t, address)
  const [slow, ...others] = get(['/v1/kv/slow', '/v1/kv/a', '/v1/kv/b'])
  t.strictSame(await Promise.all(others), ['200 c1 7 /v1/kv/a', '200 c1 7 /v1/kv/b'])
  release()
  t.equal(await slow, '200 c1 7 slow')
})

void t.test(
  'a batched read that fails, has a large response or is declined is resent alone, and is not batched again',
  async t => {
    const seen: string[] = []
    const { address, alone } = await open(t, ({ target }) => {
      seen.push(target)
      if (target === '/v1/kv/failing') return Promise.reject(new Error('it failed'))
      return target === '/v1/kv/large' ? textResponse('x'.repeat(20_000)) : undefined
    })
    const get = await openAgent(t, address)
    const targets = ['/v1/kv/failing', '/v1/kv/large', '/v1/kv/other']
    for (const times of [1, 2]) {
      t.strictSame(await Promise.all(get(targets)), ['200 c1  alone', '200 c1  alone', '200 c1  alone'])
      t.strictSame(seen.sort(), targets, 'each target is batched only once')
      t.equal(alone.length, times * 3)
    }
  },
)

void t.test('a read forwarded in a batch is resent alone if its response is not valid HTTP', async t => {
  const wrong: readonly CompleteResponse[] = [
    { ...textResponse('a'), status: 99 },
    { ...textResponse('a'), status: 101 },
    { ...textResponse('a'), headers: ['a b', 'c'] },
    { ...textResponse('a'), headers: ['a', 'b\nc'] },
    { ...textResponse('a'), headers: ['a'] },
    { ...textResponse('a'), headers: ['Content-Length', '2'] },
    { ...textResponse('a'), headers: ['content-length', '0'] },
  ]
  const { address } = await open(t, ({ target }) => wrong[Number(target.slice('/v1/kv/'.length))])
  const get = await openAgent(t, address)
  const pending = get(
    wrong.map((_, i) => `/v1/kv/${i}`),
    { signal: AbortSignal.timeout(20_000) },
  )
  t.strictSame(
    await Promise.all(pending),
    wrong.map(() => '200 c1  alone'),
  )
})

void t.test(
  'when the connection of a forwarded batch breaks, complete responses are delivered and the rest get a 502',
  async t => {
    const { address, alone } = await open(t, ({ target }, { response }) => {
      if (target === '/v1/kv/whole') return textResponse('whole')
      // By then the first part has been written.
      return new Promise(() => {
        setImmediate(() => {
          setImmediate(() =>
            response.write('[{"at":1,"status":200,"headers":[],"length":4}]\nha', () => response.destroy()),
          )
        })
      })
    })
    const get = await openAgent(t, address)
    t.strictSame(await Promise.all(get(['/v1/kv/whole', '/v1/kv/half'])), ['200 c1 7 whole', '502   '])
    t.strictSame(alone, [])
  },
)

void t.test(
  'small forwarded writes share one RPC, each with its method and body; large ones are sent alone',
  async t => {
    const batches = new Set<http.ServerResponse>()
    const { address, alone } = await open(t, ({ method, target, body }, { response }) => {
      batches.add(response)
      return textResponse(`${method} ${target} ${body.toString('hex')}`)
    })
    const send = await openAgent(t, address)
    const targets = ['/v1/kv/a', '/v1/kv/b']
    const put = { method: 'PUT', body: '\u0000\u00ff"' }
    t.strictSame(await Promise.all(send(targets, put)), [
      '200 c1 7 PUT /v1/kv/a 00c3bf22',
      '200 c1 7 PUT /v1/kv/b 00c3bf22',
    ])
    t.strictSame(await Promise.all(send(targets, { method: 'DELETE' })), [
      '200 c1 7 DELETE /v1/kv/a ',
      '200 c1 7 DELETE /v1/kv/b ',
    ])
    t.equal(batches.size, 2)
    await Promise.all(send(targets, { method: 'PUT', body: 'x'.repeat(4097) }))
    t.strictSame(alone.sort(), targets)
  },
)

void t.test('a write that was forwarded in a batch is never resent if the server may have applied it', async t => {
  const { address, alone } = await open(t, ({ target }, { response }) => {
    const [, , , name] = target.split('/')
    if (name === 'large') return textResponse('x'.repeat(20_000))
    if (name === 'failing') return Promise.reject(new Error('it failed'))
    if (name === 'invalid') return { ...textResponse('a'), status: 99 }
    if (name === 'not-run') return undefined
    setImmediate(() => (name === 'cut' ? response.destroy() : response.end()))
    return new Promise(() => undefined)
  })
  const send = await openAgent(t, address)
  const put = (...names: string[]): Promise<string[]> =>
    Promise.all(
      send(
        names.map(name => `/v1/kv/${name}`),
        { method: 'PUT', body: 'v' },
      ),
    )
  const unknown = /^500 .*may or may not have been applied/s
  t.match(await put('large', 'failing', 'invalid', 'not-run'), [/^200 c1 7 x{20000}$/, unknown, unknown, /alone$/])
  t.match(await put('cut/1', 'cut/2'), [unknown, unknown])
  t.match(await put('ended/1', 'ended/2'), [unknown, unknown])
  t.strictSame(alone, ['/v1/kv/not-run'])
})

void t.test('a batch of forwarded writes that the server never accepted can be retried on another server', async t => {
  const { address, port } = await open(t, () => textResponse('late'))
  const put = { method: 'PUT', body: 'v' }
  await port.drain()
  t.strictSame(await Promise.all((await openAgent(t, address))(['/v1/kv/a', '/v1/kv/b'], put)), ['502   ', '502   '])
  await port.close()
  t.strictSame(await Promise.all((await openAgent(t, address))(['/v1/kv/a', '/v1/kv/b'], put)), ['502   ', '502   '])
})

void t.test('writes are forwarded unbatched to a server of an earlier release', async t => {
  const seen: string[] = []
  const earlier = http.createServer(({ url = '' }, response) => {
    seen.push(url)
    response.writeHead(url.startsWith('/rpc/') ? 404 : 200).end('true')
  })
  const send = await openAgent(t, `127.0.0.1:${await listening(t, earlier)}`)
  for (let round = 0; round < 2; round++)
    t.strictSame(await Promise.all(send(['/v1/kv/a', '/v1/kv/a'], { method: 'PUT', body: 'v' })), [
      '200 c1  true',
      '200 c1  true',
    ])
  t.strictSame(seen, ['/rpc/writes', '/v1/kv/a', '/v1/kv/a', '/v1/kv/a', '/v1/kv/a'])
})

void t.test(
  'a batch of forwarded requests is canceled at the server once all its HTTP clients have disconnected',
  async t => {
    const [come, closed]: [string[], string[]] = [[], []]
    const { address } = await open(t, ({ target }, { response }) => {
      come.push(target)
      response.once('close', () => closed.push(target))
      return new Promise(() => undefined)
    })
    const get = await openAgent(t, address)
    const gone = new AbortController()
    const pending = get(['/v1/kv/a', '/v1/kv/b'], { signal: gone.signal })
    const outcomes = Promise.allSettled(pending)
    await until('both requests have arrived', () => come.length === 2)
    gone.abort()
    await outcomes
    await until('the server has seen the disconnect', () => closed.length === 2)
  },
)

void t.test('a stopping agent rejects a batch of forwarded requests, so that they can go to another agent', async t => {
  const { address, port, alone } = await open(t, () => textResponse('late'))
  await port.drain()
  const get = await openAgent(t, address)
  t.strictSame(await Promise.all(get(['/v1/kv/a', '/v1/kv/b'])), ['502   ', '502   '])
  t.strictSame(alone, [])
})

void t.test(
  'responses to a batch of forwarded requests are parsed at any chunk size, and malformed batches are rejected',
  async t => {
    const parts = [
      encodePart(
        new Map([
          [2, textResponse('two')],
          [0, undefined],
        ]),
      ),
      encodePart(
        new Map([
          [1, textResponse('\n[\u00ff')],
          [3, textResponse('')],
        ]),
      ),
    ]
    const all = Buffer.concat(parts)
    for (let size = 1; size <= all.length; size++) {
      const taken: string[] = []
      const reader = new PartReader((at, found) => taken.push(`${at} ${found?.bytes.toString('latin1') ?? 'alone'}`))
      for (let from = 0; from < all.length; from += size) reader.read(all.subarray(from, from + size))
      t.strictSame(taken, ['2 two', '0 alone', '1 \n[\u00ff', '3 '], `${size} bytes at a time`)
    }
    const reader = new PartReader(() => undefined)
    const wrong = [
      '{}',
      '[1]',
      '[{"at":"0"}]',
      '[{"at":0,"status":200,"headers":[1],"length":0}]',
      '[{"at":0,"status":200}]',
      '[{"at":0,"status":200,"headers":[],"length":0.5}]',
      '[{"at":0,"status":200,"headers":[],"length":1e12}]',
    ]
    for (const line of [...wrong, '[{"at":0,"status":200,"headers":[],"length":-1}]'])
      t.throws(() => {
        reader.read(Buffer.from(`${line}\n`))
      }, line)
    const { address } = await open(t, () => textResponse('one'))
    const port = Number(address.split(':')[1])
    const tooMany = Array.from({ length: 65 }, () => ['/v1/kv/a', []])
    for (const body of [
      {},
      [1],
      [['/v1/kv/a']],
      [['/v1/kv/a', [1]]],
      [[1, []]],
      [['/v1/kv/a', [], 'PUT', '']],
      tooMany,
    ]) {
      const rejected = await sendRequest(port, '/rpc/reads', {
        method: 'POST',
        body,
        headers: { 'muster-protocol': '1-1' },
      })
      t.equal(rejected.status, 400, JSON.stringify(body).slice(0, 50))
    }
  },
)
