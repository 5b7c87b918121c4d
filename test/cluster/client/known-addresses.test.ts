import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { KnownAddresses } from '../../../src/cluster/index.js'
import { lanMember } from '../../../src/cluster/member-entries.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { newRandom } from '../../support/seeded.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { agentInfo } from '../membership/samples.js'

const member = (i: number, status: 'alive' | 'failed' | 'left' = 'alive') =>
  lanMember(agentInfo(`n${i}`, String(i), { address: `10.0.${i >> 8}.${i & 255}` }), {}, status)

function setUp(t: Test) {
  const deps = { dataDir: temporaryDirectory(t), clock: new FakeClock(), random: newRandom(), log: new RecordingLog() }
  return { ...deps, known: new KnownAddresses(deps), reopen: () => new KnownAddresses(deps) }
}

void t.test('a client agent remembers a bounded choice of members, which stays the same while they live', async t => {
  const { known, reopen } = setUp(t)
  known.setMembers([member(1), member(2, 'failed'), member(3, 'left')])
  t.strictSame(known.members, ['10.0.0.1:8301', '10.0.0.2:8301'])
  const many = Array.from({ length: 500 }, (_, i) => member(i, i === 2 ? 'failed' : 'alive'))
  known.setMembers(many)
  const chosen = known.members
  t.strictSame([chosen.length, chosen.includes('10.0.0.1:8301'), chosen.includes('10.0.0.2:8301')], [32, true, false])
  known.setMembers([...many, member(600)])
  t.strictSame(known.members, chosen)
  known.setJoined(['server1'])
  await known.close()
  t.strictSame([reopen().members, reopen().joined], [chosen, ['server1']])
})

void t.test('after a burst of changes, the remembered members are written once a minute', async t => {
  const { known, reopen, clock } = setUp(t)
  const isPersisted = (i: number): boolean => reopen().members.join() === `10.0.0.${i}:8301`
  for (let i = 1; i <= 10; i++) {
    known.setMembers([member(i)])
    await until('the change is written', () => isPersisted(i))
  }
  for (let i = 11; i <= 20; i++) known.setMembers([member(i)])
  await clock.advance(59_000)
  t.strictSame([clock.pending, isPersisted(10)], [1, true])
  await clock.advance(1000)
  await until('the last change is written', () => isPersisted(20))
})

void t.test('a damaged file of known addresses is logged and ignored', t => {
  const { dataDir, reopen, log } = setUp(t)
  fs.writeFileSync(path.join(dataDir, 'known-addresses.json'), '{')
  t.strictSame([reopen().members, log.messages('warn')], [[], ['failed to read the known addresses']])
  t.end()
})
