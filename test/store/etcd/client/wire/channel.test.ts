import assert from 'node:assert/strict'
import type { ServerHttp2Stream } from 'node:http2'
import t from 'tap'
import { GrpcCall } from '../../../../../src/lib/grpc/call.js'
import { GrpcConnection } from '../../../../../src/lib/grpc/connection.js'
import { prefixed } from '../../../../../src/lib/grpc/message-reader.js'
import type { DialTarget } from '../../../../../src/lib/net/dial.js'
import fc from '../../../../support/fast-check.js'
import { channelTo, echo, hostile, introduction, node, respond } from './peers.js'

/** Long enough that only a hung call times out, even on a busy machine. */
const timeout = 120_000

/** Bytes that vary by position, so that reordered chunks are detected. */
const bytesOf = (length: number): Buffer => Buffer.from(Array.from({ length }, (_, i) => (i * 7 + (i >> 8)) & 255))

void t.test('gRPC messages of any size round-trip with any HTTP/2 window size and stream limit', async t => {
  for (const settings of [
    {},
    { initialWindowSize: 10, maxConcurrentStreams: 2 },
    { initialWindowSize: 5000, maxConcurrentStreams: 1, maxFrameSize: 100_000 },
  ]) {
    let open = 0
    let most = 0
    const endpoint = await node(t, settings, stream => {
      most = Math.max(most, ++open)
      const pieces: Buffer[] = []
      stream.on('data', (piece: Buffer) => {
        pieces.push(piece)
      })
      stream.on('end', () => {
        respond(stream, Buffer.concat(pieces))
        open--
      })
    })
    const channel = channelTo(t, endpoint)
    const windows = 1000 * (settings.initialWindowSize ?? Infinity)
    await fc.assert(
      fc.asyncProperty(
        fc.array(fc.oneof(fc.nat(100), fc.integer({ min: 16_000, max: 17_000 }), fc.nat(Math.min(200_000, windows))), {
          maxLength: 6,
        }),
        async lengths => {
          const sent = lengths.map(bytesOf)
          const received = await Promise.all(sent.map(bytes => channel.call(echo, bytes, { timeout })))
          assert.deepEqual(received, sent)
        },
      ),
      { numRuns: 15 },
    )
    t.ok(most <= (settings.maxConcurrentStreams ?? Infinity), `${most} at a time`)
  }
})

void t.test('a 40 MB gRPC response arrives completely, as one message or as a stream', async t => {
  const length = 40_000_000
  const large = Buffer.alloc(length, 'abcdefg')
  const endpoint = await node(t, {}, stream => {
    respond(stream, Buffer.concat([prefixed(large)]))
  })
  const channel = channelTo(t, endpoint)
  t.ok((await channel.call(echo, Buffer.alloc(0), { timeout })).equals(large))
  const messages: number[] = []
  const server = await node(t, {}, stream => {
    respond(stream, Buffer.concat(Array.from({ length: 40 }, () => prefixed(large.subarray(0, 1_000_000)))))
  })
  const error = await new Promise<Error | undefined>((resolve, reject) => {
    channelTo(t, server)
      .stream(echo, { data: ({ length }) => messages.push(length), end: resolve }, { timeout })
      .then(stream => {
        stream.write(Buffer.alloc(0))
      }, reject)
  })
  t.equal(error, undefined)
  t.strictSame(messages, Array(40).fill(1_000_000))
})

void t.test('the headers of a gRPC call do not depend on earlier calls', async t => {
  const received: unknown[] = []
  const endpoint = await node(t, {}, (stream, headers) => {
    received.push(Object.fromEntries(Object.entries(headers)))
    respond(stream, prefixed(Buffer.alloc(0)))
  })
  const channel = channelTo(t, endpoint)
  await channel.call(echo, Buffer.alloc(0), { timeout })
  await channel.call(echo, Buffer.alloc(0), { timeout, needsLeader: true })
  const plain = {
    ':method': 'POST',
    ':path': '/test/Echo',
    ':authority': 'localhost:80',
    ':scheme': 'http',
    'te': 'trailers',
    'content-type': 'application/grpc',
  }
  t.strictSame(received, [plain, { ...plain, hasleader: 'true' }])
})

