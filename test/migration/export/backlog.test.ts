import t from 'tap'
import { ExportBacklog } from '../../../src/migration/export/backlog.js'
import { copyOfConsulNode } from '../../../src/migration/export/node-copy.js'

/** Runs a round in which a node is to have one address, and has another in Consul. Returns whether it writes. */
async function round(backlog: ExportBacklog, second: number, wanted: string, actual: string, outcome = 'accepted') {
  const copy = (Address: string) => copyOfConsulNode({ Node: 'a', Address })
  const copies = [{ wanted: copy(wanted), existing: { entry: {}, content: copy(actual) } }]
  const updates = await backlog.select({ copies, removals: [], reclaimed: [] }, second * 1000, second * 1000)
  if (outcome === 'failed') backlog.failed(updates)
  else backlog.written(updates, outcome === 'rejected' ? [{ node: 'a', reason: 'Permission denied' }] : [])
  if (outcome !== 'unconfirmed') backlog.confirmed(updates)
  return updates.length > 0
}

async function secondsOfWrites(writes: (second: number) => Promise<boolean>): Promise<readonly number[]> {
  const seconds: number[] = []
  for (let second = 0; second < 100; second++) if (await writes(second)) seconds.push(second)
  return seconds
}

void t.test('a write that Consul ignores or rejects backs off, but a new change does not wait', async t => {
  for (const [outcome, expected, diverging] of [
    ['accepted', [0, 1, 2, 3, 4, 6, 10, 18, 34, 64, 94], ['a']],
    ['rejected', [0, 1, 3, 7, 15, 31, 61, 91], []],
  ] as const) {
    const backlog = new ExportBacklog()
    t.strictSame(await secondsOfWrites(second => round(backlog, second, 'new', 'old', outcome)), expected)
    t.strictSame([backlog.diverging, backlog.behindSince], [diverging, 0])
    t.ok(await round(backlog, 100, 'newer', 'old'))
    t.equal(backlog.behindSince, 0)
  }
})

void t.test('a write that another program always reverts backs off too', async t => {
  const backlog = new ExportBacklog()
  const seconds = await secondsOfWrites(async second => {
    const writes = await round(backlog, second, 'new', 'old')
    if (writes) await round(backlog, second, 'new', 'new')
    return writes
  })
  t.strictSame([seconds.length, backlog.diverging], [11, ['a']])
})

void t.test('an outage causes no backoff, and a node is not written again before it is read back', async t => {
  for (const [outcome, writes] of [
    ['failed', 100],
    ['unconfirmed', 1],
  ] as const) {
    const backlog = new ExportBacklog()
    t.equal((await secondsOfWrites(second => round(backlog, second, 'new', 'old', outcome))).length, writes)
  }
})

void t.test('a node that changes in every round is only one round behind', async t => {
  const backlog = new ExportBacklog()
  await secondsOfWrites(second => round(backlog, second, `v${second + 1}`, `v${second}`))
  t.equal(backlog.behindSince, 98_000)
  await round(backlog, 100, 'v100', 'v100')
  t.equal(backlog.behindSince, Infinity)
})

void t.test('a new change resets the count of attempts', async t => {
  for (const outcome of ['accepted', 'rejected']) {
    const backlog = new ExportBacklog()
    const first = await secondsOfWrites(second => round(backlog, second, 'new', 'old', outcome))
    t.strictSame(await secondsOfWrites(second => round(backlog, 100 + second, 'newer', 'old', outcome)), first)
  }
})

void t.test('rejected attempts no longer count once Consul accepts the write', async t => {
  const backlog = new ExportBacklog()
  await secondsOfWrites(second => round(backlog, second, 'new', 'old', 'rejected'))
  t.strictSame([backlog.dueAt, backlog.rejections], [121_000, [{ node: 'a', reason: 'Permission denied' }]])
  t.ok(await round(backlog, 121, 'new', 'old'))
  t.strictSame([backlog.dueAt, backlog.rejections, backlog.diverging], [121_000, [], []])
})

void t.test('a node diverges from its fifth attempt, and is forgotten a minute after its last write', async t => {
  const backlog = new ExportBacklog()
  for (const second of [1, 2, 3, 4, 5]) {
    await round(backlog, second, 'new', 'old')
    t.strictSame(backlog.diverging, second < 5 ? [] : ['a'])
  }
  await round(backlog, 64, 'new', 'new')
  t.equal(backlog.dueAt, 65_000)
  await round(backlog, 65, 'new', 'new')
  t.strictSame([backlog.dueAt, backlog.diverging], [Infinity, []])
})

void t.test('a rejection is forgotten as soon as the node no longer differs', async t => {
  const backlog = new ExportBacklog()
  await round(backlog, 0, 'new', 'old', 'rejected')
  await round(backlog, 1, 'old', 'old')
  t.strictSame(backlog.rejections, [])
})

void t.test('the rounds of a large update count as one attempt while it shrinks', async t => {
  const backlog = new ExportBacklog()
  const copy = (length: number) =>
    copyOfConsulNode({ Node: 'a', Services: Array.from({ length }, (_, i) => ({ ID: `web${i}`, Service: 'web' })) })
  for (let arrived = 0; arrived < 10; arrived++) {
    const copies = [{ wanted: copy(10), existing: { entry: {}, content: copy(arrived) } }]
    const updates = await backlog.select({ copies, removals: [], reclaimed: [] }, 0, 0)
    t.equal(updates.length, 1)
    backlog.written(updates, [])
    backlog.confirmed(updates)
  }
})
