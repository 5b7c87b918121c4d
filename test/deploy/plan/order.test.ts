import t from 'tap'
import { decide, hostOf, type Fleet, type Situation } from './support.js'

const failed = { trouble: 'failed' } as const
const onData = { trouble: 'failed', mayFailOnData: true, failingReaders: ['template'] } as const
const waiting = { ...onData, failingReaders: ['waiting-template'] } as const
const withNewKey = { ...hostOf('s', '> data ~template_t').changes, readersOfNewKeys: ['template t'] }
const edited = { a: '> ~x', b: '> ~x', c: '> ~x', d: '> ~x' }

const cases: readonly (readonly [title: string, fleet: Fleet, situation: Situation, stages: string])[] = [
  ['each change reaches one host first', edited, {}, 'a | b c d'],
  ['each host of -first goes alone, in the given order', edited, { first: ['d', 'b'] }, 'd | b | a | c'],
  ['a skipped host is no canary', edited, { skipped: ['a'] }, 'b | c d'],
  [
    'a host with a failed commit goes first, although it has no change',
    { ...edited, c: '' },
    { fields: { c: failed } },
    'c | a | b d',
  ],
  ['the hosts with a failed commit have a canary too', edited, { fields: { c: failed, d: failed } }, 'c | d | a | b'],
  [
    'a failure precedes an incomplete copy',
    edited,
    { fields: { b: { trouble: 'incomplete' }, d: failed } },
    'd | b | a | c',
  ],
  [
    'both precede a template that may only have lost its server',
    edited,
    { fields: { a: { trouble: 'template', mayFailOnData: true }, c: { trouble: 'incomplete' }, d: failed } },
    'd | c | a | b',
  ],
  ['the remaining hosts get new canaries', edited, { done: ['a'] }, 'b | c d'],
  ['a host gains a service before another loses it', { a: 'web >', b: '> web' }, {}, 'b | a'],
  ['a host gains a tag before another loses it', { a: 'db:main > db', b: 'db > db:main' }, {}, 'b | a'],
  ['a query follows the instances that it selects', { a: '> new', s: 'q=old > q=new', z: 'old' }, {}, 'a | s z'],
  [
    'a query precedes the removal of its old instances',
    { a: 'old >', b: 'new', s: 'q=old > q=new ~x' },
    {},
    's | a | b',
  ],
  [
    'servers with changed data move together under -first',
    { a: '', s1: '> data', s2: '> data' },
    { first: ['s2'] },
    's1 s2 | a',
  ],
  [
    'and together with one that has failed',
    { a: '> ~x', s1: '> data ~x', s2: '> data ~x' },
    { fields: { s2: failed } },
    's1 s2 | a',
  ],
  [
    'servers whose files are unknown move together',
    { s1: '> ~x', s2: '> ~x' },
    { fields: { s1: { ...failed, isUnapplied: true }, s2: { ...failed, isUnapplied: true } } },
    's1 s2',
  ],
  [
    'the fix for a key precedes the template that fails',
    { a: '', b: '', s: '> data ~x' },
    { fields: { a: onData } },
    's | a | b',
  ],
  [
    'but not if the server may get that failure',
    { a: '', s: '> data ~template_t' },
    { fields: { a: onData } },
    'a | s',
  ],
  [
    'a watch cannot bring it the failure of a template',
    { a: '', s: '> data ~watch_w' },
    { fields: { a: onData } },
    's | a',
  ],
  [
    'a watch can bring it that of a watch',
    { a: '', s: '> data ~watch_w' },
    { fields: { a: { ...onData, failingReaders: ['watch'] } } },
    'a | s',
  ],
  ['a template may wait on the server too', { a: '', s: '> data ~template_t' }, { fields: { a: waiting } }, 'a | s'],
  ['unless its key is new', { a: '', s: '> data' }, { fields: { a: waiting, s: { changes: withNewKey } } }, 's | a'],
  [
    'the fix for a key does not precede a failed check',
    { a: '', b: '', s: '> data' },
    { fields: { a: onData, b: failed } },
    'a b | s',
  ],
  ['servers without a change of data have a canary', { s1: '> ~x', s2: '> ~x' }, {}, 's1 | s2'],
  [
    'the fix for a key follows the hosts of -first',
    { a: '', b: '', s: '> data' },
    { first: ['b'], fields: { a: onData } },
    'b | s | a',
  ],
  [
    'the fix for a key waits if any edit of any server may bring the failure',
    { a: '', s1: '> data', s2: '> data ~x ~template_t' },
    { fields: { a: onData } },
    'a | s1 s2',
  ],
  [
    'a query precedes the removal of its old tag',
    { a: 'web:old > web', b: 'web:new', s: 'q=web:old > q=web:new ~x' },
    {},
    's | a | b',
  ],
  [
    'an unchanged query does not precede a removal',
    { a: 'web >', b: 'web', s: 'q=web > q=web data ~x' },
    {},
    'a | b s',
  ],
  ['a repair copies only to the hosts of -first', edited, { first: ['c', 'b'], isRepair: true }, 'c b'],
]

for (const [title, fleet, situation, expected] of cases)
  t.test(title, async t => {
    const { stages } = decide(fleet, situation)
    t.equal(stages.map(stage => stage.join(' ')).join(' | '), expected)
  })

t.test(
  'a stage is split if it has more than ten hosts and a quarter of the fleet, but not between servers',
  async t => {
    const sizes = (count: number) =>
      decide(Object.fromEntries(Array.from({ length: count }, (_, i) => [`h${i}`, '> ~x']))).stages.map(
        ({ length }) => length,
      )
    t.strictSame(
      [sizes(11), sizes(12), sizes(500)],
      [
        [1, 10],
        [1, 10, 1],
        [1, 125, 125, 125, 124],
      ],
    )
    const fleet = Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`h${i}`, '> ~x']))
    const { stages } = decide({ ...fleet, s1: '> data ~x', s2: '> data ~x' })
    t.strictSame(
      stages.map(stage => stage.filter(host => host.startsWith('s')).length),
      [0, 2, 0],
    )
  },
)
