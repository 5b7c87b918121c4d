import t from 'tap'
import { answerServerTimes, measureServer, ServerChoice } from '../../../src/cluster/index.js'
import { createRpcClient } from '../../../src/rpc/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { testRpcServer } from '../../support/rpc-server.js'

/** Milliseconds of a round trip and of a read; undefined for a server that does not answer. */
type Times = Record<'own' | 'second' | 'third', readonly [number, number] | undefined>

function agentWith(times: Times) {
  const clock = new FakeClock()
  const measured: string[] = []
  const failed: string[] = []
  const choice = new ServerChoice({
    clock,
    servers: { addresses: () => Object.keys(times), failed: address => failed.push(address) },
    measure: async address => {
      measured.push(address)
      const found = times[address as keyof Times]
      if (found === undefined) throw new Error('no answer')
      return { roundTrip: found[0], read: found[1] }
    },
  })
  const handOn = async (seconds: number, perSecond = 200): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      await clock.advance(1000)
      for (let i = 0; i < perSecond; i++) choice.addresses()
    }
    await clock.advance(0)
  }
  const first = () => ({ reads: choice.addresses(true)[0], others: choice.addresses(false)[0] })
  return { clock, choice, measured, failed, handOn, first }
}

const atHome = { reads: 'own', others: 'own' }
const farFromHome = (): Times => ({ own: [5, 6], second: [5, 6], third: [1, 2] })

void t.test('a busy agent leaves its own server only for one that is clearly faster', async t => {
  const cases: readonly (readonly [string, Times, string, string])[] = [
    ['about equal', { own: [1.4, 2.8], second: [1, 2], third: [1, 2] }, 'own', 'own'],
    ['too little to matter', { own: [0.2, 0.2], second: [0.1, 0.1], third: [0.1, 0.1] }, 'own', 'own'],
    ['another holds the read lease', { own: [1, 2], second: [1, 2], third: [1, 1] }, 'third', 'own'],
    ['another is near', farFromHome(), 'third', 'third'],
    ['two are near: its own order decides', { own: [5, 6], second: [1.2, 2.2], third: [1, 2] }, 'second', 'second'],
    ['its own does not answer', { own: undefined, second: [1, 1], third: [1, 1] }, 'second', 'second'],
    ['none knows the call', { own: undefined, second: undefined, third: undefined }, 'own', 'own'],
  ]
  for (const [what, times, reads, others] of cases) {
    const { handOn, first } = agentWith(times)
    await handOn(2)
    t.strictSame(first(), atHome, 'two measurements decide nothing')
    await handOn(1)
    t.strictSame(first(), { reads, others }, what)
  }
})

void t.test('a slow moment moves nobody, a server that stays slow does', async t => {
  const times: Times = { own: [1, 1], second: [1, 1], third: [1, 1] }
  const { handOn, first } = agentWith(times)
  await handOn(3)
  times.own = [9, 9]
  await handOn(7)
  t.strictSame(first(), atHome)
  await handOn(1)
  t.strictSame(first(), { reads: 'second', others: 'second' })
})

void t.test('what was measured before a quiet time counts for nothing after it', async t => {
  const times = farFromHome()
  const { clock, handOn, first } = agentWith(times)
  await handOn(4)
  await clock.advance(3_600_000)
  times.third = [900, 900]
  await handOn(4)
  t.strictSame(first(), atHome)
})

void t.test('a quiet agent measures nothing, a busy one each server once a second', async t => {
  const { handOn, measured } = agentWith(farFromHome())
  await handOn(60, 10)
  t.strictSame(measured, [])
  await handOn(4, 5000)
  t.equal(measured.length, 4 * 3)
})

void t.test('a choice ends when its server fails, loses its leader, or is measured no more', async t => {
  const times = farFromHome()
  const { clock, choice, failed, handOn, first } = agentWith(times)
  const chosen = async (): Promise<void> => {
    await handOn(4)
    t.strictSame(choice.addresses(), ['third', 'own', 'second'])
  }
  await chosen()
  choice.failed('third')
  t.strictSame([first(), failed], [atHome, ['third']])
  await chosen()
  await clock.advance(5001)
  t.strictSame(first(), atHome)
  await chosen()
  times.third = undefined
  await handOn(1)
  t.strictSame(first(), atHome)
})

void t.test('one call tells the way to a server from the time of its barrier', async t => {
  const [agentClock, serverClock] = [new FakeClock(), new FakeClock()]
  const server = testRpcServer()
  const barrier = async (): Promise<void> => {
    await Promise.all([agentClock.advance(10), serverClock.advance(7)])
  }
  answerServerTimes(server, { barrier }, serverClock)
  await server.start()
  const rpc = createRpcClient({ clock: agentClock })
  t.teardown(() => {
    rpc.close()
    return server.close()
  })
  t.strictSame(await measureServer(rpc, `127.0.0.1:${server.ports.lan}`, agentClock), { roundTrip: 3, read: 10 })
})
