import t from 'tap'
import {
  memberMethods,
  serverLostContact,
  serverReadiness,
  type ServerReadinessInput,
} from '../../../src/cluster/index.js'
import { QuorumMonitor } from '../../../src/cluster/membership/quorum-monitor.js'
import { FakeClock } from '../../support/fake-clock.js'
import { serverInfo } from './samples.js'

const now = Date.parse('2026-01-02T03:04:05Z')
const input: ServerReadinessInput = {
  state: { phase: 'member', cluster: 'c' },
  hasLeader: true,
  msSinceQuorum: 300,
  loaded: true,
  isQuotaExhausted: false,
  now,
  reachable: ['a'],
}

t.test("a server's readiness reports whether it can write, and otherwise the reason and a hint", async t => {
  const cases: readonly [
    what: string,
    input: Partial<ServerReadinessInput>,
    reason: RegExp | undefined,
    hasLostContact: boolean,
  ][] = [
    ['a healthy member', {}, undefined, false],
    [
      'it waits for other servers',
      {
        state: { phase: 'waiting', expect: 3, known: [serverInfo('s1', '1')] },
        hasLeader: false,
        msSinceQuorum: undefined,
        loaded: false,
      },
      /1 of the 3 servers/,
      false,
    ],
    [
      'it is joining',
      { state: { phase: 'entering' }, hasLeader: false, msSinceQuorum: undefined, loaded: false },
      /becoming part/,
      false,
    ],
    ['it has left', { state: { phase: 'left' }, hasLeader: false }, /has left/, false],
    [
      'no leader, although a majority responded a moment ago',
      { hasLeader: false },
      /no leader: a majority of the servers was last heard 2026-01-02T03:04:04\.700Z/,
      true,
    ],
    ['its disk fails', { hasLeader: false, isDiskFailing: () => true }, /writes to the data directory fail/, true],
    ['its disk is full', { hasLeader: false, isDiskFull: () => true }, /the disk of the data directory is full/, true],
    ['a leader without contact to a majority', { msSinceQuorum: 4000 }, /last heard 2026-01-02T03:04:01\.000Z/, true],
    ['just below the quorum timeout', { msSinceQuorum: 3999 }, undefined, false],
    [
      'a restart while the other servers are down',
      { hasLeader: false, msSinceQuorum: undefined, loaded: false },
      /has not answered since the start/,
      true,
    ],
    ['an external etcd is down', { state: undefined, msSinceQuorum: 60_000 }, /the etcd was last heard/, true],
    ['the catalog is loading', { loaded: false }, /being loaded/, false],
    ['etcd is full', { isQuotaExhausted: true }, /space quota/, false],
  ]
  for (const [what, overrides, reason, hasLostContact] of cases) {
    const readiness = serverReadiness({ ...input, ...overrides })
    if (readiness.writable) t.equal(reason, undefined, what)
    else {
      t.match(readiness.reason, reason ?? /never/, what)
      t.ok(readiness.hint.length > 10 && readiness.serving === (overrides.loaded ?? true), `${what}: hint`)
    }
    t.strictSame(
      memberMethods.readiness.readResponse(
        JSON.parse(JSON.stringify(memberMethods.readiness.encodeResponse(readiness))),
      ),
      readiness,
      `${what}: wire round trip`,
    )
    t.equal(serverLostContact({ ...input, ...overrides }) !== undefined, hasLostContact, `${what}: lost contact`)
  }
  t.strictSame(serverLostContact({ ...input, msSinceQuorum: 10_000 }), { since: now - 10_000, reachable: ['a'] })
  t.throws(() => memberMethods.readiness.readResponse({ writable: false }), { code: 'CLUSTER_MESSAGE' })
})

t.test('a server checks once a second whether it has a quorum, with at most one check in flight', async t => {
  const clock = new FakeClock()
  const probes: ((succeeds: boolean) => void)[] = []
  const quorum = new QuorumMonitor({
    clock,
    probe: () =>
      new Promise<void>((resolve, reject) => {
        probes.push(succeeds => {
          if (succeeds) resolve()
          else reject(new Error('no leader'))
        })
      }),
  })
  t.teardown(() => {
    quorum.close()
  })
  const turn = (): Promise<void> =>
    new Promise(resolve => {
      setImmediate(resolve)
    })
  quorum.start()
  t.strictSame([probes.length, quorum.msSinceContact], [1, undefined])
  probes[0]?.(true)
  await turn()
  t.equal(quorum.msSinceContact, 0)
  await clock.advance(1000)
  await turn()
  t.strictSame([probes.length, quorum.msSinceContact], [2, 1000])
  await clock.advance(9000)
  await turn()
  t.strictSame([probes.length, quorum.msSinceContact], [2, 10_000], 'the second check is pending')
  probes[1]?.(false)
  await turn()
  await clock.advance(1000)
  await turn()
  t.strictSame([probes.length, quorum.msSinceContact], [3, 11_000])
  quorum.close()
  probes[2]?.(true)
  await turn()
  await clock.advance(5000)
  await turn()
  t.equal(probes.length, 3, 'no checks after close')
})
