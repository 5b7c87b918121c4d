import assert from 'node:assert'
import { Duplex } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import t from 'tap'
import { encodeFrames, FrameReader, frameTypes, type Frame } from '../../../../src/cluster/rpc/multiplex/frames.js'
import { IncomingConnection } from '../../../../src/cluster/rpc/multiplex/incoming-connection.js'
import { OutgoingConnection } from '../../../../src/cluster/rpc/multiplex/outgoing-connection.js'
import { SendWindow } from '../../../../src/cluster/rpc/multiplex/send-window.js'
import { kindOf, type FlowControl } from '../../../../src/cluster/rpc/outgoing-request.js'
import { PeerHealth } from '../../../../src/cluster/rpc/peer-health.js'
import { shortestTimings } from '../../../../src/cluster/timings.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { newRandom } from '../../../support/seeded.js'

const pattern = Buffer.alloc(2_000_000, 'a pattern of 23 bytes. ')
type Tamper = (frames: readonly Frame[]) => Buffer

/** Like a kernel, it accepts any amount of output at once. The test decides when that arrives. */
class Wire extends Duplex {
  inTransit = Buffer.alloc(0)
  tamper: Tamper = encodeFrames
  setTimeout = () => this
  override _read = () => undefined
  override _write(chunk: Buffer, _encoding: string, done: () => void) {
    this.inTransit = Buffer.concat([this.inTransit, this.tamper(new FrameReader().read(chunk))])
    done()
  }
  deliver(to: Wire, bytes: number) {
    if (this.inTransit.length > 0) to.push(this.inTransit.subarray(0, bytes))
    this.inTransit = this.inTransit.subarray(bytes)
    if (this.destroyed) to.destroy()
  }
}

/** Connects a client to a server that responds with the number of bytes in the path, once it has read the request. */
function connect(tamper: Tamper = encodeFrames) {
  const clock = new FakeClock()
  const near = new Wire()
  const far = new Wire()
  const unsent = [] as never[]
  const paused = new Set<FlowControl>()
  const memory = { bytes: 0 }
  near.tamper = far.tamper = tamper
  const add = (_caller: string, bytes: number) => (memory.bytes += bytes) >= 0
  new IncomingConnection(far as never, {
    clock,
    memory: { take: add, add, release: (caller: string, bytes: number) => add(caller, -bytes) } as never,
    onException: () => undefined,
    serve: (request, response) => {
      const size = Number(/\/(\d+)/.exec(request.url ?? '')?.[1])
      request
        .resume()
        .on('end', () => response.writeHead(200, ['content-length', String(size)]).end(pattern.subarray(0, size)))
    },
  })
  const dispatch = () => {
    while (unsent[0] !== undefined && !near.destroyed && client.send(unsent[0])) unsent.shift()
  }
  const timings = () => shortestTimings
  const deps = { address: 'server', clock, timings, dispatch, health: new PeerHealth(clock, timings) }
  const client = new OutgoingConnection(near as never, deps, () => undefined)
  const send = (path: string, { upload = 0, isSlow = false } = {}) => {
    const method = upload > 0 ? 'PUT' : 'GET'
    const result = { state: 'unsent', chunks: [] as Buffer[], cancel: () => undefined as unknown }
    unsent.push({
      outgoing: { kind: kindOf(method, path), method, path, body: upload > 0 ? pattern.subarray(0, upload) : null },
      target: path,
      onSend: (abort: () => void) => {
        Object.assign(result, {
          state: 'open',
          cancel: () => result.state === 'open' && [(result.state = 'canceled'), abort()],
        })
        return []
      },
      head: () => undefined,
      data: (chunk: Buffer, control: FlowControl) => {
        result.chunks.push(chunk)
        if (isSlow && paused.add(control).size > 0) control.pause()
      },
      end: () => (result.state = 'done'),
      failed: () => (result.state = 'failed'),
    } as never)
    dispatch()
    return result
  }
  const step = async (bytes: number, ms: number) => {
    clock.stall(ms)
    near.deliver(far, bytes)
    far.deliver(near, bytes)
    await nextTurn()
  }
  return { near, far, memory, paused, send, step }
}

const random = newRandom()
const below = (limit: number) => Math.floor(random() * limit)
const anySize = (limit: number) => Math.floor(limit ** random())
const withoutAcks: Tamper = frames => encodeFrames(frames.filter(({ type }) => type !== frameTypes.ack))

