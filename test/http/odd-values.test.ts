import t from 'tap'
import { serve } from './support/serve.js'

void t.test('if the Passing or Warning weight of a registered service is invalid, both weights become 1', async t => {
  const { put, get } = await serve(t)
  const cases: readonly [weights: object | null, shown: { Passing: number; Warning: number }][] = [
    [null, { Passing: 1, Warning: 1 }],
    [{}, { Passing: 1, Warning: 1 }],
    [
      { Passing: 0, Warning: 5 },
      { Passing: 1, Warning: 1 },
    ],
    [
      { Passing: 5, Warning: -1 },
      { Passing: 1, Warning: 1 },
    ],
    [
      { Passing: 5, Warning: 65_536 },
      { Passing: 1, Warning: 1 },
    ],
    [
      { Passing: 65_535, Warning: 65_535 },
      { Passing: 65_535, Warning: 65_535 },
    ],
    [{ Passing: 5 }, { Passing: 5, Warning: 0 }],
  ]
  for (const [Weights, shown] of cases) {
    const what = JSON.stringify(Weights)
    const service = { Service: 'web', Weights }
    await put('/v1/catalog/register', { Node: 'a', Address: '192.0.2.1', Service: service })
    t.match((await get('/v1/catalog/service/web')).json(), [{ ServiceWeights: shown }], what)
    await put('/v1/txn', [{ Service: { Verb: 'set', Node: 'a', Service: { ...service, Port: 1 } } }])
    t.match((await get('/v1/catalog/service/web')).json(), [{ ServicePort: 1, ServiceWeights: shown }], what)
  }
})

void t.test('an empty ?tag selects the service instances that have an empty tag', async t => {
  const { put, get } = await serve(t)
  const register = (id: string, tags: readonly string[]) =>
    put('/v1/catalog/register', { Node: 'a', Address: '192.0.2.1', Service: { ID: id, Service: 'web', Tags: tags } })
  await register('plain', [])
  await register('odd', ['', 'v1'])
  for (const tag of ['tag=', 'tag=&tag=v1', 'tag'])
    t.match((await get(`/v1/catalog/service/web?${tag}`)).json(), [{ ServiceID: 'odd' }], tag)
  t.strictSame((await get('/v1/health/service/web?tag=&tag=v2')).json(), [])
})
