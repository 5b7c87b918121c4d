import t from 'tap'
import { Deadline } from '../../src/cli/lock/deadline.js'
import { killGraceMs, lockDelayMs } from '../../src/cli/lock/types.js'
import { pause } from '../../src/lib/async/pause.js'
import { FakeClock } from '../support/fake-clock.js'

/** What happens to a request that is sent at a time: confirmed after so many milliseconds, or not at all. */
type Outcome = (sentAt: number) => number | 'fails' | 'hangs' | 'denies'

function start(renew: Outcome, read: Outcome = renew) {
  const clock = new FakeClock()
  const request =
    (outcomeOf: Outcome) =>
    async (signal: AbortSignal): Promise<boolean> => {
      const outcome = outcomeOf(clock.monotonic())
      if (outcome === 'denies') return false
      if (outcome !== 'fails') await pause(clock, outcome === 'hangs' ? Infinity : outcome, signal)
      if (typeof outcome !== 'number') throw new Error('no response')
      return true
    }
  const deadline = new Deadline({ renew: request(renew), read: request(read), clock })
  const state: { expiredAt?: number } = {}
  deadline.expired.addEventListener('abort', () => (state.expiredAt = clock.monotonic()))
  return { clock, deadline, state, confirmed: deadline.start() }
}

const between =
  (from: number, until: number, outcome: ReturnType<Outcome>): Outcome =>
  sentAt =>
    sentAt >= from && sentAt < until ? outcome : 0

t.test('a lock holder stops so early that SIGKILL precedes the end of the lock delay', async t => {
  for (const outcome of ['fails', 'hangs', 'denies'] as const) {
    const { clock, state } = start(between(3001, Infinity, outcome))
    await clock.advance(30_000)
    t.equal(state.expiredAt, 12_000, outcome)
    t.ok((state.expiredAt ?? Infinity) + killGraceMs < 3000 + lockDelayMs)
    t.equal(clock.pending, 0, 'nothing is sent afterwards')
  }
})

t.test("a lock's deadline counts from when the newest confirmed request was sent", async t => {
  const delays = new Map([
    [0, 0],
    [1000, 7000],
    [2000, 4000],
  ])
  const { clock, state } = start(sentAt => delays.get(sentAt) ?? 'fails')
  await clock.advance(30_000)
  t.equal(state.expiredAt, 11_000)
})

t.test('a lock holder rides out short interruptions', async t => {
  const cases: Record<string, readonly [Outcome, Outcome?]> = {
    'its agent restarts': [between(3001, 10_001, 'fails')],
    'requests hang on a failed server': [between(3001, 10_001, 'hangs')],
    'no server has taken over the renewals': [between(3001, 23_000, 'hangs'), () => 0],
    'reads are rate limited': [() => 0, () => 'fails'],
  }
  for (const [name, [renew, read]] of Object.entries(cases)) {
    const { clock, state, deadline } = start(renew, read)
    await clock.advance(30_000)
    t.equal(state.expiredAt, undefined, name)
    deadline.close()
  }
})

t.test('a lock that the servers never confirm does not count as held', async t => {
  const { clock, confirmed } = start(() => 'denies')
  await clock.advance(9000)
  t.equal(await confirmed, false)
})
