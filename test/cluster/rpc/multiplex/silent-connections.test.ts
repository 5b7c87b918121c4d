import t from 'tap'
import { isTimeout, wasNotSent } from '../../../../src/cluster/rpc/index.js'
import { removedKeyGraceMs } from '../../../../src/cluster/rpc/peer-acceptor.js'
import { readEncryptionKey } from '../../../../src/lib/tls/index.js'
import { sendRequest } from '../../../http/support/send-request.js'
import type { FakeClock } from '../../../support/fake-clock.js'
import { testKeys } from '../../../support/identity.js'
import { until } from '../../../support/until.js'
import { failure } from '../failure.js'
import { linkedAgents } from './linked-agents.js'

async function eachSecond(clock: FakeClock, seconds: number, step: () => unknown = () => undefined): Promise<void> {
  for (let i = 0; i < seconds; i++) {
    await clock.advance(1000)
    await clock.advance(0)
    await step()
  }
}

void t.test('a connection that drops its packets is replaced; its queries move, and its writes do not', async t => {
  const { clock, links, held, beat, get, put } = await linkedAgents(t)
  const write = put('/v1/held')
  const query = get('/v1/held?index=1&wait=10s')
  await until('both have arrived', () => held.length === 2)
  await beat()
  links[0]?.pause()
  await eachSecond(clock, 4, beat)
  const repeated = await until('the query is sent again', () => held[2])
  t.match(repeated.req.url, /wait=[678]\d{3}ms$/, 'it retains its deadline')
  repeated.end('changed')
  held[0]?.end('written')
  t.strictSame([(await query).body, (await write).body, held.length, links.length], ['changed', 'written', 3, 3])
})

void t.test(
  'a renewal on a replaced connection is repeated, and another write fails with an unknown outcome',
  async t => {
    const { clock, links, held, beat, frontPort } = await linkedAgents(t)
    const [renewal, write] = ['session/renew', 'kv'].map(path =>
      sendRequest(frontPort, `/v1/${path}/held`, { method: 'PUT' }),
    )
    await until('both have arrived', () => held.length === 2)
    await beat()
    links[0]?.pause()
    await eachSecond(clock, 4, beat)
    const repeated = await until('the renewal is sent again', () => held[2])
    repeated.end('renewed')
    t.equal((await renewal)?.body, 'renewed')
    await eachSecond(clock, 2, beat)
    t.match(await write, { status: 500, body: 'may or may not have been applied' })
    t.equal(held.length, 3)
  },
)

void t.test('a blocking query outlasts the key of its connection', async t => {
  const { clock, identity, held, frontPort } = await linkedAgents(t, { isSecured: true })
  const query = sendRequest(frontPort, '/v1/held?index=1')
  await until('it has arrived', () => held[0])
  identity.keyring.install(testKeys.other)
  identity.keyring.use(readEncryptionKey(testKeys.other).id)
  identity.keyring.remove(readEncryptionKey(testKeys.one).id)
  const moved = await until('it has moved', () => held[1])
  await clock.advance(removedKeyGraceMs)
  moved.end('changed')
  t.match(await query, { status: 200, body: 'changed' })
})

void t.test('the connection of the heartbeats is replaced too, while the other one works', async t => {
  const { clock, links, beat, get } = await linkedAgents(t)
  await beat()
  await get('/v1/quick')
  links[0]?.pause()
  const delayed = beat()
  await eachSecond(clock, 4, () => get('/v1/quick'))
  t.strictSame([await delayed, links.length], ['ok', 3])
})

void t.test('a frozen server retains its connections, and gets no further requests', async t => {
  const { client, address, clock, links, network, held, beat, get } = await linkedAgents(t)
  const query = get('/v1/held?index=1')
  await until('the query has arrived', () => held[0])
  await beat()
  network.isFrozen = true
  for (const link of links) link.pause()
  const first = failure(beat())
  await eachSecond(clock, 5)
  await until('it checks that the host is there', () => links.length === 3)
  const later = failure(beat())
  await eachSecond(clock, 15, () => void beat().catch(() => undefined))
  t.strictSame([isTimeout(await first), wasNotSent(await first), wasNotSent(await later)], [true, false, true])
  t.strictSame([client.health(address).state, links.length], ['slow', 3])
  for (const link of links.slice(0, 2)) link.resume()
  held[0]?.end('changed')
  t.strictSame([await beat(), (await query).body], ['ok', 'changed'])
})

void t.test('a request to a server that stays frozen fails after a minute', async t => {
  const { clock, links, network, held, get } = await linkedAgents(t)
  let error: unknown
  void failure(get('/v1/held')).then(found => (error = found))
  await until('the request has arrived', () => held[0])
  network.isFrozen = true
  links[0]?.pause()
  await eachSecond(clock, 59)
  t.equal(error, undefined)
  await eachSecond(clock, 4)
  t.match(error, { code: 'CLUSTER_UNREACHABLE', message: /stopped responding/ })
})

void t.test('a connection with waiting queries is pinged every 15 s, and an idle one is closed', async t => {
  const { client, address, clock, links, held, beat, get } = await linkedAgents(t)
  void failure(get('/v1/held?index=1'))
  await until('the query has arrived', () => held[0])
  await beat()
  let pings = 0
  links[0]?.on('data', () => pings++)
  await eachSecond(clock, 55, async () => {
    await clock.advance(1)
    await until('the ping has a response', () => client.health(address).silentMs === 0)
  })
  await until('the idle connection is closed', () => links[1]?.closed)
  t.strictSame([pings, links.length, links[0]?.closed], [4, 2, false])
})
