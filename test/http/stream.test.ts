import t from 'tap'
import { kvPut } from '../../src/catalog/index.js'
import { addPolicy, addToken, byName } from '../acl/store/requests.js'
import { until } from '../support/until.js'
import { openStream } from './support/open-stream.js'
import { serve } from './support/serve.js'

void t.test('/v1/agent/stream sends the response of each watched request, and again when it changes', async t => {
  const served = await serve(t)
  const { put, membership } = served
  const { events, bodies } = openStream(t, served, ['/v1/kv/a?raw', '/v1/kv/list?keys', '/v1/agent/members'])
  await until('every watch has a response', () => events.length === 3)
  t.match(
    events.toSorted((a, b) => a.watch - b.watch),
    [{ status: 404 }, { status: 404 }, { status: 200 }],
  )
  await put('/v1/kv/a', 'first\nline')
  await until('the value arrives', () => bodies[0] === 'first\nline')
  await put('/v1/kv/unrelated', 'x')
  await put('/v1/kv/list/1', 'x')
  await put('/v1/kv/list/2', 'x')
  await until('the keys arrive', () => bodies[1] === '["list/1","list/2"]')
  membership.list = membership.list.map(one => ({ ...one, status: 'failed' }))
  await until('the member list, which has no index, is updated', () => bodies[2]?.includes('"Status":4') === true)
  t.equal(events.filter(({ watch }) => watch === 0).length, 2, 'unchanged responses are not sent again')
})

void t.test('/v1/agent/stream sends only the changed part of a long response', async t => {
  const served = await serve(t)
  const { catalog } = served
  const value = (text: string): Buffer => Buffer.from(text)
  for (let i = 100; i < 300; i++) await catalog.execute(kvPut({ key: `many/é${i}`, value: value('old'), flags: 0n }))
  const { events, bodies } = openStream(t, served, ['/v1/kv/many?recurse'])
  await until('the first response arrives', () => bodies.length === 1)
  await catalog.execute(kvPut({ key: 'many/é200', value: value('new'), flags: 0n }))
  await until('the change arrives', () => events.length === 2)
  t.ok((events[1]?.body.length ?? 0) < 100, 'only a patch is sent')
  t.equal(bodies[0], (await served.get('/v1/kv/many?recurse')).body, 'the patched body is complete')
})

void t.test('a request with ?index watched through /v1/agent/stream gets only newer responses', async t => {
  const served = await serve(t)
  const { get, put } = served
  await put('/v1/kv/a', 'old')
  const index = String((await get('/v1/kv/a')).headers['x-consul-index'])
  const { events, bodies } = openStream(t, served, [`/v1/kv/a?raw&index=${index}`, '/v1/status/leader'])
  await until('the watch without an index has a response', () => events.length === 1)
  await put('/v1/kv/a', 'new')
  await until('the change arrives', () => bodies[0] === 'new')
  t.equal(events.filter(({ watch }) => watch === 0).length, 1)
})

void t.test("/v1/agent/stream authorizes each watched request with the client's ACL token", async t => {
  const served = await serve(t, {}, { acl: true })
  const { catalog } = served
  for (const key of ['mine', 'theirs']) await catalog.execute(kvPut({ key, value: Buffer.from(key), flags: 0n }))
  await addPolicy(catalog, 'mine', 'key "mine" { policy = "read" }')
  const { secret } = await addToken(catalog, { policies: [byName('mine')] })
  const { events, bodies } = openStream(t, served, ['/v1/kv/mine?raw', '/v1/kv/theirs?raw', '/v1/agent/self'], {
    'X-Consul-Token': secret,
  })
  await until('every watch has a response', () => events.length === 3)
  t.equal(bodies[0], 'mine')
  t.match(
    events.find(({ watch }) => watch === 1),
    { status: 403, body: 'Permission denied', hint: /key "theirs"/ },
  )
  t.match(
    events.find(({ watch }) => watch === 2),
    { status: 403 },
  )
})

void t.test('/v1/agent/stream requires a limited number of ?watch paths, each a non-streaming API path', async t => {
  const { get } = await serve(t)
  for (const query of [
    '',
    '?watch=/ui/',
    '?watch=/v1/agent/stream?watch=/v1/kv/a',
    `?${'watch=/v1/kv/a&'.repeat(25)}`,
  ]) {
    const { status, headers } = await get(`/v1/agent/stream${query}`)
    t.equal(status, 400, query.slice(0, 50))
    t.match(headers['x-muster-hint'], /\?watch=/)
  }
  const { events } = openStream(t, await serve(t), ['/v1/agent/monitor'])
  await until('the watch has a response', () => events.length === 1)
  t.match(events, [{ status: 400, body: 'this endpoint streams its response; request it separately' }])
})
