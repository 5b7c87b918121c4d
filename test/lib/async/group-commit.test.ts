import t from 'tap'
import { MusterError } from '../../../src/lib/errors.js'
import { GroupCommit } from '../../../src/lib/async/group-commit.js'

const closed = (): MusterError => new MusterError('CLOSED', 'it is closed')

/** A group commit whose batches the test completes. */
function gated() {
  const groups: (readonly number[])[] = []
  const gates: (() => void)[] = []
  const commits = new GroupCommit<number, number>(async requests => {
    groups.push(requests)
    await new Promise<void>(resolve => {
      gates.push(resolve)
    })
    return requests.map(request => (request < 0 ? new Error(`no ${request}`) : request * 10))
  }, closed)
  return { groups, gates, commits }
}

const turn = (): Promise<void> =>
  new Promise(resolve => {
    setImmediate(resolve)
  })

void t.test('group commit runs the requests of one event loop turn as a batch, and later ones as the next', async t => {
  const { groups, gates, commits } = gated()
  const first = [commits.submit(1), commits.submit(-2), commits.submit(3)].map(one =>
    one.catch((error: unknown) => String(error)),
  )
  await turn()
  const second = commits.submit(4)
  const third = commits.submit(5)
  await turn()
  t.strictSame(groups, [[1, -2, 3]], 'batches do not overlap')
  let read = false
  const between = commits.between(() => {
    read = groups.length === 1
    return 'read'
  })
  gates[0]?.()
  t.strictSame(await Promise.all(first), [10, 'Error: no -2', 30])
  t.equal(await between, 'read')
  t.equal(read, true, 'a read runs between batches')
  await turn()
  t.strictSame(groups[1], [4, 5])
  const closing = commits.close()
  await t.rejects(commits.submit(6), { code: 'CLOSED' })
  await t.rejects(
    commits.between(() => 1),
    { code: 'CLOSED' },
  )
  gates[1]?.()
  t.strictSame(await Promise.all([second, third]), [40, 50], 'requests accepted before close complete')
  await closing
})

void t.test('a group commit batch has at most 4,096 requests, and no request is lost', async t => {
  const sizes: number[] = []
  const commits = new GroupCommit<number, number>(requests => {
    sizes.push(requests.length)
    return Promise.resolve(requests)
  }, closed)
  const numbers = Array.from({ length: 10_000 }, (_, i) => i)
  t.strictSame(await Promise.all(numbers.map(number => commits.submit(number))), numbers)
  t.strictSame(sizes, [4096, 4096, 1808])
  await commits.close()
})

void t.test('a failed group commit batch rejects only its own requests', async t => {
  let runs = 0
  const commits = new GroupCommit<number, number>(
    requests => (++runs === 1 ? Promise.reject(new Error('disk')) : Promise.resolve(requests)),
    closed,
  )
  await t.rejects(Promise.all([commits.submit(1), commits.submit(2)]), { message: 'disk' })
  t.equal(await commits.submit(3), 3)
  await t.rejects(
    commits.between(() => {
      throw new Error('read')
    }),
    { message: 'read' },
  )
  await commits.close()
})

/** Submits requests as sockets do: each from its own callback, all within one event loop iteration. */
async function comeOneByOne(commits: GroupCommit<number, number>, count: number): Promise<void> {
  for (let request = 0; request < count; request++)
    setImmediate(() => {
      void commits.submit(request)
    })
  await turn()
}

/** Batches of these sizes have run; the last is still in flight. */
async function afterGroups(...sizes: readonly number[]) {
  const { groups, gates, commits } = gated()
  const results: number[] = []
  for (const size of sizes) {
    gates.at(-1)?.()
    await settled()
    for (let request = 0; request < size; request++) void commits.submit(request).then(result => results.push(result))
    await settled()
  }
  const laterSizes = (): number[] => groups.slice(sizes.length).map(({ length }) => length)
  return { commits, results, laterSizes, endGroup: () => gates.at(-1)?.() }
}

/** No batch waits for more event loop iterations than this. */
async function settled(): Promise<void> {
  for (let turns = 0; turns < 4; turns++) await turn()
}

void t.test('group commit halves a large burst of requests, and runs a small burst as one batch', async t => {
  for (const { before, come, travel } of [
    { before: [60, 4], come: 64, travel: [32, 32] },
    { before: [100, 100], come: 200, travel: [100, 100] },
    { before: [60, 4], come: 20, travel: [20] },
    { before: [60, 4], come: 1, travel: [1] },
    { before: [7, 7], come: 14, travel: [14] },
  ]) {
    const { commits, laterSizes, endGroup } = await afterGroups(...before)
    endGroup()
    await settled()
    await comeOneByOne(commits, come)
    await turn()
    t.strictSame(laterSizes(), travel.slice(0, 1), 'the first batch starts by the next turn')
    endGroup()
    await settled()
    t.strictSame(laterSizes(), travel, `${come} requests after batches of ${before.join(' and ')}`)
  }
})

void t.test("group commit briefly delays a small batch so that the previous batch's clients can join it", async t => {
  for (const { comeBack, travels } of [
    { comeBack: 60, travels: 32 },
    { comeBack: 0, travels: 4 },
  ]) {
    const { commits, results, laterSizes, endGroup } = await afterGroups(4, 60)
    await comeOneByOne(commits, 4)
    endGroup()
    await turn()
    t.strictSame([results.length, laterSizes()], [64, []], 'the large batch completes, and the small batch waits')
    await comeOneByOne(commits, comeBack)
    await settled()
    t.strictSame(laterSizes(), [travels], `${comeBack} clients submit again`)
  }
})
