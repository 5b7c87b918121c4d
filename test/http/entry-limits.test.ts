import t from 'tap'
import { completeCheck, completeService, pushNode } from '../../src/catalog/index.js'
import { storedOutput } from '../../src/model/catalog/entry-limits.js'
import { completeService as fromFile } from '../../src/config/complete/complete-definition.js'
import { serve } from './support/serve.js'

const tags = (count: number, length = 4): string[] =>
  Array.from({ length: count }, (_, i) => String(i).padStart(length, 't'))
const checks = (count: number): object[] =>
  Array.from({ length: count }, (_, i) => ({ Name: `c${i}`, ServiceID: 'web' }))
const node = { Node: 'n', Address: '192.0.2.1' }
const longOutput = 'é'.repeat(200_000)

void t.test('service tag limits apply to catalog, agent, transaction and config file registrations', async t => {
  const { put } = await serve(t)
  await put('/v1/catalog/register', node)
  const cases = [
    [tags(1024), undefined],
    [tags(1025), 'the service has 1025 tags, at most 1024 are allowed'],
    [tags(2, 70_000), 'the tags of the service are 140000 bytes long, at most 131072 are allowed'],
  ] as const
  for (const [Tags, problem] of cases) {
    const Service = { Service: 'web', Tags }
    const replies = [
      await put('/v1/catalog/register', { ...node, Service }),
      await put('/v1/agent/service/register', { Name: 'web', Tags }),
      await put('/v1/txn', [{ Service: { Verb: 'set', Node: 'n', Service } }]),
    ]
    t.strictSame(
      replies.map(({ status }) => status),
      problem === undefined ? [200, 200, 200] : [400, 400, 409],
    )
    const inFile = JSON.stringify(fromFile({ name: 'web', tags: [...Tags] }, { checkOutputMaxSize: 4096 }))
    if (problem === undefined) t.notMatch(inFile, 'too-long')
    else for (const text of [...replies.map(({ body }) => body), inFile]) t.match(text, problem)
  }
})

void t.test('a registration is rejected if copying its service tags into each check exceeds a size limit', async t => {
  const { put, catalog } = await serve(t)
  const Tags = tags(1, 100_000)
  await put('/v1/catalog/register', { ...node, Service: { Service: 'web', Tags } })
  t.match(await put('/v1/catalog/register', { ...node, Checks: checks(5000) }), {
    status: 400,
    body: /stores more than 33554432 bytes/,
  })
  t.strictSame(catalog.checks.ofNode('n'), [])
  const Checks = Array.from({ length: 200 }, () => ({ TTL: '1m' }))
  t.match(await put('/v1/agent/service/register', { Name: 'web', Tags, Checks }), {
    status: 400,
    body: /200 checks with a copy/,
  })
})

void t.test("a catalog write is rejected if a check's output exceeds the size limit", async t => {
  const { put } = await serve(t)
  await put('/v1/catalog/register', node)
  const Check = { Node: 'n', Name: 'up', Output: longOutput }
  const body = /the check output is 400000 bytes long, at most 262144 are allowed/
  t.match(await put('/v1/catalog/register', { ...node, Check }), { status: 400, body })
  t.match(await put('/v1/txn', [{ Check: { Verb: 'set', Check } }]), { status: 409, body })
})

void t.test('an anti-entropy sync truncates oversized check output and accepts tags over the limit', async t => {
  const { catalog, get } = await serve(t)
  const request = {
    node: { node: 'n', id: '', address: '192.0.2.1', taggedAddresses: null, meta: null },
    put: {
      services: [{ ...completeService({ name: 'web', tags: tags(2000) }), node: 'n' }],
      checks: [completeCheck({ name: 'up', output: longOutput }, 'n')],
    },
    remove: { services: [], checks: [] },
  }
  await pushNode(catalog, request)
  const { output = '' } = catalog.checks.get('n', 'up') ?? {}
  t.match(output, /é \.\.\. \(captured 262080 of 400000 bytes\)$/)
  t.equal(storedOutput(output), output)
  t.equal((await pushNode(catalog, request)).writes, 0, 'the next sync finds nothing to write')
  t.match((await get('/v1/catalog/service/web')).json(), [{ ServiceTags: { length: 2000 } }])
})
