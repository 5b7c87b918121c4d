import t from 'tap'
import { ItemFilter } from '../../../src/http/reads/item-filter.js'
import { QueueMemory } from '../../../src/http/response/work-queue.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { blockFor } from '../../support/block-for.js'

/** Starts a filter whose items each count as `micros` of CPU time. `seen` is the number of items evaluated so far. */
function start(
  expression: string,
  items: readonly object[],
  { micros = 0, blockMs = 0, isClientWaiting = (): boolean => true } = {},
) {
  const progress = { seen: 0 }
  const work = { cpuTime: () => progress.seen * micros, memory: new QueueMemory(systemClock) }
  const view = (one: object) => (blockFor(blockMs), progress.seen++, one)
  return Object.assign(progress, {
    found: new ItemFilter(expression, 'check', work).apply(items, view, isClientWaiting),
  })
}

const item = (text: string) => ({ Output: text })
const hostile = 'Output matches "(a|b)*a(a|b){11}Z"'
let seed = 1
const letters = (length: number): string =>
  Array.from({ length }, () =>
    (seed = (Math.imul(seed, 1103515245) + 12345) & 0x7fffffff) > 0x3fffffff ? 'a' : 'b',
  ).join('')

const costlyItems = Array.from({ length: 2000 }, (_, i) => item(`Z${letters(500)}${i === 7 ? 'Z' : ''}`))

t.test('long ?filters run in slices, and a short one does not wait for them', async t => {
  let isWaiting = true
  const long = Array.from({ length: 20 }, () =>
    start(hostile, costlyItems, { blockMs: 1, isClientWaiting: () => isWaiting }),
  )
  while (long.some(({ seen }) => seen === 0)) await nextTurn()
  const before = long.map(({ seen }) => seen)
  t.strictSame(await start('Output == x', [item('x')]).found, [item('x')])
  t.ok(long.filter(({ seen }, i) => seen > (before[i] ?? 0)).length <= 2, 'at most two long filters ran first')
  isWaiting = false
  await Promise.all(long.map(({ found }) => t.rejects(found, { code: 'HTTP_ABORTED' })))
  t.ok(
    long.every(({ seen }) => seen < costlyItems.length),
    'a filter stops when its client disconnects',
  )
  t.equal((await start(hostile, costlyItems).found).length, 1)
})

t.test("the cost of evaluating one request's ?filter is limited, whatever the size of the catalog", async t => {
  const tooCostly = { code: 'FILTER_TOO_COSTLY', status: 500 }
  const limited = start(hostile, costlyItems, { micros: 10_000 })
  await t.rejects(limited.found, tooCostly)
  t.ok(limited.seen > 100 && limited.seen < costlyItems.length, 'one second of items, plus the rest of the slice')
  const texts = Array.from({ length: 20_000 }, () => item('a'))
  t.strictSame(await start('Output == b', texts, { micros: 50 }).found, [], 'exactly one second is allowed')
  const manyMatches = Array.from({ length: 40 }, () => `${hostile} or Output == x`).join(' or ')
  for (const [expression, text] of [
    ['Output matches "(a|b)*a(a|b){500}c"', 'a'.repeat(4000)],
    ['Output matches "a{100}"', 'b'.repeat(1_000_000)],
    [manyMatches, 'b'.repeat(2000)],
  ] as const)
    await t.rejects(start(expression, [item(text)]).found, tooCostly, 'a single item has a limit too')
  const usual = 'Output matches "HTTP GET .*: [45][0-9][0-9]" or Output matches "(a+)+$"'
  t.equal((await start(usual, texts.slice(0, 1000), { micros: 10 }).found).length, 1000)
})
