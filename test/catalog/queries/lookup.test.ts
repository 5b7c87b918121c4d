import t from 'tap'
import { createQuery, deleteQuery, resolveQuery, updateQuery } from '../../../src/catalog/index.js'
import fc from '../../support/fast-check.js'
import { openCatalog } from '../samples.js'
import { queryData, queryId } from './samples.js'

const plain = (number: number, name: string) => queryData({ id: queryId(number), name })
const template = (number: number, name: string) =>
  queryData({ id: queryId(number), name, template: {}, service: { service: '${name.full}' } })

void t.test('a prepared query is resolved by ID, then by exact name, then by the longest template prefix', async t => {
  const { catalog } = await openCatalog(t)
  for (const query of [
    plain(1, 'Web'),
    template(2, ''),
    template(3, 'geo'),
    template(4, 'geo-db'),
    plain(5, 'geo-db-x'),
  ])
    await catalog.execute(createQuery(query))
  const found = (name: string): unknown => {
    const query = resolveQuery(catalog, name)
    return query && [query.id.slice(7, 8), query.service.service]
  }
  t.strictSame(found(queryId(1)), ['1', 'web'])
  t.strictSame(found(queryId(1).toUpperCase()), ['1', 'web'])
  t.strictSame(found('wEB'), ['1', 'web'], 'names are case-insensitive')
  t.strictSame(found('geo-db-x'), ['5', 'web'], 'an exact name wins over a prefix')
  t.strictSame(found('GEO-DB-y'), ['4', 'GEO-DB-y'])
  t.strictSame(found('geo-d'), ['3', 'geo-d'])
  t.strictSame(found('geo'), ['3', 'geo'], 'a template matches its own name')
  t.strictSame(found('other'), ['2', 'other'])
  t.strictSame(found(queryId(9)), ['2', queryId(9)], 'an unknown ID is treated as a name')
  t.equal(found(''), undefined)
  t.equal(found('g'.repeat(1025)), undefined)
  t.throws(() => resolveQuery(catalog, queryId(3)), {
    code: 'QUERY_IS_TEMPLATE',
    message: 'prepared query templates can only be resolved up by name, not by ID',
  })
})

void t.test('indexed lookups of prepared queries agree with a linear search after any changes', async t => {
  const { catalog } = await openCatalog(t)
  const model = new Map<number, { name: string; isTemplate: boolean }>()
  const name = fc.string({ unit: fc.constantFrom('a', 'B', '-'), maxLength: 4 })
  const step = fc.record({ number: fc.nat(6), name, isTemplate: fc.boolean(), gone: fc.boolean() })
  await fc.assert(
    fc.asyncProperty(
      fc.array(step, { maxLength: 12 }),
      fc.array(name, { minLength: 5, maxLength: 5 }),
      async (steps, queried) => {
        for (const { number, name, isTemplate, gone } of steps) {
          const data = isTemplate ? template(number, name) : plain(number, name)
          const taken = [...model].some(
            ([other, one]) => other !== number && one.name.toLowerCase() === name.toLowerCase(),
          )
          const rejected = gone ? !model.has(number) : (name === '' && !isTemplate) || taken
          const run = gone
            ? catalog.execute(deleteQuery(data.id))
            : model.has(number)
              ? catalog.execute(updateQuery(data))
              : catalog.execute(createQuery(data))
          const done = await run.then(
            () => true,
            () => false,
          )
          if (done === rejected)
            throw new Error(`${done ? 'accepted' : 'rejected'}: ${JSON.stringify({ number, name, isTemplate, gone })}`)
          if (!done) continue
          if (gone) model.delete(number)
          else model.set(number, { name, isTemplate })
        }
        for (const one of queried) {
          const wanted = search(model, one)
          const id = resolveQuery(catalog, one)?.id
          if (id !== (wanted === undefined ? undefined : queryId(wanted)))
            throw new Error(`${JSON.stringify(one)}: ${id}, not ${wanted}`)
        }
      },
    ),
    { numRuns: 200 },
  )
  t.pass()
})

function search(
  model: ReadonlyMap<number, { name: string; isTemplate: boolean }>,
  queried: string,
): number | undefined {
  if (queried === '') return undefined
  const lower = queried.toLowerCase()
  const fitting = [...model]
    .filter(
      ([, { name, isTemplate }]) =>
        name.toLowerCase() === lower || (isTemplate && lower.startsWith(name.toLowerCase())),
    )
    .sort(([, a], [, b]) => b.name.length - a.name.length)
  return fitting[0]?.[0]
}
