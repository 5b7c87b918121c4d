import t from 'tap'
import { basesOf } from '../../../src/deploy/plan/history.js'
import type { Host } from '../../../src/deploy/plan/types.js'
import { base, decide, type Situation } from './support.js'

const missing = { base: 'missing', isBeforeIncomplete: true } as const
const diverged = { base: { ...base, isContained: false } }

t.test('a host that cannot be deployed to safely stops the deployment, unless the user has named it', async t => {
  const table: readonly (readonly [Partial<Host>, Situation, RegExp])[] = [
    [{}, {}, /^$/],
    [{ absence: 'it is down' }, {}, /^error s: it is down$/],
    [{ absence: 'it is down' }, { first: ['s'] }, /^warning s: it is down; it gets the commit anyway/],
    [{ absence: 'it is down', isAlive: false }, { skipped: ['s'] }, /^$/],
    [{ absence: 'it is down' }, { first: ['a'], isRepair: true }, /^$/],
    [{ absence: 'it is down' }, { first: ['s'], isRepair: true }, /^warning s: it is down/],
    [{}, { skipped: ['s'] }, /^error s: a running server cannot be skipped/],
    [{ isServer: false, trouble: 'failed' }, { skipped: ['s'] }, /^warning s: skipped, although/],
    [{ base: 'none', revision: '' }, {}, /^$/],
    [
      { base: 'none', revision: '', isBeforeIncomplete: true },
      {},
      /^warning s: no revision runs yet, so the names .* go unseen$/,
    ],
    [
      { base: 'none', revision: '--all', isBeforeIncomplete: true },
      {},
      /^warning s: the revision "--all" is no commit ID/,
    ],
    [missing, {}, /^error s: the running commit a{10} is not in this clone/],
    [missing, { first: ['s'] }, /^warning s: the running commit/],
    [{ base: 'missing' }, {}, /^$/],
    [{ isCopying: true }, {}, /^warning s: the last copy has not ended/],
    [diverged, {}, /^error s: HEAD does not contain/],
    [diverged, { first: ['s'] }, /^error s: HEAD does not contain/],
    [diverged, { commit: { name: 'main', id: 'c', isFixed: false } }, /^error s: main does not contain/],
    [
      diverged,
      { commit: { name: 'v1', id: 'c', isFixed: true } },
      /^warning s: .* undoes the running commit a{10} "Fix"$/,
    ],
    [
      { noManifest: { cause: 'old-release', reason: 'it is old' } },
      {},
      /^warning s: it is old, so changes made by hand/,
    ],
    [{ noManifest: { cause: 'failed', reason: 'it hangs' } }, {}, /^error s: it hangs, so changes made by hand/],
    [{ noManifest: { cause: 'too-large', reason: 'it is large' } }, {}, /^error s: it is large/],
    [{ noManifest: { cause: 'failed', reason: 'it hangs' } }, { overwritten: ['s'] }, /^warning s: it hangs/],
    [{ isBeforeIncomplete: true }, {}, /^warning s: the files of the running commit are missing or invalid/],
    [{}, { allowedRemovals: ['web', 'wbe'] }, /^warning -allow-removal: no host declares a name that matches "wbe"$/],
  ]
  for (const [s, situation, expected] of table) {
    const { objections } = decide({ a: 'web', s: '> data' }, { ...situation, fields: { s } })
    t.match(
      objections.map(({ severity, message }) => `${severity} ${message}`).join('\n'),
      expected,
      JSON.stringify([s, situation]),
    )
  }
})

t.test('hosts with the same objection share a message', async t => {
  const down = { absence: 'it is down' }
  const { objections } = decide({ a: '', b: '', c: '' }, { fields: { a: down, b: { absence: 'it left' }, c: down } })
  t.strictSame(
    objections.map(({ message }) => message),
    ['a, c: it is down', 'b: it left'],
  )
})

t.test('the hint of an objection gives the way to go on', async t => {
  const table: readonly (readonly [Partial<Host>, Situation, RegExp])[] = [
    [{ absence: 'it is down' }, {}, /-skip=NAME.*-first=NAME/],
    [{ absence: 'it is down' }, { first: ['s'] }, /^start the agent/],
    [{}, { skipped: ['s'] }, /deploy to this server too, or stop it$/],
    [missing, {}, /must push it/],
    [diverged, {}, /^pull or merge that commit/],
    [{ ...diverged, trouble: 'failed' }, {}, /^that deployment has failed/],
    [{}, { allowedRemovals: ['web'] }, /TAG\.SERVICE/],
  ]
  for (const [s, situation, hint] of table)
    t.match(decide({ a: '', s: '> data' }, { ...situation, fields: { s } }).objections, [{ hint }])
})

t.test('-allow-removal gets no warning if any host declares the name, or may have declared it', async t => {
  const objections = (situation: Situation) => decide({ a: 'db web', s: 'q=web' }, situation).objections
  t.strictSame(objections({ allowedRemovals: ['web', 'q.query'] }), [])
  const fields = { a: { isBeforeIncomplete: true } }
  t.strictSame(objections({ allowedRemovals: ['other'], fields }), objections({ fields }))
})

t.test('a change of declared data on only some servers gets a warning, unless the others are ahead', async t => {
  const messages = (situation: Situation) =>
    decide({ a: '', s1: '> data', s2: '' }, situation).objections.map(({ message }) => message)
  t.strictSame(messages({}), ['the commit changes the declared data of s1, but not of s2'])
  t.match(decide({ s1: '> data', s2: '' }).objections, [{ hint: /^give all servers the same files/ }])
  t.strictSame(messages({ fields: { s2: { revision: 'b' } } }), [])
})

t.test('a base has the trailers that it lacks, and is unfinished while a host runs the restored files', async t => {
  const commits = new Map(
    Object.entries({
      first: { parents: ['root'], message: 'Allow-Removal: old' },
      bad: { parents: ['first'], message: 'Squash\n\n* One\n\n    allow-removal: a, v*.b\n\n* Not Allow-Removal: c\n' },
      side: { parents: ['root'], message: 'Allow-Removal: side' },
      revert: { parents: ['bad'], message: 'Allow-Removal:' },
    }),
  )
  const history = { commits, hasSameFiles: (id: string) => id === 'first' }
  t.strictSame(Object.fromEntries(basesOf('revert', ['first', 'bad', 'side'], history)), {
    first: {
      id: 'first',
      subject: 'Allow-Removal: old',
      isContained: true,
      isUnfinished: false,
      allowedRemovals: ['a', 'v*.b'],
    },
    bad: { id: 'bad', subject: 'Squash', isContained: true, isUnfinished: true, allowedRemovals: [] },
    side: {
      id: 'side',
      subject: 'Allow-Removal: side',
      isContained: false,
      isUnfinished: false,
      allowedRemovals: ['a', 'v*.b', 'old'],
    },
  })
  t.equal(basesOf('revert', ['bad'], history).get('bad')?.isUnfinished, false, 'every host has received it')
  const edited = basesOf('revert', ['first', 'bad'], { commits, hasSameFiles: () => false })
  t.equal(edited.get('bad')?.isUnfinished, false, 'the commit restores no files')
})
