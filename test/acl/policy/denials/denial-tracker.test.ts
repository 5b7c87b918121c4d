import t from 'tap'
import { denied, unrestrictedCaller, DenialTracker, type MissingPermission } from '../../../../src/acl/policy/index.js'

const right = (name: string): MissingPermission => ({ resource: 'key', access: 'read', name, isPrefix: false })

t.test('ACL denials are counted and retained for an hour, up to the newest 200 per token', async t => {
  const clock = { now: 0 }
  const told: string[] = []
  const refusals = new DenialTracker(
    () => clock.now,
    (accessor, { name }, where) => told.push(`${accessor} ${name} ${where.path}`),
  )
  const caller = { ...unrestrictedCaller, secret: 'never-told', token: { accessor: 'a1' } }
  refusals.note(denied(caller, 'key', 'read', 'x'), { path: '/v1/kv/x' })
  refusals.note(new Error('something else'), { path: '/v1/kv/y' })
  t.strictSame(told, ['a1 x /v1/kv/x'])
  clock.now = 1000
  refusals.remember('a1', right('x'))
  t.equal(told.length, 1, 'what is logged elsewhere is not told again')
  t.match([...refusals.recent()], [['a1', [{ lacked: { name: 'x' }, count: 2, last: 1000 }]]])
  t.notMatch(JSON.stringify([...refusals.recent()]), 'never-told')

  for (let i = 0; i < 1000; i++) refusals.remember('flood', right(`k${i}`))
  refusals.remember('flood', right('k'.repeat(5000)))
  const flood = refusals.recent().get('flood') ?? []
  t.equal(flood.length, 200)
  t.equal(flood.at(-1)?.lacked.name, 'k999')
  t.ok(refusals.recent().has('a1'), 'one token takes nothing from another')

  clock.now = 3_601_001
  t.strictSame([...refusals.recent()], [])
})
