import { connect, type Socket } from 'node:net'
import os from 'node:os'
import t, { type Test } from 'tap'
import type { DnsCounters } from '../../src/dns/counters.js'
import { TcpListener, type TcpLimits } from '../../src/dns/tcp.js'
import { RecordingLog } from '../support/recording-log.js'
import { until } from '../support/until.js'
import { encodeQuestion, framed } from './support/dns-client.js'
import { openCatalog, startDns } from './support/fixture.js'
import { responderOn } from './support/responder.js'

async function listen(t: Test, limits: TcpLimits): Promise<{ counts: DnsCounters; open: () => Promise<Client> }> {
  const log = new RecordingLog()
  const catalog = await openCatalog(
    t,
    Array.from({ length: 200 }, (_, i) => ({
      node: `n${i}`,
      address: `10.0.0.${i}`,
      service: { id: 'web', name: 'web' },
    })),
  )
  const { responder, counts } = responderOn(catalog, log)
  const listener = await TcpListener.open('127.0.0.1', 0, responder, log, limits)
  t.teardown(() => listener.close())
  return { counts, open: () => openClient(t, listener.port) }
}

interface Client {
  readonly socket: Socket
  closed: boolean
  bytes: number
}

async function openClient(t: Test, port: number): Promise<Client> {
  const socket = connect(port, '127.0.0.1')
  const client: Client = { socket, closed: false, bytes: 0 }
  socket.on('data', data => {
    client.bytes += data.length
  })
  socket.on('error', () => undefined)
  socket.on('close', () => {
    client.closed = true
  })
  t.teardown(() => socket.destroy())
  await new Promise(resolve => socket.once('connect', resolve))
  return client
}

const query = framed(encodeQuestion({ name: 'web.service.consul', type: 'SRV' }))

void t.test('the DNS server closes an idle TCP connection', async t => {
  const { open } = await listen(t, { connections: 10, idle: 50, pending: 4, perTurn: 32 })
  const client = await open()
  await until('the connection is closed', () => client.closed)
})

void t.test('a DNS TCP connection above the connection limit closes the oldest connection', async t => {
  const { open } = await listen(t, { connections: 2, idle: 60_000, pending: 4, perTurn: 32 })
  const first = await open()
  const second = await open()
  const third = await open()
  await until('the oldest connection is closed', () => first.closed)
  for (const client of [second, third]) client.socket.write(query)
  await until('the other connections get answers', () => second.bytes > 0 && third.bytes > 0)
})

void t.test('the DNS server stops reading queries from a TCP client that does not read its responses', async t => {
  const { open, counts } = await listen(t, { connections: 2, idle: 60_000, pending: 4, perTurn: 32 })
  const client = await open()
  client.socket.pause()
  const total = 5000
  client.socket.write(Buffer.concat(Array.from({ length: total }, () => query)))
  let before = -1
  await until('the server has stopped reading', async () => {
    const still = counts.queries > 0 && counts.queries === before
    before = counts.queries
    await new Promise(resolve => setTimeout(resolve, 50))
    return still
  })
  // At about 11 kB each, 5000 answers far exceed the kernel and stream buffers.
  t.ok(counts.queries < total, `${counts.queries} of ${total} were answered while the client was paused`)
  client.socket.resume()
  await until('the server resumes once the client reads', () => counts.queries === total)
})

void t.test('a DNS TCP connection with many queries does not starve other connections', async t => {
  const perTurn = 5
  const { open, counts } = await listen(t, { connections: 10, idle: 60_000, pending: 4, perTurn })
  const greedy = await open()
  const modest = await open()
  const total = 300
  // These answers are too short to cause backpressure.
  greedy.socket.write(
    Buffer.concat(Array.from({ length: total }, () => framed(encodeQuestion({ name: 'n1.node.consul' })))),
  )
  let most = 0
  let before = counts.queries
  let modestAt = 0
  while (counts.queries < total + 1) {
    if (counts.queries > 0 && modestAt === 0) {
      modestAt = counts.queries
      modest.socket.write(query)
    }
    await new Promise(resolve => setImmediate(resolve))
    most = Math.max(most, counts.queries - before)
    before = counts.queries
  }
  t.ok(modestAt > 0 && modestAt < total, `the second connection sent its query after ${modestAt} queries`)
  t.ok(most <= perTurn, `${most} were answered in one round of the event loop`)
  await until('both connections get answers', () => modest.bytes > 0 && greedy.bytes > 0)
})

const hasIpv6 = Object.values(os.networkInterfaces())
  .flat()
  .some(address => address?.address === '::1')

void t.test('the DNS server listens on IPv6 addresses', { skip: hasIpv6 ? false : 'no ::1 here' }, async t => {
  const dns = await startDns(t, {
    settings: { addresses: { dns: ['127.0.0.1', '::1'], http: [], https: [] } },
    entries: [{ node: 'n', address: '10.0.0.1' }],
  })
  t.strictSame(
    dns.server.addresses.map(({ address }) => address),
    ['127.0.0.1', '::1'],
  )
  const client = connect(dns.port, '::1', () => {
    client.write(framed(encodeQuestion({ name: 'n.node.consul' })))
  })
  const answer = await new Promise<Buffer>(resolve => client.once('data', resolve))
  client.destroy()
  t.ok(answer.length > 20)
})