void t.test('a percent-encoded grpc-message becomes the details of the error', async t => {
  const printable = fc.string({ minLength: 1, maxLength: 300 }).filter(text => !/^ | $/.test(text))
  const unicode = fc.string({ unit: 'grapheme', maxLength: 50 })
  let statusMessage = ''
  const endpoint = await node(t, {}, stream => {
    stream.respond({ ':status': 200, 'grpc-status': '9', 'grpc-message': statusMessage }, { endStream: true })
  })
  const channel = channelTo(t, endpoint)
  await fc.assert(
    fc.asyncProperty(fc.oneof(printable, unicode), async text => {
      statusMessage = encodeURIComponent(text)
      await assert.rejects(channel.call(echo, Buffer.alloc(0), { timeout }), { code: 9, details: text, sent: true })
    }),
    { numRuns: 100 },
  )
  statusMessage = '100 % of it'
  await t.rejects(channel.call(echo, Buffer.alloc(0), { timeout }), { code: 9, details: '100 % of it' })
})

void t.test('a reset or malformed response fails a gRPC call with the right code; the next call succeeds', async t => {
  for (const { what, reply, error } of [
    {
      what: 'REFUSED_STREAM',
      reply: (stream: ServerHttp2Stream): void => {
        stream.close(7)
      },
      error: { code: 14, sent: false },
    },
    {
      what: 'cancelled',
      reply: (stream: ServerHttp2Stream): void => {
        stream.close(8)
      },
      error: { code: 1, sent: true },
    },
    {
      what: 'an internal error',
      reply: (stream: ServerHttp2Stream): void => {
        stream.close(2)
      },
      error: { code: 13, sent: true },
    },
    {
      what: 'a 503 from a proxy',
      reply: (stream: ServerHttp2Stream): void => {
        stream.respond({ ':status': 503 })
        stream.end('<html>')
      },
      error: { code: 14, sent: true },
    },
    {
      what: 'an invalid grpc-status',
      reply: (stream: ServerHttp2Stream): void => {
        stream.respond({ ':status': 200, 'grpc-status': 'good' }, { endStream: true })
      },
      error: { code: 2, sent: true },
    },
    {
      what: 'two messages',
      reply: (stream: ServerHttp2Stream): void => {
        respond(stream, Buffer.concat([prefixed(Buffer.alloc(1)), prefixed(Buffer.alloc(1))]))
      },
      error: { code: 13, sent: true },
    },
    {
      what: 'no message',
      reply: (stream: ServerHttp2Stream): void => {
        respond(stream, Buffer.alloc(0))
      },
      error: { code: 13, sent: true },
    },
    {
      what: 'half a message',
      reply: (stream: ServerHttp2Stream): void => {
        respond(stream, prefixed(Buffer.alloc(100)).subarray(0, 50))
      },
      error: { code: 13, sent: true },
    },
    {
      what: 'a dropped connection',
      reply: (stream: ServerHttp2Stream): void => {
        stream.session?.destroy()
      },
      error: { code: 14, sent: true },
    },
  ]) {
    let broken = true
    const endpoint = await node(t, {}, stream => {
      if (broken) reply(stream)
      else respond(stream, prefixed(Buffer.from('well')))
    })
    const channel = channelTo(t, endpoint)
    await t.rejects(channel.call(echo, Buffer.alloc(0), { timeout }), { name: 'GrpcError', ...error }, what)
    broken = false
    t.strictSame(await channel.call(echo, Buffer.alloc(0), { timeout }), Buffer.from('well'), `${what}: the next call`)
  }
})

void t.test('after a GOAWAY, accepted gRPC calls complete and the others are reported as never sent', async t => {
  let sessions = 0
  const calls: ServerHttp2Stream[] = []
  const endpoint = await node(t, {}, stream => {
    if (calls.length === 0) sessions++
    calls.push(stream)
    if (calls.length === 2) {
      // The GOAWAY accepts only the first call.
      stream.session?.goaway(0, 1)
      const [first] = calls
      setImmediate(() => {
        if (first !== undefined) respond(first, prefixed(Buffer.from('first')))
      })
    }
    if (calls.length > 2) respond(stream, prefixed(Buffer.from('later')))
  })
  const channel = channelTo(t, endpoint)
  const [first, second] = await Promise.allSettled([
    channel.call(echo, Buffer.alloc(0), { timeout }),
    channel.call(echo, Buffer.alloc(0), { timeout }),
  ])
  t.match(first, { status: 'fulfilled', value: Buffer.from('first') })
  t.match(second, { status: 'rejected', reason: { code: 14, sent: false } })
  t.strictSame(await channel.call(echo, Buffer.alloc(0), { timeout }), Buffer.from('later'))
  t.equal(sessions, 1)
})

