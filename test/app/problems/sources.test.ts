import fs from 'node:fs'
import t from 'tap'
import { unrestrictedCaller as caller } from '../../../src/policy/index.js'
import { EtcdFailures } from '../../../src/app/problems/etcd-failures.js'
import { moveProblems, unusedCatalogProblems } from '../../../src/app/roles/move-problems.js'
import {
  etcdProcessProblems,
  overloadProblems,
  quotaProblems,
  readinessProblems,
} from '../../../src/app/problems/server-problems.js'
import { syncLagProblems, unsavedProblems } from '../../../src/app/problems/sync-problems.js'
import { viewProblems } from '../../../src/app/problems/view-problems.js'
import { problemSeverities, type Problem } from '../../../src/lib/problem.js'
import { expiriesOf } from '../../../src/lib/tls/index.js'
import { settingsWith } from '../../http/support/settings.js'
import { testCa } from '../../support/test-ca.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

const named = (problems: readonly Problem[]) => problems.map(({ code, subject }) => `${code} ${subject}`)

void t.test('docs/reference/problems.md lists every problem code with its severity', async t => {
  const rows = fs
    .readFileSync('docs/reference/problems.md', 'utf8')
    .matchAll(/^\| `([a-z-]+)` \| (error|warning) \| \S/gm)
  t.strictSame(Object.fromEntries([...rows].map(([, code, severity]) => [code, severity])), problemSeverities)
})

void t.test('agent problems such as a stale cache or a full etcd are listed only while their cause holds', async t => {
  const clock = new FakeClock()
  const facts = {
    state: undefined,
    hasLeader: true,
    msSinceQuorum: 0,
    loaded: true,
    isQuotaExhausted: false,
    now: 0,
    reachable: [],
  }
  const server = (changed: object) => readinessProblems(() => ({ ...facts, ...changed }), 'dc1')
  const views = (age: number) => viewProblems(new Map([['', { age: () => age }]]), listing([]), 'dc1', clock)
  const lag = (syncLagMs: number) => syncLagProblems({ syncLagMs, settings: settingsWith({ nodeName: 'n1' }) })
  const table = [
    [server({}), []],
    [overloadProblems(() => 9999, 's1', clock), []],
    [overloadProblems(() => 10_000, 's1', clock), ['server-overloaded s1']],
    [server({ isQuotaExhausted: true }), ['etcd-full dc1']],
    [server({ isQuotaExhausted: true, msSinceQuorum: 5000 }), ['no-leader dc1']],
    [views(9000), []],
    [views(Infinity), []],
    [views(10_000), ['views-stale dc1']],
    [lag(29_000), []],
    [lag(30_000), ['sync-behind n1']],
    [quotaProblems(() => undefined, 100), []],
    [quotaProblems(() => 81, 100), ['etcd-near-quota store.etcd.quota']],
    [unsavedProblems({ unsaved: () => 0 }, 'data'), []],
    [unsavedProblems({ unsaved: () => 1 }, 'data'), ['registrations-unsaved data']],
    [unusedCatalogProblems(undefined), []],
    [
      unusedCatalogProblems({ unused: { directory: 'store', contents: 'keys: 1', remedy: '' } }),
      ['catalog-unused store'],
    ],
    [moveProblems({ last: undefined }, 'n1'), []],
    [moveProblems({ last: { cause: '', remedy: '', isReverted: true } }, 'n1'), ['move-failed n1']],
    [etcdProcessProblems({ endpoint: 'e', lastFailure: undefined }), []],
    [etcdProcessProblems({ endpoint: 'e', lastFailure: { reason: 'killed' } }), ['etcd-unreachable e']],
  ] as const
  for (const [at, [source, expected]] of table.entries()) t.strictSame(named(source(caller)), expected, `row ${at}`)
})

void t.test('etcd counts as unreachable after two seconds of failures, until any endpoint responds', async t => {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const failures = new EtcdFailures(clock, log)
  failures.observe('a', 'ECONNREFUSED')
  await clock.advance(2000)
  t.strictSame([failures.problems(), log.lines], [[], []], 'a single failure is not reported')
  failures.observe('b', 'authentication failed, invalid user ID or password')
  t.match(failures.problems(), [{ subject: 'a' }, { subject: 'b', remedy: /store\.etcd\.user/ }])
  t.match(log.lines, [{ level: 'warn', fields: { endpoint: 'b' } }])
  failures.observe('c', undefined)
  t.strictSame(failures.problems(), [])
})

void t.test('a certificate or CA is listed as an agent problem when it is about to expire or has expired', async t => {
  const day = 86_400_000
  // Both CAs expire in nine days.
  const own = testCa()
  const other = testCa('Other CA')
  const files = { caFile: 'ca', certFile: 'cert' }
  const after = (days: number, lifetime: number, ca: readonly string[] = []) =>
    named(expiriesOf({ ca, cert: own.sign('a', lifetime).cert }, files)(Date.now() + (days - 1) * day))
  const table = [
    [after(320, 365), []],
    [after(330, 365), ['certificate-expiring cert']],
    [after(75, 90), []],
    [after(77, 90), ['certificate-expiring cert']],
    [after(4, 5), []],
    [after(4.6, 5), ['certificate-expiring cert']],
    [after(6, 5), ['certificate-expired cert']],
    [after(-21, 365, [own.ca]), ['certificate-not-yet-valid cert', 'certificate-not-yet-valid ca']],
    [after(1, 365, [own.ca]), ['certificate-expiring ca']],
    [after(11, 365, [other.ca + own.ca]), ['certificate-expiring ca', 'certificate-expired ca']],
    [after(11, 365, [other.ca.repeat(11) + own.ca]), ['certificate-expired ca']],
  ] as const
  for (const [at, [found, expected]] of table.entries()) t.strictSame(found, expected, `row ${at}`)
})

t.test('a datacenter that was never reached has no age', async t => {
  const views = new Map([['dc2', { age: () => Number.MAX_SAFE_INTEGER }]])
  const [problem] = viewProblems(views, listing(['dc2']), 'dc1', new FakeClock())(caller)
  t.match(problem, { subject: 'dc2', cause: /never/, since: undefined })
})

t.test('the views of a datacenter that has left are no problem', async t => {
  const views = new Map([['dc2', { age: () => 60_000 }]])
  const counts = [listing(['dc1']), listing(['dc1', 'DC2']), listing([], '')].map(
    membership => viewProblems(views, membership, 'dc1', new FakeClock())(caller).length,
  )
  t.strictSame(counts, [0, 1, 1])
})

function listing(datacenters: string[], leader = 's1') {
  return { datacenters: () => datacenters, leader: () => leader }
}
