import t from 'tap'
import { denied, unrestrictedCaller, DenialTracker, type MissingPermission } from '../../../src/policy/index.js'

const readPermission = (name: string): MissingPermission => ({ resource: 'key', access: 'read', name, isPrefix: false })

t.test('ACL denials are counted and retained for an hour, up to the newest 200 per token', async t => {
  const clock = { now: 0 }
  const logged: string[] = []
  const tracker = new DenialTracker(
    () => clock.now,
    (accessor, { name }, where) => logged.push(`${accessor} ${name} ${where.path}`),
  )
  const caller = { ...unrestrictedCaller, secret: 'never-told', token: { accessor: 'a1' } }
  tracker.recordError(denied(caller, 'key', 'read', 'x'), { path: '/v1/kv/x' })
  tracker.recordError(new Error('something else'), { path: '/v1/kv/y' })
  t.strictSame(logged, ['a1 x /v1/kv/x'])
  clock.now = 1000
  tracker.addWithoutLogging('a1', readPermission('x'))
  t.equal(logged.length, 1, 'addWithoutLogging logs nothing')
  t.match([...tracker.recent()], [['a1', [{ permission: { name: 'x' }, count: 2, last: 1000 }]]])
  t.notMatch(JSON.stringify([...tracker.recent()]), 'never-told')

  for (let i = 0; i < 1000; i++) tracker.addWithoutLogging('flood', readPermission(`k${i}`))
  tracker.addWithoutLogging('flood', readPermission('k'.repeat(5000)))
  const flood = tracker.recent().get('flood') ?? []
  t.equal(flood.length, 200)
  t.equal(flood.at(-1)?.permission.name, 'k999')
  t.ok(tracker.recent().has('a1'), "one token's denials do not evict another's")

  clock.now = 3_601_001
  t.strictSame([...tracker.recent()], [])
})

t.test('denials from a clock that was ahead neither stay nor lend their time to later ones', async t => {
  const clock = { now: 86_400_000 }
  const tracker = new DenialTracker(
    () => clock.now,
    () => undefined,
  )
  for (const name of ['x', 'y']) tracker.addWithoutLogging('a1', readPermission(name))
  clock.now = 0
  tracker.addWithoutLogging('a1', readPermission('x'))
  t.strictSame(tracker.recent().get('a1'), [{ permission: readPermission('x'), count: 2, last: 0 }])
})
