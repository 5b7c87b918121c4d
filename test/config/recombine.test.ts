import t from 'tap'
import { combine } from '../../src/config/combine/combine.js'
import type { CombineRules } from '../../src/config/combine/combine.js'
import { readContent } from '../../src/config/read/content.js'
import { contributionOf } from '../../src/config/combine/contribution.js'
import type { Contribution } from '../../src/config/combine/contribution.js'
import { entriesOf } from '../../src/config/complete/entries.js'
import { ReplacedMap, recombine } from '../../src/config/combine/recombine.js'
import type { Combination } from '../../src/config/combine/recombine.js'
import fc from '../support/fast-check.js'

const rules: CombineRules = {
  scriptsAllowed: true,
  owner: () => undefined,
}

const read = (file: string, value: unknown): Contribution => {
  const content = readContent(file, JSON.stringify(value), 'json')
  return contributionOf(file, content, entriesOf(content, { checkOutputMaxSize: 4096 }))
}

const web = (port: number, extra: object = {}): unknown => ({
  service: { name: 'web', port, check: { ttl: '1m' }, ...extra },
})
const db = { service: { name: 'db', port: 5432 } }

const before = (...values: readonly unknown[]): Combination => {
  const contributions = values.map((value, i) => read(`${i}.json`, value))
  return { ...combine(contributions, rules), contributions, scriptsAllowed: rules.scriptsAllowed }
}

t.test('an incremental merge of one changed config file gives the same services as a full merge', async t => {
  const first = before(web(80), db)
  const contributions = [read('0.json', web(81)), ...first.contributions.slice(1)]
  const actual = recombine(first, contributions, { scriptsAllowed: true })
  const full = combine(contributions, rules)
  t.strictSame([...(actual?.declared.services ?? [])], [...full.declared.services])
  t.equal(actual?.checkFile('service:web'), '0.json')
  t.equal(
    actual?.declared.services.get('db'),
    first.declared.services.get('db'),
    'an unchanged service is the same object',
  )
  t.equal(first.declared.services.get('web')?.definition.port, 80)
})

t.test('config files need a full merge after a file is added or an ID, script or top-level check changes', async t => {
  const changes: Readonly<Record<string, readonly [readonly unknown[], readonly unknown[]]>> = {
    'another id': [
      [web(80), db],
      [web(80, { id: 'web2' }), db],
    ],
    'another service': [
      [web(80), db],
      [{ services: [{ name: 'web' }, { name: 'api' }] }, db],
    ],
    'a removed check': [
      [web(80), db],
      [{ service: { name: 'web' } }, db],
    ],
    'another check id': [
      [web(80), db],
      [web(80, { check: { id: 'alive', ttl: '1m' } }), db],
    ],
    'a script': [
      [web(80), db],
      [web(80, { check: { args: ['true'], interval: '5s' } }), db],
    ],
    'a top-level check': [
      [web(80), { check: { id: 'c', ttl: '1m' } }],
      [web(80), { check: { id: 'c', ttl: '2m' } }],
    ],
    'a check of a service without a file': [
      [web(80), { check: { id: 'c', service_id: 'elsewhere', ttl: '1m' } }],
      [web(81), { check: { id: 'c', service_id: 'elsewhere', ttl: '1m' } }],
    ],
    'an added file': [[web(80)], [web(80), db]],
    'an error in the previous load': [
      [web(80), web(80)],
      [web(80), web(81)],
    ],
  }
  for (const [what, [old, now]] of Object.entries(changes)) {
    t.equal(
      recombine(
        before(...old),
        now.map((value, i) => read(`${i}.json`, value)),
        { scriptsAllowed: true },
      ),
      undefined,
      what,
    )
  }
  const first = before(web(80))
  t.equal(
    recombine(first, first.contributions, { scriptsAllowed: false }),
    undefined,
    'scripts are not allowed any more',
  )
})

t.test('ReplacedMap, an overlay on another Map, behaves like a Map with the same entries', async t => {
  const keys = ['a', 'b', 'c', 'd']
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.constantFrom(...keys), fc.integer()), { maxLength: 300 }), changes => {
      const expected = new Map(keys.map(key => [key, 0]))
      let actual: ReadonlyMap<string, number> = new Map(expected)
      for (const [key, value] of changes) {
        expected.set(key, value)
        actual = ReplacedMap.of(actual, new Map([[key, value]]))
      }
      const each: [string, number][] = []
      actual.forEach((value, key) => {
        each.push([key, value])
      })
      return (
        JSON.stringify([
          [...actual],
          [...actual.keys()],
          [...actual.values()],
          actual.size,
          each,
          actual.has('a'),
          actual.has('x'),
          actual.get('b'),
        ])
        === JSON.stringify([
          [...expected],
          [...expected.keys()],
          [...expected.values()],
          expected.size,
          [...expected],
          true,
          false,
          expected.get('b'),
        ])
      )
    }),
  )
  t.pass()
})
