import { EventEmitter } from 'node:events'
import t from 'tap'
import { FloodGuard } from '../../../src/http/limits/flood-guard.js'
import { FakeClock } from '../../support/fake-clock.js'

/** Another agent forwards 1,000 blocking queries a second beside a light caller. Returns how many were throttled. */
function throttled(endsAtOnce: (number: number) => boolean): number {
  const clock = new FakeClock()
  const guard = new FloodGuard({ clock, dnsQueries: () => 0 })
  const agent = { remoteAddress: '192.0.2.1' }
  const other = { remoteAddress: '192.0.2.2' }
  const send = (socket: object, url: string, ends: boolean): void => {
    const response = new EventEmitter()
    guard.admit(
      { socket, method: 'GET', url, rawHeaders: [] } as never,
      response as never,
      () => ends && response.emit('close'),
    )
  }
  for (let number = 1; number <= 5000; number++, clock.stall(1)) {
    send(agent, `/v1/kv/${number}?index=1`, endsAtOnce(number))
    if (number % 500 === 0) send(other, '/v1/kv/a', true)
  }
  return guard.throttled
}

void t.test('watches that move to a server are no flood, unlike blocking queries that never wait', async t => {
  // The utilization of the event loop is only measured once the loop runs.
  await new Promise(setImmediate)
  t.equal(
    throttled(() => false),
    0,
  )
  t.equal(
    throttled(number => number % 3 === 0),
    0,
    'some have a change to report',
  )
  t.ok(throttled(() => true) > 3000)
})
