import { once } from 'node:events'
import fs from 'node:fs'
import t from 'tap'
import { pathKey } from '../../../src/consumers/template/baseline.js'
import { servicesQuery } from '../../../src/consumers/template/queries/catalog.js'
import { instance, Rig } from './support.js'

const web = '/v1/health/service/web'
const out = { contents: '{{range service "web"}}{{.ID}}{{end}}' }
const filtered = { isFiltered: true }
const instances = (ids: string) => Array.from(ids, id => instance('a', id))
const failed = (rig: Rig) => rig.status('out', ({ state }) => state === 'failed')

t.jobs = 4

const kinds: readonly (readonly [name: string, contents: string, path: string, body: (ids: string) => unknown])[] = [
  ['service "web"', out.contents, web, instances],
  [
    'service "web@far"',
    '{{range service "web@far"}}{{.Node}}{{end}}',
    `${web}?dc=far`,
    ids => Array.from(ids, node => instance(node, 'web')),
  ],
  ['query "q"', '{{range query "q"}}{{.ID}}{{end}}', '/v1/query/q/execute', ids => ({ Nodes: instances(ids) })],
  [
    'services',
    '{{range services}}{{.Name}}{{end}}',
    '/v1/catalog/services?names-only=',
    ids => Object.fromEntries(Array.from(ids, id => [id, []])),
  ],
  ['nodes', '{{range nodes}}{{.Node}}{{end}}', '/v1/catalog/nodes', ids => Array.from(ids, Node => ({ Node }))],
  [
    'node',
    '{{with node}}{{range .Services}}{{.ID}}{{end}}{{end}}',
    '/v1/catalog/node/a',
    ids => ({ Node: { Node: 'a' }, Services: Object.fromEntries(Array.from(ids, ID => [ID, { ID }])) }),
  ],
  [
    'prefix "p"',
    '{{range tree "p"}}{{.Key}}{{end}}',
    '/v1/kv/p?recurse=',
    ids => Array.from(ids, id => ({ Key: `p/${id}` })),
  ],
]

for (const [name, contents, path, body] of kinds)
  t.test(`a template's output file is not replaced when ACLs start to hide data it reads (${name})`, async t => {
    const rig = new Rig(t)
    rig.api.set(path, body('ab'))
    rig.declare({ out: { contents } })
    await rig.holds('out', 'ab')
    rig.api.set(path, body('bc'), filtered)
    const { lastError, isTransient } = await failed(rig)
    t.match(lastError?.message.redacted, `ACLs now hide entries of ${name} from the token, so the file was not`)
    t.strictSame([rig.read('out'), isTransient], ['ab', false])
    rig.templates.reload()
    const status = await rig.status('out', ({ state }) => state === 'ok')
    t.strictSame([rig.read('out'), status.filtered.map(({ text }) => text)], ['bc', [name]])
  })

t.test('a template is not re-rendered if a query result both shrinks and becomes ACL-filtered', async t => {
  const rig = new Rig(t)
  rig.api.set(web, instances('abc'))
  rig.declare({ out })
  await rig.holds('out', 'abc')
  rig.api.set(web, instances('abc'), filtered)
  await rig.status('out', status => status.filtered.length === 1 && status.state === 'ok')
  rig.api.set(web, instances('ab'), filtered)
  await rig.holds('out', 'ab')
  rig.api.set(web, instances('ab'))
  await rig.status('out', status => status.filtered.length === 0)
  rig.api.set(web, instances('a'), filtered)
  await failed(rig)
  t.equal(rig.read('out'), 'ab')
  rig.api.set(web, instances('b'))
  await rig.holds('out', 'b')
})

t.test('a template refetches an ACL-filtered result without blocking if its index did not advance', async t => {
  // As on a client agent: new permissions end the wait with the old result, and do not move the index.
  const responses = [
    { index: '1', body: 'ab' },
    { index: '2', body: 'a', ...filtered },
    { index: '2', body: 'a', ...filtered },
    { index: '2', body: 'abc' },
  ]
  let waits = 0
  const rig: Rig = new Rig(t, {
    api: async (path, _token, signal) => {
      if (path.includes('index=2') && ++waits > 1) await once(signal, 'abort')
      const { body = '', index = '', ...rest } = responses.shift() ?? {}
      return { status: 200, index, body: JSON.stringify(instances(body)), ...rest }
    },
  })
  rig.declare({ out })
  await rig.holds('out', 'abc')
  t.equal(responses.length, 0)
})

t.test('if ACLs hide more data after a restart, a template renders only if its output file is missing', async t => {
  const baselines = new Map<string, string | undefined>()
  const rig = new Rig(t, { baselines })
  rig.api.set(web, instances('ab'))
  rig.declare({ out })
  await rig.status('out', ({ state }) => state === 'ok')
  await rig.restart()
  rig.api.set(web, instances('a'), filtered)
  rig.declare({ out })
  rig.templates.reload()
  await failed(rig)
  t.equal(rig.read('out'), 'ab', 'a reload does not accept filtering that was not yet reported')
  const { previews } = await rig.templates.plan(rig.declared({ out }))
  t.match(previews[0]?.diff.text, /^-ab$[^]*^\+a$/m)
  rig.declare({ out: { ...out, token: 'other' } })
  await failed(rig)
  t.equal(rig.read('out'), 'ab')
  await rig.restart()
  fs.rmSync(rig.path('out'))
  rig.declare({ out })
  await rig.status('out', ({ state }) => state === 'ok')
  t.strictSame([rig.read('out'), [...baselines.values()]], ['a', [undefined]])
})

t.test('the list of services has the key under which earlier releases persisted it', async t => {
  t.equal(pathKey(servicesQuery('').path), pathKey('/v1/catalog/services'))
  t.equal(pathKey(servicesQuery('@dc2').path), pathKey('/v1/catalog/services?dc=dc2'))
})
