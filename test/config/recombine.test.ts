import assert from 'node:assert/strict'
import t from 'tap'
import { combine } from '../../src/config/combine/combine.js'
import type { CombineRules } from '../../src/config/combine/combine.js'
import { readContent } from '../../src/config/read/content.js'
import { contributionOf } from '../../src/config/combine/contribution.js'
import type { Contribution } from '../../src/config/combine/contribution.js'
import { entriesOf } from '../../src/config/complete/entries.js'
import { recombine } from '../../src/config/combine/recombine.js'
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
  const actual = recombine(first, contributions, rules)
  const full = combine(contributions, rules)
  t.strictSame([...(actual?.declared.services ?? [])], [...full.declared.services])
  t.equal(actual?.checkFiles.get('service:web'), '0.json')
  t.equal(
    actual?.declared.services.get('db'),
    first.declared.services.get('db'),
    'an unchanged service is the same object',
  )
  t.equal(first.declared.services.get('web')?.definition.port, 80)
})

t.test('config files need a full merge after an ID is removed or duplicated, or a top-level check changes', async t => {
  const changes: Readonly<Record<string, readonly [readonly unknown[], readonly unknown[]]>> = {
    'another id': [
      [web(80), db],
      [web(80, { id: 'web2' }), db],
    ],
    'a removed check': [
      [web(80), db],
      [{ service: { name: 'web' } }, db],
    ],
    'another check id': [
      [web(80), db],
      [web(80, { check: { id: 'alive', ttl: '1m' } }), db],
    ],
    'a top-level check': [
      [web(80), { check: { id: 'c', ttl: '1m' } }],
      [web(80), { check: { id: 'c', ttl: '2m' } }],
    ],
    'a check of a service without a file': [
      [web(80), { check: { id: 'c', service_id: 'elsewhere', ttl: '1m' } }],
      [web(81), { check: { id: 'c', service_id: 'elsewhere', ttl: '1m' } }],
    ],
    'an added duplicate': [[web(80)], [web(80), web(81)]],
    'a removed file': [[web(80), db], [web(80)]],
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
        rules,
      ),
      undefined,
      what,
    )
  }
  const first = before(web(80))
  t.equal(
    recombine(first, first.contributions, { ...rules, scriptsAllowed: false }),
    undefined,
    'scripts are not allowed any more',
  )
})

t.test('after any edits and additions, an incremental merge equals a full merge', async t => {
  const kind = fc.constantFrom({ ttl: '1m' }, { alias_service: 's0' }, { args: ['true'], interval: '5s' })
  const check = fc.tuple(fc.nat(9), kind).map(([id, rest]) => ({ id: `c${id}`, ...rest }))
  const service = fc.record({ name: fc.nat(9).map(id => `s${id}`), checks: fc.array(check, { maxLength: 1 }) })
  const edit = fc.tuple(fc.nat(5), fc.option(fc.array(service, { maxLength: 2 })))
  let additions = 0
  fc.assert(
    fc.property(fc.array(fc.array(edit, { maxLength: 2 })), fc.boolean(), (loads, scriptsAllowed) => {
      const files: (Contribution | null)[] = []
      let last: Combination | undefined
      for (const edits of loads) {
        for (const [i, services] of edits) files[i] = services && read(`${i}.json`, { services })
        const contributions = files.filter(file => file !== null)
        const full = combine(contributions, { ...rules, scriptsAllowed })
        const actual = recombine(last, contributions, { ...rules, scriptsAllowed }) ?? full
        if (actual !== full && contributions.length !== last?.contributions.length) additions++
        assert.deepEqual(new Map(actual.declared.services), full.declared.services)
        assert.deepEqual(new Map(actual.checkFiles), full.checkFiles)
        assert.equal(actual.problems.length, full.problems.length)
        assert.ok(actual.mayHaveAliases || !full.mayHaveAliases)
        last = { ...actual, contributions, scriptsAllowed }
      }
    }),
    { numRuns: 500 },
  )
  t.ok(additions > 0, 'an added file needs no full merge')
})
