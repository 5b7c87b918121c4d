import t from 'tap'
import { methods } from '../../../../../src/store/etcd/client/protocol/methods.js'
import { channelTo, echo, frame, frameType, goodEnd, goodHeaders, hostile, introduction } from './peers.js'

const timeout = 5000

const word = (value: number): Buffer => {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}
const data = (hex: string, flags = 0): Buffer => frame(frameType.data, flags, 1, Buffer.from(hex, 'hex'))
const headers = (hex: string, flags = 4): Buffer => frame(frameType.headers, flags, 1, Buffer.from(hex, 'hex'))

void t.test("a gRPC call counts as never sent only if its stream ID is above a GOAWAY's last stream ID", async t => {
  const goAway = (last: number, code: number): Buffer =>
    frame(frameType.goAway, 0, 0, Buffer.concat([word(last), word(code)]))
  for (const [what, response, sent] of [
    ['GOAWAY with an error, including the call', goAway(1, 2), true],
    ['GOAWAY with REFUSED_STREAM, including the call', goAway(1, 7), true],
    ['GOAWAY with an error, excluding the call', goAway(0, 2), false],
    ['a graceful GOAWAY, excluding the call', goAway(0, 0), false],
  ] as const) {
    const server = await hostile(t, introduction, response)
    const channel = channelTo(t, server.endpoint)
    await t.rejects(channel.call(echo, Buffer.alloc(0), { timeout }), { code: 14, sent }, what)
    await t.rejects(channel.call(echo, Buffer.alloc(0), { timeout }), { code: 14, sent }, `${what}: again`)
    t.equal(server.connections, 2, `${what}: connections`)
  }
})

void t.test(
  'a gRPC call that fails with an HTTP/2 protocol error counts as possibly received by the server',
  async t => {
    for (const response of [Buffer.from('004001000000000001', 'hex'), headers('80')]) {
      const { endpoint } = await hostile(t, introduction, response)
      await t.rejects(channelTo(t, endpoint).call(echo, Buffer.alloc(0), { timeout: 500 }), {
        name: 'GrpcError',
        sent: true,
      })
    }
  },
)

void t.test('an invalid gRPC message fails its call but does not close the connection', async t => {
  for (const [what, response, error] of [
    ['a message of 4 GiB', data('00ffffffff'), { code: 8, details: /4294967295 bytes/ }],
    ['a compressed message', data('010000000100'), { code: 13, details: /compressed/ }],
    ['malformed protobuf', data('00000000020a05'), { code: 13, details: /malformed/ }],
    [
      'a reset within a message',
      Buffer.concat([data('0000000005aa'), frame(frameType.reset, 0, 1, word(2))]),
      { code: 13, details: /reset/ },
    ],
    ['the end without a status', data('0000000000', 1), { code: 2, details: /without a status/ }],
  ] as const) {
    const server = await hostile(t, introduction, Buffer.concat([goodHeaders, response]))
    const channel = channelTo(t, server.endpoint)
    const method = { ...methods.range, path: echo.path }
    await t.rejects(channel.call(method, { key: Buffer.alloc(1) }, { timeout }), { name: 'GrpcError', ...error }, what)
    await t.rejects(channel.call(method, { key: Buffer.alloc(1) }, { timeout: 50 }), { code: 4 })
    t.equal(server.connections, 1, `${what}: the connection is reused`)
  }
})

void t.test('a gRPC call fails if the server is silent, drops the connection or does not speak HTTP/2', async t => {
  const mute = await hostile(t, Buffer.alloc(0))
  await t.rejects(channelTo(t, mute.endpoint).call(echo, Buffer.alloc(0), { timeout: 50 }), {
    code: 14,
    sent: false,
    details: /no connection within 50 ms/,
  })
  const idle = await hostile(t, introduction)
  await t.rejects(channelTo(t, idle.endpoint).call(echo, Buffer.alloc(0), { timeout: 50 }), {
    code: 4,
    sent: true,
    details: /no response within 50 ms/,
  })
  const rude = await hostile(t, introduction, 'close')
  await t.rejects(channelTo(t, rude.endpoint).call(echo, Buffer.alloc(0), { timeout }), { code: 14, sent: true })
  const reset = await hostile(t, introduction, 'reset')
  await t.rejects(channelTo(t, reset.endpoint).call(echo, Buffer.alloc(0), { timeout }), {
    code: 14,
    sent: true,
    details: /ECONNRESET/,
  })
  const other = await hostile(t, Buffer.from('SSH-2.0-OpenSSH_9.2\r\n'))
  await t.rejects(channelTo(t, other.endpoint).call(echo, Buffer.alloc(0), { timeout }), { code: 14, sent: false })
})

void t.test('a gRPC response is decoded from chunks of any size, despite pings, unknown frames and a 1xx', async t => {
  const response = Buffer.concat([
    frame(frameType.ping, 0, 0, Buffer.alloc(8)),
    frame(77, 0, 0, Buffer.from('what is this')),
    // `:status: 100`
    headers('0803313030'),
    goodHeaders,
    frame(frameType.data, 8, 1, Buffer.concat([Buffer.from([3]), Buffer.from('0000000003', 'hex'), Buffer.alloc(3)])),
    data('61'),
    data(''),
    data('6263'),
    goodEnd,
  ])
  for (const size of [1, 2, 7, 100, response.length]) {
    const pieces = Array.from({ length: Math.ceil(response.length / size) }, (_, i) =>
      response.subarray(i * size, (i + 1) * size),
    )
    const { endpoint } = await hostile(t, introduction, pieces)
    t.strictSame(
      await channelTo(t, endpoint).call(echo, Buffer.alloc(0), { timeout }),
      Buffer.from('abc'),
      `chunks of ${size} bytes`,
    )
  }
})
