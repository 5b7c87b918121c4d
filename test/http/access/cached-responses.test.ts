import http from 'node:http'
import t from 'tap'
import { deleteToken, updatePolicy } from '../../../src/acl/store/index.js'
import { kvPut, register, type Catalog } from '../../../src/catalog/index.js'
import { newRandom } from '../../support/seeded.js'
import { until } from '../../support/until.js'
import { addPolicy, addToken, byName, policyData } from '../../acl/store/requests.js'
import type { TestRequestOptions } from '../support/send-request.js'
import { serve } from '../support/serve.js'

const colours = ['red', 'green', 'blue'] as const
type Colour = (typeof colours)[number]

const rulesFor = (seen: readonly Colour[]): string =>
  seen
    .map(one => `${['node', 'service', 'key'].map(word => `${word}_prefix "${one}" { policy = "read" }`).join(' ')}`)
    .join('\n')

async function fill(catalog: Catalog): Promise<void> {
  for (const [at, colour] of colours.entries()) {
    await catalog.execute(
      register({ node: `${colour}-node`, address: `192.0.2.${at + 1}`, service: { name: `${colour}-web`, port: 1 } }),
    )
    await catalog.execute(kvPut({ key: `${colour}/key`, value: Buffer.from(colour), flags: 0n }))
  }
}

const lists = [
  '/v1/catalog/nodes',
  '/v1/catalog/services',
  '/v1/catalog/services?pretty',
  '/v1/health/state/any',
  '/v1/internal/ui/services',
  '/v1/kv/?keys',
  '/v1/kv/?recurse',
]

/** The ways to send a token, some with a second credential that has lower precedence. */
const ways: readonly ((secret: string, other: string) => { readonly search?: string } & TestRequestOptions)[] = [
  secret => ({ headers: { 'X-Consul-Token': secret } }),
  secret => ({ headers: { 'x-consul-token': secret, 'authorization': 'Basic cmVk' } }),
  secret => ({ headers: { Authorization: `bEaReR ${secret}` } }),
  (secret, other) => ({ headers: { 'X-Consul-Token': secret, 'Authorization': `Bearer ${other}` } }),
  (secret, other) => ({ search: `token=${secret}`, headers: { 'X-Consul-Token': other } }),
  (secret, other) => ({ search: `%74oken=${secret}`, headers: { Authorization: `Bearer ${other}` } }),
]

void t.test('cached HTTP responses show each ACL token only what it may read, even as tokens change', async t => {
  const { catalog, get } = await serve(t, {}, { acl: true })
  await fill(catalog)
  const random = newRandom()
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item
  const holders: { secret: string; accessor: string; policy: string; name: string; seen: readonly Colour[] }[] = []
  let made = 0
  const join = async (): Promise<void> => {
    const seen = colours.filter(() => random() < 0.5)
    const name = `p${made++}`
    const policy = await addPolicy(catalog, name, rulesFor(seen))
    holders.push({ ...(await addToken(catalog, { policies: [byName(name)] })), policy, name, seen })
  }
  const gone: string[] = ['deadbeef-0000-4000-8000-000000000000']
  for (let at = 0; at < 3; at++) await join()
  for (let step = 0; step < 400; step++) {
    const holder = pick(holders)
    const turn = random()
    if (turn < 0.2) {
      holder.seen = colours.filter(() => random() < 0.5)
      const { policy: id, name, seen } = holder
      await catalog.execute(updatePolicy(policyData({ id, name, rules: rulesFor(seen) })))
    } else if (turn < 0.25) {
      await catalog.execute(deleteToken(holder.accessor, ''))
      gone.push(holder.secret)
      holders.splice(holders.indexOf(holder), 1)
      await join()
    }
    const caller = pick(holders)
    const path = pick(lists)
    const { search, ...options } = pick(ways)(caller.secret, pick([...gone, ...holders.map(({ secret }) => secret)]))
    const target = search === undefined ? path : `${path}${path.includes('?') ? '&' : '?'}${search}`
    // The second response comes from the cache.
    for (const time of ['first', 'second']) {
      const { body, status, headers } = await get(target, options)
      for (const { accessor } of holders)
        if (accessor !== caller.accessor && JSON.stringify(headers).includes(accessor))
          t.fail(`step ${step}: ${target} reveals another accessor ID: ${JSON.stringify(headers)}`)
      t.ok(status === 200 || status === 404, `${status} ${body}`)
      for (const colour of colours)
        if (body.includes(colour) && !caller.seen.includes(colour))
          t.fail(`step ${step}: ${target} shows ${colour} the ${time} time; allowed: ${caller.seen.join()}`)
    }
    const { status, body } = await get(path, pick(ways.slice(0, 3))(pick(gone), caller.secret))
    t.strictSame({ status, body }, { status: 403, body: 'ACL not found' }, 'a deleted token')
  }
})

