import t from 'tap'
import { withKeyringOverride } from '../../../src/app/startup/keyring-file.js'
import { readinessProblems } from '../../../src/app/problems/server-problems.js'
import type { FormationState } from '../../../src/cluster/bootstrap/types.js'
import { memberMethods, RecentFailures, serverReadiness, type JoinFailure } from '../../../src/cluster/index.js'
import { LocalHeartbeat } from '../../../src/cluster/membership/leases/local-heartbeat.js'
import { MusterError } from '../../../src/lib/errors.js'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { readEncryptionKey } from '../../../src/lib/tls/index.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { testKeys } from '../../support/identity.js'
import { RecordingLog } from '../../support/recording-log.js'

const otherKey = { reason: 'it has another encryption key', hint: 'use the same "encrypt" key' }
const closedPort = { reason: 'the Raft port is closed', hint: 'open it' }

const facts = (state: FormationState, failures: readonly JoinFailure[]) => ({
  state,
  hasLeader: false,
  msSinceQuorum: undefined,
  loaded: false,
  isQuotaExhausted: false,
  now: 0,
  reachable: [],
  failures: () => failures,
})

t.test('a known cause replaces the advice to start the other servers or to wait', async t => {
  const waiting = { phase: 'waiting', expect: 3, known: [] } as const
  for (const [state, failures, cause, remedy] of [
    [waiting, [], /are known$/, /^start the other servers/],
    [waiting, [otherKey, otherKey], /are known; it has another encryption key$/, /^use the same "encrypt" key$/],
    [{ phase: 'entering' }, [closedPort], /part of the cluster; the Raft port is closed$/, /^open it$/],
    [
      { phase: 'forming', voters: { count: 1, needed: 2 } },
      [],
      /1 of the 2 required servers/,
      /lower bootstrap_expect$/,
    ],
    [{ phase: 'member', cluster: 'c' }, [closedPort], /no leader: .*; the Raft port is closed$/, /^open it; start the/],
  ] as const)
    t.match(readinessProblems(() => facts(state, failures), 'dc1')(unrestrictedCaller), [{ cause, remedy }])
})

t.test('a client agent can read the readiness of a server that has long causes', async t => {
  const long = { reason: 'x\n'.repeat(400), hint: 'y'.repeat(600) }
  const readiness = serverReadiness(facts({ phase: 'entering' }, [long]))
  t.match(memberMethods.readiness.readResponse(memberMethods.readiness.encodeResponse(readiness)), {
    writable: false,
    hint: /^y{512}$/,
  })
})

t.test('a failure of encryption names the keyring file if that overrides "encrypt"', async t => {
  const identities = { agent: { keyring: { keys: [readEncryptionKey(testKeys.one)] as const } } }
  for (const [encrypt, failure, isNamed] of [
    [testKeys.other, otherKey, true],
    ['', otherKey, true],
    [testKeys.one, otherKey, false],
    [testKeys.other, closedPort, false],
  ] as const) {
    const settings = { dataDir: 'data', encryption: { ...settingsWith({}).encryption, encrypt } }
    const reasons = withKeyringOverride([failure], { settings, identities }).map(({ reason }) => reason)
    t.equal(reasons.join().includes('serf/local.keyring'), isNamed)
  }
})

t.test('a join failure is listed until it expires or the join succeeds', async t => {
  const clock = new FakeClock()
  const failures = new RecentFailures(clock, 1000)
  failures.set('a', otherKey)
  await clock.advance(600)
  failures.set('b', closedPort)
  t.strictSame(failures.list(), [otherKey, closedPort])
  await clock.advance(600)
  t.strictSame(failures.list(), [closedPort])
  failures.set('b', undefined)
  t.strictSame(failures.list(), [])
})

t.test('a server counts as rejected when its name is taken, but not in an outage', async t => {
  const clock = new FakeClock()
  let error: MusterError | undefined
  const beat = () => (error === undefined ? Promise.resolve(milliseconds(8000)) : Promise.reject(error))
  const heartbeat = new LocalHeartbeat({ beat, clock, random: () => 0, log: new RecordingLog() })
  heartbeat.start()
  for (const [next, reason] of [
    [new MusterError('STORE_NO_LEADER', 'No cluster leader'), undefined],
    [new MusterError('CLUSTER_NAME_TAKEN', 'the name is reserved'), 'the name is reserved'],
    [undefined, undefined],
  ] as const) {
    error = next
    await clock.advance(4000)
    t.equal(heartbeat.rejection?.reason, reason)
  }
  await heartbeat.close()
})
