import t from 'tap'
import { encodeFrames, FrameReader, frameTypes } from '../../../../src/cluster/rpc/multiplex/frames.js'
import { multiplexProtocol } from '../../../../src/cluster/rpc/protocol.js'

void t.test('the wire format stays the same, since other releases read it', async t => {
  t.equal(multiplexProtocol, 'muster-multiplex')
  t.strictSame(frameTypes, { head: 1, data: 2, end: 3, reset: 4, credit: 5, ping: 6, pong: 7, ack: 8 })
  t.equal(
    encodeFrames([{ type: 2, id: 2 ** 40 + 1, payload: Buffer.from('hi') }]).toString('hex'),
    '02010000000001000000026869',
  )
})

void t.test('frames are parsed at any chunk size', async t => {
  const frames = [0, 1, 40, 0, 11].map((size, at) => ({ type: at, id: 1000 ** at, payload: Buffer.alloc(size, at) }))
  const bytes = encodeFrames(frames)
  for (let size = 1; size <= bytes.length; size++) {
    const reader = new FrameReader()
    const read = [] as unknown[]
    for (let from = 0; from < bytes.length; from += size) read.push(...reader.read(bytes.subarray(from, from + size)))
    t.strictSame(read, frames)
  }
})

void t.test('an oversized frame is rejected before it is buffered', async t => {
  t.throws(() => new FrameReader().read(Buffer.from('0100000000000100400001', 'hex')), { code: 'CLUSTER_MESSAGE' })
})