void t.test(
  'a waiting blocking query gets 403 if its token is deleted, and fewer results if its policy is narrowed',
  async t => {
    const { catalog, get, metrics } = await serve(t, {}, { acl: true })
    await fill(catalog)
    const policy = await addPolicy(catalog, 'p', rulesFor(['red', 'blue']))
    const doomed = await addToken(catalog, { policies: [byName('p')] })
    const narrowed = await addToken(catalog, { policies: [byName('p')] })
    const wait = (path: string, secret: string) =>
      get(`${path}${path.includes('?') ? '&' : '?'}index=${catalog.revision}&wait=20s`, {
        headers: { 'X-Consul-Token': secret },
      })
    const paths = ['/v1/catalog/nodes', '/v1/internal/ui/services', '/v1/kv/?recurse', '/v1/kv/red/key']
    const blocked = paths.flatMap(path => [wait(path, doomed.secret), wait(path, narrowed.secret)])
    await until('all queries block', () => metrics.values.get('http.blocked_queries') === blocked.length)
    await catalog.execute(deleteToken(doomed.accessor, ''))
    await catalog.execute(updatePolicy(policyData({ id: policy, name: 'p', rules: rulesFor(['blue']) })))
    await catalog.execute(register({ node: 'blue-2', address: '192.0.2.9', service: { name: 'blue-web', port: 2 } }))
    await catalog.execute(kvPut({ key: 'red/key', value: Buffer.from('red again'), flags: 0n }))
    for (const [at, reply] of (await Promise.all(blocked)).entries()) {
      const path = paths[Math.floor(at / 2)] ?? ''
      if (at % 2 === 0) t.match(reply, { status: 403, body: 'ACL not found' }, path)
      else {
        t.notMatch(reply.body, /red/, path)
        t.notMatch(Buffer.from(/"Value":"([^"]*)"/.exec(reply.body)?.[1] ?? '', 'base64').toString(), /red/, path)
      }
    }
  },
)

void t.test('a KV write is denied if its ACL token is deleted while the request body is being sent', async t => {
  const { catalog, port, metrics } = await serve(t, {}, { acl: true })
  await addPolicy(catalog, 'w', 'key_prefix "" { policy = "write" }')
  const { accessor, secret } = await addToken(catalog, { policies: [byName('w')] })
  const headers = { 'X-Consul-Token': secret, 'Content-Length': 4 }
  const request = http.request({ host: '127.0.0.1', port, path: '/v1/kv/late', method: 'PUT', headers })
  const status = new Promise((resolve, reject) => {
    request.on('error', reject).on('response', response => {
      response.resume()
      resolve(response.statusCode)
    })
  })
  request.write('ab')
  await until('the request has arrived', () => metrics.now('http.requests') === 1)
  await catalog.execute(deleteToken(accessor, ''))
  request.end('cd')
  t.equal(await status, 403)
  t.equal(catalog.kv.get('late'), undefined)
})
