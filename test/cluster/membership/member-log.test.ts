import t from 'tap'
import { leaderChange, logMembers, memberChanges } from '../../../src/cluster/membership/member-log.js'
import type { Member, MemberStatus } from '../../../src/cluster/types.js'
import { Catalog } from '../../../src/catalog/index.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

const member = (
  name: string,
  status: MemberStatus = 'alive',
  tags: Readonly<Record<string, string>> = { role: 'node' },
): Member => ({ name, id: `id-${name}`, address: '192.0.2.1', port: 8301, status, tags })
const server = (name: string, address: string): Member => ({
  ...member(name, 'alive', { role: 'consul', port: '8300' }),
  address,
})

for (const [old, now, reason] of [
  [undefined, 'alive', /joined/],
  ['failed', 'alive', /responding again/],
  ['left', 'alive', /back after it had left/],
  ['leaving', 'alive', /refuted/],
  ['alive', 'failed', /not live or cannot be reached/],
  ['alive', 'left', /^it has left$/],
  ['failed', 'left', /force-leave/],
  ['alive', 'leaving', /leaves/],
  ['left', undefined, /left long ago/],
  ['failed', undefined, /reconnect_timeout/],
] as const) {
  void t.test(
    `a member's status change from ${old ?? 'unknown'} to ${now ?? 'forgotten'} is reported with its reason`,
    t => {
      const list = (status: MemberStatus | undefined): readonly Member[] => [
        member('n1'),
        ...(status === undefined ? [] : [member('n2', status)]),
      ]
      t.match(memberChanges(list(old), list(now)), [
        { node: 'n2', id: 'id-n2', address: '192.0.2.1', old: old ?? 'unknown', new: now ?? 'forgotten', reason },
      ])
      t.strictSame(memberChanges(list(now), list(now)), [], 'an unchanged list has no changes')
      t.end()
    },
  )
}

void t.test("a leader change is logged with the leader's node name and a reason", t => {
  const members = [member('c1'), server('s1', '192.0.2.1'), server('s2', '192.0.2.2')]
  t.equal(leaderChange('192.0.2.1:8300', '192.0.2.1:8300', members), undefined)
  t.matchStrict(leaderChange('', '192.0.2.2:8300', members), {
    node: 's2',
    old: '',
    new: '192.0.2.2:8300',
    reason: 'it was elected',
  })
  t.match(leaderChange('192.0.2.2:8300', '192.0.2.1:8300', members), {
    node: 's1',
    reason: 'another server was elected',
  })
  t.matchStrict(leaderChange('192.0.2.2:8300', '', members), { node: 's2', new: '', reason: /^no leader is known/ })
  t.strictSame(leaderChange('', '192.0.2.9:8300', members), {
    old: '',
    new: '192.0.2.9:8300',
    reason: 'it was elected',
  })
  t.end()
})

void t.test("the line of a leader change waits a limited time for the leader's name", async t => {
  const clock = new FakeClock()
  const store = openMemoryStore({ clock })
  const catalog = await Catalog.open({ store, clock })
  const log = new RecordingLog()
  let members: readonly Member[] = []
  let leader = ''
  const membership = { members: () => members, leader: () => leader }
  const running = logMembers({ self: 'id-me', catalog, clock, log, membership })
  t.teardown(async () => {
    running.close()
    catalog.close()
    await store.close()
  })
  const loggedWithin = async (ms: number) => {
    await clock.advance(ms)
    return log.lines
      .splice(0)
      .flatMap(({ message, fields }) => (message.includes('leader') ? [[fields.node, fields.new]] : []))
  }
  leader = '192.0.2.1:8300'
  t.strictSame(await loggedWithin(10_000), [])
  members = [server('s1', '192.0.2.1')]
  t.strictSame(await loggedWithin(2500), [['s1', leader]])
  members = []
  leader = ''
  t.strictSame(await loggedWithin(2500), [['s1', '']], 'a leader that has been removed is named')
  leader = '192.0.2.2:8300'
  t.strictSame(await loggedWithin(14_000), [])
  t.strictSame(await loggedWithin(60_000), [[undefined, leader]])
})

void t.test('each member status change is logged on one line, and a burst of such lines is capped', async t => {
  const clock = new FakeClock()
  const store = openMemoryStore({ clock })
  const catalog = await Catalog.open({ store, clock })
  const log = new RecordingLog()
  let members: readonly Member[] = [member('n1')]
  let leader = ''
  const parts = { self: 'id-me', catalog, clock, log }
  const running = logMembers({ ...parts, membership: { members: () => members, leader: () => leader } })
  const takeLogLines = async () => {
    await clock.advance(2500)
    return log.lines
      .splice(0)
      .map(({ level, message, fields }) => [level, message, fields.node ?? fields.count, fields.old, fields.new])
  }
  t.strictSame(await takeLogLines(), [], 'the initial state is not logged')
  members = [member('n1'), server('s1', '192.0.2.1')]
  leader = '192.0.2.1:8300'
  t.strictSame(await takeLogLines(), [
    ['info', 'the status of a member has changed', 's1', 'unknown', 'alive'],
    ['info', 'the leader has changed', 's1', '', leader],
  ])
  members = [member('n1', 'failed'), server('s1', '192.0.2.1')]
  leader = ''
  t.strictSame(await takeLogLines(), [
    ['warn', 'the status of a member has changed', 'n1', 'alive', 'failed'],
    ['warn', 'the leader has changed', 's1', '192.0.2.1:8300', ''],
  ])
  members = [...members, ...Array.from({ length: 200 }, (_, i) => member(`c${i}`))]
  const many = await takeLogLines()
  t.equal(many.length, 51)
  t.strictSame(many.at(-1)?.slice(0, 3), ['info', 'the status of more members has changed', 150])
  running.close()
  members = []
  t.strictSame(await takeLogLines(), [], 'nothing is logged after close')
  members = [member('me')]
  leader = '192.0.2.1:8300'
  const leaving = logMembers({ ...parts, membership: { members: () => members, leader: () => leader } })
  await takeLogLines()
  members = [member('me', 'left')]
  leader = ''
  t.strictSame(
    await takeLogLines(),
    [['info', 'the status of a member has changed', 'me', 'alive', 'left']],
    'an agent that has left does not log the loss of the leader',
  )
  leaving.close()
  catalog.close()
  await store.close()
  await clock.advance(2500)
  t.equal(clock.pending, 0)
})

void t.test(
  'a starting server does not log the servers that it has not contacted yet as failed or removed',
  async t => {
    const clock = new FakeClock()
    const log = new RecordingLog()
    const catalog = { loaded: false, members: { topics: { all: () => ({ index: 0 }) } }, wait: () => Promise.resolve() }
    let members = [member('me'), member('s2', 'failed')]
    const membership = { members: () => members, leader: () => '' }
    const running = logMembers({ self: 'id-me', catalog: catalog as unknown as Catalog, clock, log, membership })
    t.teardown(() => running.close())
    for (const [loaded, ...others] of [
      [false, member('s2'), member('s3', 'failed')],
      [true],
      [true, member('s2'), member('s3')],
    ] as const) {
      catalog.loaded = loaded
      members = [member('me'), ...others]
      await clock.advance(2500)
    }
    t.strictSame(
      log.lines.map(({ fields }) => [fields.node, fields.reason]),
      [
        ['s2', 'it has joined'],
        ['s3', 'it has joined'],
      ],
    )
  },
)
