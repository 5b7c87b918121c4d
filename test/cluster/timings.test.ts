import t from 'tap'
import { backoffMs, fixedTimings, heartbeatJitter, memberTtl, timingsOf } from '../../src/cluster/timings.js'

const sizes = [1, 128, 129, 1000, 2500, 10_000, 50_000]

/** Asserts that each duration is shorter than the next. */
function ascending(durations: Readonly<Record<string, number>>): readonly string[] {
  const all = Object.entries(durations)
  return all.flatMap(([name, ms], at) => (ms < (all[at + 1]?.[1] ?? Infinity) ? [] : `${name} is too long`))
}

void t.test('the lease grows by 8 s each time the cluster doubles beyond 128 members', async t => {
  t.strictSame(
    [0, 1, 128, 129, 256, 257, 512, 1024, 5000].map(members => memberTtl(members) / 1000),
    [8, 8, 8, 16, 16, 24, 24, 32, 56],
  )
})

void t.test('nested probes time out from the inside, and all before the suspicion ends', async t => {
  const { probeMs, witnessMs, investigateMs, suspicionMs } = fixedTimings
  t.strictSame(ascending({ probeMs, witnessMs, investigateMs, suspicionMs }), [])
})

void t.test('a server without a quorum redirects its agents, then reports stale data, then is unready', async t => {
  const { quorumProbeMs, etcdProbeMs, etcdTimeoutMs, staleAfterMs, unreadyAfterMs, serverFailedMs } = fixedTimings
  const redirect = etcdProbeMs + 2 * etcdTimeoutMs
  t.strictSame(ascending({ quorumProbeMs, redirect, staleAfterMs, unreadyAfterMs, serverFailedMs }), [])
})

void t.test('in a small cluster, an agent leaves a silent or stale server within 5 s', async t => {
  const { checkMs, slowMs, hedgeMs } = timingsOf(128)
  const { staleAfterMs } = fixedTimings
  // Up to three more of five servers may not respond.
  t.ok(checkMs + Math.max(slowMs, staleAfterMs) + 3 * hedgeMs < 5000)
})

for (const size of sizes)
  void t.test(`the timings for ${size} members let a healthy agent stay alive`, async t => {
    const { leaseMs, markerMs, groupLeaseMs, heartbeatMs, heartbeatTimeoutMs, ...timings } = timingsOf(size)
    const { renewalMs, renewalValidMs, checkMs, slowMs, recheckMs, failoverMs, maxBackoffMs, overloadHoldMs, deferMs } =
      timings
    const beat = heartbeatMs * (1 + heartbeatJitter)
    t.equal(markerMs + fixedTimings.suspicionMs, leaseMs, 'probes do not delay a failure')
    t.ok(2 * beat < markerMs, 'a lost heartbeat raises no suspicion')
    t.ok(beat + heartbeatTimeoutMs < markerMs, 'nor does one that is repeated on another server')
    t.ok(renewalMs + beat + heartbeatTimeoutMs < groupLeaseMs, 'the agents of a failed server move in time')
    t.strictSame(ascending({ renewalMs, renewalValidMs, heartbeatMs }), [])
    t.strictSame(ascending({ recheckMs, slowMs, heartbeatTimeoutMs, failoverMs }), [], 'the check decides first')
    t.ok(checkMs > 0 && checkMs + slowMs < failoverMs)
    t.ok(Math.max(beat, maxBackoffMs) < overloadHoldMs, 'a hold lasts until every agent has tried again')
    t.ok(maxBackoffMs + 2 * deferMs < leaseMs, 'an agent that a busy server defers twice returns within a lease')
    const { recoveryWaitMs, searchMs, connectMs, patienceMs, silenceMs } = timings
    t.ok(recoveryWaitMs < failoverMs, 'waiting for one server at most doubles the time to leave it')
    t.ok(
      failoverMs + recoveryWaitMs <= searchMs,
      'an agent checks the servers that it knows before it searches for others',
    )
    t.strictSame(ascending({ connectMs, leaseMs, patienceMs, silenceMs }), [], 'a connection outlasts a lease')
  })

void t.test('the backoff starts at a fraction of a second and grows to a third of the lease', async t => {
  const range = (size: number, failures: number) =>
    [0, 1].map(random => Math.round(backoffMs(timingsOf(size), failures, random)))
  t.strictSame(
    [range(3, 1), range(3, 3), range(3, 2000), range(2500, 1), range(2500, 2)],
    [
      [100, 200],
      [100, 800],
      [100, 2667],
      [100, 10_200],
      [100, 16_000],
    ],
  )
})