void t.test(
  "a gRPC stream's timeout applies only until it opens, and canceling a call closes it on the server too",
  async t => {
    let closed: (() => void) | undefined
    const cancelled = new Promise<void>(resolve => {
      closed = resolve
    })
    const endpoint = await node(t, {}, (stream, headers) => {
      if (headers[':path'] === '/test/Never') {
        stream.on('close', () => closed?.())
        return
      }
      stream.respond({ ':status': 200 })
      stream.on('data', (bytes: Buffer) => {
        stream.write(bytes)
      })
    })
    const channel = channelTo(t, endpoint)
    let abort: (() => void) | undefined
    const never = channel.call({ ...echo, path: '/test/Never' }, Buffer.alloc(0), {
      timeout,
      onStart: cancel => {
        abort = cancel
      },
    })
    const received: string[] = []
    let got: (() => void) | undefined
    const ends: unknown[] = []
    const handlers = {
      data: (bytes: Buffer) => {
        received.push(bytes.toString())
        got?.()
      },
      end: (error: unknown) => {
        ends.push(error)
      },
    }
    // The second stream starts on a connection that is already open.
    const short = 1000
    const streams = [
      await channel.stream(echo, handlers, { timeout: short }),
      await channel.stream(echo, handlers, { timeout: short }),
    ]
    await new Promise(resolve => setTimeout(resolve, 1.2 * short))
    for (const [at, name] of ['one', 'two'].entries()) {
      const reply = new Promise<void>(resolve => {
        got = resolve
      })
      streams[at]?.write(Buffer.from(name))
      await reply
    }
    t.strictSame(received, ['one', 'two'])
    t.strictSame(ends, [])
    abort?.()
    await t.rejects(never, { code: 1 })
    await cancelled
  },
)

void t.test(
  'a gRPC call to an unreachable endpoint is reported as never sent, and the channel can fail over',
  async t => {
    const endpoint = await node(t, {}, stream => {
      respond(stream, prefixed(Buffer.from('here')))
    })
    const channel = channelTo(t, 'unix:///nonexistent/socket', endpoint)
    await t.rejects(channel.call(echo, Buffer.alloc(0), { timeout }), { code: 14, sent: false, details: /ENOENT/ })
    channel.failOver('unix:///nonexistent/socket')
    t.strictSame(await channel.call(echo, Buffer.alloc(0), { timeout }), Buffer.from('here'))
    channel.close()
    await t.rejects(channel.call(echo, Buffer.alloc(0), { timeout }), { code: 'STORE_CLOSED' })
  },
)

void t.test(
  'a gRPC call that times out waiting for a free HTTP/2 stream fails, and is reported as never sent',
  async t => {
    let requests = 0
    const endpoint = await node(t, { maxConcurrentStreams: 1 }, () => {
      requests++
    })
    const channel = channelTo(t, endpoint)
    await channel.stream(echo, { data: () => undefined, end: () => undefined }, { timeout })
    await t.rejects(channel.call(echo, Buffer.alloc(0), { timeout: 50 }), { code: 14, sent: false })
    t.ok(requests <= 1)
  },
)

void t.test('a gRPC connection is closed only if its keep-alive pings get no response', async t => {
  const outcome = (target: DialTarget): Promise<string | undefined> =>
    new Promise(resolve => {
      const keepAlive = { intervalMs: 20, timeoutMs: 300 }
      const origin = 'http://localhost'
      const connection = new GrpcConnection(target, { name: 'test', origin, timeoutMs: timeout, keepAlive })
      new GrpcCall(
        connection,
        { path: echo.path, metadata: {}, timeout, maxMessageBytes: 10 },
        {
          opened: () => undefined,
          message: () => undefined,
          end: error => {
            connection.close()
            resolve(error?.details)
          },
        },
      )
    })
  const living = await node(t, {}, stream => {
    let pings = 0
    stream.session?.on('ping', () => {
      if (++pings === 2) respond(stream, Buffer.alloc(0))
    })
  })
  t.equal(await outcome({ socketPath: living.replace('unix://', '') }), undefined)
  const oversizedFrame = Buffer.from('004001000000000001', 'hex')
  for (const reply of [[], oversizedFrame]) {
    const { port } = new URL((await hostile(t, introduction, reply)).endpoint)
    t.match(await outcome({ host: '127.0.0.1', port: Number(port) }), /the connection was lost/)
  }
})
