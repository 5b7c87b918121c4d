import t from 'tap'
import { plan, type Files } from '../support/plan.js'

const hosts = (all: Files): Files =>
  Object.fromEntries(Object.entries(all).map(([host, config]) => [`hosts/${host}/a.json`, config]))
const db = { service: { name: 'db', id: 'one' } }
const external = { nodes: [{ name: 'rds', address: '192.0.2.1', services: [{ name: 'db' }] }] }

const cases: readonly (readonly [title: string, before: Files, after: Files, isLost: boolean])[] = [
  ['its last instance is removed', { a: db }, { a: {} }, true],
  ['its only host is removed', { a: db, b: {} }, { b: {} }, true],
  ['it is renamed', { a: db }, { a: { service: { name: 'sql', id: 'one' } } }, true],
  ['its external node is removed', { a: external }, { a: {} }, true],
  ['another instance remains', { a: db, b: db }, { a: {}, b: db }, false],
  ['it moves to an external node', { a: db, b: {} }, { a: {}, b: external }, false],
  ['only the case of its name changes', { a: db }, { a: { service: { name: 'DB' } } }, false],
  ['the agent retains it from an emptied file', { a: db }, { a: '' }, false],
  ['it may have moved into an invalid file', { a: db, b: {} }, { a: {}, b: '{' }, false],
]

for (const [title, before, after, isLost] of cases)
  t.test(`a service is ${isLost ? '' : 'not '}reported as lost if ${title}`, async t => {
    const { out } = await plan(t, hosts(before), hosts(after), ['-hosts=hosts'])
    t.strictSame(out.match(/^Service .*/gm), isLost ? ['Service db loses all its instances.'] : null)
  })

t.test('the JSON lists a lost service with the hosts that had it', async t => {
  const { out } = await plan(t, hosts({ a: db, b: db }), hosts({ a: {} }), ['-hosts=hosts', '-format=json'])
  t.hasStrict(JSON.parse(out), { LostServices: [{ Name: 'db', Hosts: ['a', 'b'] }] })
})