function sendRandomRequests({ send }: ReturnType<typeof connect>) {
  return Array.from({ length: 12 }, () => {
    const size = anySize(pattern.length) - 1
    const path = [`/v1/${size}`, `/v1/${size}?index=1`, `/rpc/${size}`][below(3)] ?? ''
    return {
      size,
      result: send(path, { upload: below(3) === 0 ? anySize(pattern.length) : 0, isSlow: below(4) === 0 }),
    }
  })
}

void t.test('every response arrives whole, despite split frames, paused readers and canceled requests', async t => {
  let completed = 0
  for (let round = 0; round < 40; round++) {
    const link = connect(round % 4 === 0 ? withoutAcks : encodeFrames)
    const requests = sendRandomRequests(link)
    for (
      let steps = 0;
      link.memory.bytes > 0 || requests.some(({ result }) => /open|unsent/.test(result.state));
      steps++
    ) {
      assert(steps < 20_000, `round ${round} has stalled`)
      await link.step(anySize(1_000_000), below(50))
      if (below(100) === 0) requests[below(12)]?.result.cancel()
      if (below(30) === 0) for (const control of link.paused) control.resume()
    }
    for (const { size, result } of requests.filter(one => one.result.state !== 'canceled')) {
      assert(
        result.state === 'done' && Buffer.concat(result.chunks).equals(pattern.subarray(0, size)),
        `round ${round}`,
      )
      completed++
    }
  }
  t.ok(completed > 400)
})

const damages: readonly Tamper[] = [
  frames => encodeFrames(frames.toReversed()),
  frames => encodeFrames([...frames, ...frames]),
  frames => encodeFrames(frames.filter(() => below(2) === 0)),
  frames => encodeFrames(frames.map(frame => ({ ...frame, type: below(10) }))),
  frames => encodeFrames(frames.map(frame => ({ ...frame, id: below(13) }))),
  frames => encodeFrames([...frames, { type: frameTypes.data, id: below(13), payload: pattern }]),
  frames => encodeFrames([...frames, { type: frameTypes.data, id: below(13), payload: pattern.subarray(0, 9) }]),
  frames => encodeFrames(frames).subarray(0, -1 - below(20)),
  () => Buffer.alloc(11, 255),
]

void t.test('damaged, reordered and cut frames crash nothing, and a closed connection leaves nothing open', async t => {
  let failed = 0
  for (let round = 0; round < 180; round++) {
    const damage = damages[round % damages.length] ?? encodeFrames
    const link = connect(frames => (below(3) === 0 ? damage : encodeFrames)(frames))
    const requests = sendRandomRequests(link)
    for (let steps = below(60); steps > 0; steps--) await link.step(anySize(8_000_000), 1)
    link[below(2) === 0 ? 'near' : 'far'].destroy()
    for (let steps = 0; steps < 3; steps++) await link.step(1, 1)
    assert.equal(link.memory.bytes, 0, `round ${round}`)
    for (const { size, result } of requests) {
      assert.notEqual(result.state, 'open', `round ${round}`)
      assert(result.state !== 'done' || round % damages.length === 4 || Buffer.concat(result.chunks).length === size)
      failed += Number(result.state === 'failed')
    }
  }
  t.ok(failed > 180)
})

for (const [load, count, path] of [
  ['large responses', 40, '/v1/700000?index=1'],
  ['thousands of small blocking queries', 3000, '/v1/1000?index=1'],
] as const)
  void t.test(`at 2 Mbit/s, renewals and views overtake ${load}`, async t => {
    const { send, step, far } = connect()
    await step(2500, 10)
    for (let i = 0; i < count; i++) send(path)
    for (let i = 0; i < 300; i++) await step(2500, 10)
    t.ok(far.inTransit.length < 100_000, 'little waits in the kernel')
    for (const target of ['/v1/300', '/v1/8000', '/rpc/8000']) {
      let ms = 0
      for (const result = send(target); result.state !== 'done' && ms < 2000; ms += 10) await step(2500, 10)
      t.ok(ms <= 500, `${target} took ${ms} ms of simulated time`)
    }
  })

void t.test('the window grows on a long, fast link, and shrinks when the link slows down', async t => {
  let now = 0
  let sent = 1
  const window = new SendWindow(() => now)
  window.recordSent(sent)
  t.equal(window.room, Infinity, 'until the peer has acknowledged anything')
  now += 200
  window.recordAcknowledged(sent)
  const roomAt = (bytesPerMs: number): number => {
    for (let round = 0; round < 30; round++) {
      const { room } = window
      window.recordSent(room)
      now += 200 + room / bytesPerMs
      window.recordAcknowledged((sent += room))
    }
    return window.room
  }
  t.strictSame([roomAt(100_000), roomAt(250)], [4 * 1024 * 1024, 64 * 1024])
})
