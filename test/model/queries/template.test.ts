import t from 'tap'
import { compileTemplate } from '../../../src/model/queries/template.js'
import fc from '../../support/fast-check.js'
import { queryData, serviceQuery } from '../../catalog/queries/samples.js'

void t.test('a prepared query template interpolates every string in its Service block except map keys', t => {
  const full = '${name.full}'
  const template = compileTemplate(
    queryData({
      name: 'geo-',
      template: {},
      service: {
        service: full,
        near: full,
        tags: [full, '!x'],
        ignoreCheckIds: [full],
        nodeMeta: { '${name.full}': full },
        serviceMeta: { v: full },
        failover: { nearestN: 1, datacenters: [full] },
      },
    }),
  )
  t.strictSame(
    template.fill('geo-db'),
    serviceQuery({
      service: 'geo-db',
      near: 'geo-db',
      tags: ['geo-db', '!x'],
      ignoreCheckIds: ['geo-db'],
      nodeMeta: { '${name.full}': 'geo-db' },
      serviceMeta: { v: 'geo-db' },
      failover: { nearestN: 1, datacenters: ['geo-db'] },
    }),
  )
  t.end()
})

void t.test('a prepared query template splits a name into name.prefix and name.suffix case-insensitively', t => {
  const template = compileTemplate(
    queryData({ name: 'geo-', template: {}, service: { service: '${name.suffix}', tags: ['${name.prefix}'] } }),
  )
  t.match(template.fill('GEO-Db'), { service: 'Db', tags: ['geo-'] })
  t.matchStrict(template.fill('geo-'), { service: '' })
  t.end()
})

void t.test('match(N) in a prepared query template returns a regexp group, or "" if there is no match', t => {
  const template = compileTemplate(
    queryData({
      template: { regexp: '^tag-(.*?)-svc-([^-]+)$' },
      service: { service: '${match(2)}', tags: ['${match(1)}'] },
    }),
  )
  t.match(template.fill('tag-eu-svc-cache'), { service: 'cache', tags: ['eu'] })
  t.matchStrict(template.fill('something else'), { service: '', tags: [''] })
  t.end()
})

void t.test('RemoveEmptyTags in a prepared query template drops tags that are empty after interpolation', t => {
  const parts = { name: 'a', template: { regexp: '^a(.*)$', removeEmptyTags: true } }
  t.strictSame(compileTemplate(queryData({ ...parts, service: { tags: ['${match(1)}', 'eu', ''] } })).fill('a').tags, [
    'eu',
  ])
  t.strictSame(compileTemplate(queryData({ ...parts, service: {} })).fill('a').tags, [])
  t.end()
})

void t.test('an invalid prepared query template is rejected with the reason', t => {
  const cases: [Parameters<typeof queryData>[0], RegExp][] = [
    [{ template: { type: 'odd' } }, /^Bad Template\.Type 'odd'$/],
    [{ template: { regexp: '(' } }, /^Bad Regexp: error parsing regexp: missing closing \)/],
    [{ template: { regexp: 'a'.repeat(5000) } }, /^Bad Regexp: it is 5000 characters long, 4096 are allowed/],
    [
      { template: {}, service: { service: '${name.full' } },
      /^Bad format '\$\{name\.full' in Service\.Service: character 12: expected "}"/,
    ],
    [
      { template: {}, service: { tags: ['a', '${x}'] } },
      /in Service\.Tags\[1\]: character 3: unknown variable accessed: x/,
    ],
    [{ template: {}, service: { nodeMeta: { rack: '${' } } }, /in Service\.NodeMeta\[rack\]: /],
    [
      { template: {}, service: { failover: { nearestN: 0, datacenters: ['${'] } } },
      /in Service\.Failover\.Datacenters\[0\]: /,
    ],
    [
      { template: {}, service: { service: '${name.full}'.repeat(501) } },
      /^501 \$\{\.\.\.} are too many, 500 are allowed/,
    ],
  ]
  for (const [given, message] of cases) {
    const code = String(message).includes('Bad Regexp') ? 'QUERY_REGEXP' : 'QUERY_TEMPLATE'
    t.throws(() => compileTemplate(queryData(given)), { code, message }, String(message))
  }
  t.end()
})

void t.test('matching the regexp of a prepared query template does not backtrack exponentially', t => {
  const template = compileTemplate(
    queryData({ template: { regexp: '^(([a-z])+.)+[A-Z]([a-z])+$' }, service: { service: 'x${match(1)}' } }),
  )
  t.equal(template.fill('a'.repeat(1000)).service, 'x')
  t.end()
})

void t.test('in a prepared query template, name.prefix followed by name.suffix equals the requested name', t => {
  const word = fc.string({ unit: fc.constantFrom('a', 'B', '-', '.', 'é', '\u{1f600}'), maxLength: 8 })
  fc.assert(
    fc.property(word, word, (prefix, suffix) => {
      const filled = compileTemplate(
        queryData({
          name: prefix,
          template: {},
          service: { service: '${name.prefix}${name.suffix}', near: '${name.suffix}' },
        }),
      ).fill(prefix + suffix)
      return filled.service === prefix + suffix && filled.near === suffix
    }),
  )
  t.pass()
  t.end()
})
