import t, { type Test } from 'tap'
import { followedSize, followMs, MemberListCache } from '../../../src/cluster/client/member-list.js'
import type { HeartbeatResponse } from '../../../src/cluster/membership/membership-messages.js'
import { lanMember } from '../../../src/cluster/member-entries.js'
import { seeded } from '../../support/seeded.js'
import { agentInfo, heartbeatOf, serverInfo, startServer } from '../membership/samples.js'

const infoOf = (number: number, name = `c${number}`) =>
  agentInfo(name, String(1000 + number), { address: `10.0.${number >> 8}.${number & 255}` })

/** A server with this many client agents, and the first one's cache. */
async function datacenter(t: Test, clients: number) {
  const server = await startServer(t, serverInfo('s1', 'a'), { random: seeded(1) })
  const { calls, clock } = server
  const join = (number: number, name?: string) => calls.call('member/heartbeat', heartbeatOf(infoOf(number, name)))
  await Promise.all(Array.from({ length: clients }, (_, number) => join(number)))
  const state = { bytes: 0, isDown: false }
  const pending: Promise<unknown>[] = []
  const call = async (method: string, body: unknown): Promise<unknown> => {
    if (state.isDown) throw new Error('no server')
    const text = JSON.stringify(await calls.call(method, JSON.parse(JSON.stringify(body))))
    state.bytes += text.length
    return JSON.parse(text)
  }
  const cache = new MemberListCache({
    pool: { isDown: false, call: (method, body) => (pending[pending.length] = call(method, body)) },
    clock,
    random: seeded(2),
    self: () => lanMember(infoOf(0), {}, 'alive'),
  })
  /** Sends the first agent's heartbeat, and returns the bytes of the member lists that this fetched. */
  const heartbeat = async (): Promise<number> => {
    const response = (await join(0)) as HeartbeatResponse
    state.bytes = 0
    cache.onHeartbeat(response)
    await Promise.allSettled(pending.splice(0))
    await clock.advance(0)
    return state.bytes
  }
  await heartbeat()
  return { ...server, cache, state, join, heartbeat }
}

void t.test('after any changes, a client agent has the same member list as its server', async t => {
  const { calls, catalog, membership, cache, join, heartbeat } = await datacenter(t, 5)
  const random = seeded(3)
  const pick = (): number => 1 + Math.floor(random() * 8)
  const changes = [
    () => join(pick()),
    // A rename, or the name of another member in any letter case.
    () => join(pick(), `${random() < 0.5 ? 'c' : 'C'}${pick()}`),
    () => {
      const { id } = infoOf(pick())
      return calls.call('member/leave', { id, info: catalog.members.get(id)?.info })
    },
    () => membership.forceLeave(`c${pick()}`, true),
  ]
  for (let round = 0; round < 150; round++) {
    for (let count = pick() / 2; count > 0; count--) await changes[pick() % changes.length]?.().catch(() => undefined)
    await heartbeat()
    const { members } = (await calls.call('member/list', {})) as { members: unknown }
    if (!t.strictSame(cache.members, members, `round ${round}`)) break
  }
})

void t.test('a join costs a client agent the same bytes at any size, and none in a large datacenter', async t => {
  const bytes = []
  for (const size of [10, 400, followedSize.max + 1]) {
    const { join, heartbeat } = await datacenter(t, size)
    await join(999)
    bytes.push(await heartbeat())
  }
  const [small = 0, medium = 0, large] = bytes
  t.ok(small > 0 && Math.abs(medium - small) < 5, `${small} and ${medium} bytes`)
  t.equal(large, 0)
})

void t.test('in a large datacenter, a client agent holds a sample until all members are needed', async t => {
  const { clock, membership, cache, state, join, heartbeat } = await datacenter(t, 600)
  const names = (): string[] => cache.members.map(({ name }) => name)
  t.ok(cache.isSample && names().length === 24 && ['c0', 's1'].every(name => names().includes(name)))
  t.strictSame(cache.counts, { members: 601, failed: 0, left: 0 })
  t.match(await cache.find([infoOf(599).id]), [{ name: 'c599', address: '10.0.2.87' }])

  const before = names()
  await cache.refresh()
  const retained = names().filter(name => before.includes(name)).length
  t.ok(retained >= 16 && retained < 24, `a refresh retains most of the sample: ${retained}`)

  state.isDown = true
  await cache.follow()
  t.ok(cache.isSample, 'without a server, the sample stays')
  state.isDown = false
  await cache.follow()
  await join(999)
  t.ok((await heartbeat()) < 400, 'it then fetches only changes')
  t.strictSame([cache.isSample, cache.members], [false, membership.members()])

  await membership.close()
  await clock.advance(followMs)
  const counts = { members: 602, failed: 0, left: 0 }
  cache.onHeartbeat({ membersRevision: 1, memberCounts: counts } as HeartbeatResponse)
  await cache.refresh()
  t.ok(cache.isSample, 'it stops following when nobody needs the list')
})

void t.test('a client agent that has missed more changes than the server retains gets the whole list', async t => {
  const { membership, cache, join, heartbeat } = await datacenter(t, 5)
  await cache.follow()
  await Promise.all(Array.from({ length: 1100 }, (_, number) => join(10 + number)))
  await heartbeat()
  t.strictSame(cache.members, membership.members())
})
