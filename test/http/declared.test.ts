import t from 'tap'
import { createQuery, register, setOrigin, type Catalog } from '../../src/catalog/index.js'
import { ApiClient } from '../../src/cli/api/client.js'
import { readOrigins } from '../../src/api-client/origins.js'
import type { Io } from '../../src/cli/output/io.js'
import { together } from '../../src/declared/transactions.js'
import { addPolicy, addToken, byName } from '../acl/store/requests.js'
import { queryData } from '../catalog/queries/samples.js'
import { ids, startWorld } from './access/world.js'
import { serve } from './support/serve.js'
import { settingsWith } from './support/settings.js'

const location = 'conf/data.json5:3'

const declareKeys = (catalog: Catalog, names: readonly string[]) =>
  catalog.execute(
    together(
      names.map(name => ({ op: 'record', kind: 'key', name, location, command: setOrigin('key', name, { location }) })),
    ),
  )

void t.test('declared objects are listed with their origin, by ID, prefix or folder', async t => {
  const { catalog, get } = await serve(t)
  const id = 'c0ffee00-0000-4000-8000-000000000001'
  await declareKeys(catalog, ['a', 'b/c', 'b/d/1', 'b/d/2', 'b/e'])
  await catalog.execute(createQuery(queryData({ id, name: 'geo' })))
  await catalog.execute(register({ node: 'RDS', address: '192.0.2.1' }))
  await catalog.execute(setOrigin('query', id, { location }))
  await catalog.execute(setOrigin('node', 'rds', { location }))
  const cases = {
    'key': ['a', 'b/c', 'b/d/1', 'b/d/2', 'b/e'],
    'key?id=b/c': ['b/c'],
    'key?id=b/': [],
    'key?prefix=b/d': ['b/d/1', 'b/d/2'],
    'key?prefix=b/&separator=/': ['b/c', 'b/d/1', 'b/e'],
    'key?prefix=b/&separator=/&after=b/d/1': ['b/e'],
  }
  const list = async (target: string): Promise<unknown> => JSON.parse((await get(`/v1/declared/${target}`)).body)
  const listOf = (...objects: readonly (readonly [string, string])[]) => ({
    Objects: objects.map(([ID, Name]) => ({ ID, Name, Origin: location })),
    More: false,
  })
  for (const [target, keys] of Object.entries(cases))
    t.strictSame(await list(target), listOf(...keys.map(key => [key, key] as const)), target)
  t.strictSame(await list('query'), listOf([id, 'geo']))
  t.strictSame(await list('node'), listOf(['rds', 'RDS']))
  t.equal((await get('/v1/declared/prefix')).status, 400)
})

void t.test('a list of declared keys ends at the limit, and the CLI continues it', async t => {
  const { catalog, get, port } = await serve(t)
  await declareKeys(
    catalog,
    Array.from({ length: 10_001 }, (_, i) => `k/${i}`),
  )
  t.match(JSON.parse((await get('/v1/declared/key')).body), { Objects: { length: 10_000 }, More: true })
  const io = { env: { HOME: '/', MUSTER_HTTP_ADDR: `127.0.0.1:${port}` }, cwd: '/' } as unknown as Io
  const client = await ApiClient.connect({ values: new Map(), positional: [] }, io)
  t.equal((await readOrigins(client, 'key', { prefix: 'k/' })).size, 10_001)
})

void t.test('the origin of a query or node requires read access to its name', async t => {
  const { catalog, get, holder } = await startWorld(t)
  await catalog.execute(setOrigin('query', ids.query, { location }))
  await catalog.execute(setOrigin('node', 'box', { location }))
  for (const allowed of ['query "geo"', 'node "box"']) {
    const headers = { 'X-Consul-Token': await holder(`${allowed} { policy = "read" }`) }
    for (const target of ['query', `query?id=${ids.query}`, 'node', 'node?id=box']) {
      const { body } = await get(`/v1/declared/${target}`, { headers })
      t.equal(body.includes(location), allowed.startsWith(target.slice(0, 4)), `${allowed}: ${target}`)
    }
  }
})

void t.test('with the key list policy, a list of declared keys requires key:list', async t => {
  const { catalog, get } = await serve(t, { acl: { ...settingsWith().acl, enableKeyListPolicy: true } }, { acl: true })
  await addPolicy(catalog, 'keys', 'key_prefix "a/" { policy = "read" } key_prefix "b/" { policy = "list" }')
  const headers = { 'X-Consul-Token': (await addToken(catalog, { policies: [byName('keys')] })).secret }
  for (const [query, status] of Object.entries({ 'prefix=a/': 403, 'id=a/1': 200, 'prefix=b/': 200 }))
    t.equal((await get(`/v1/declared/key?${query}`, { headers })).status, status, query)
})
