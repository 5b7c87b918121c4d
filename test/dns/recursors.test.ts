import { createSocket } from 'node:dgram'
import { createServer, type AddressInfo } from 'node:net'
import packet, { type Answer, type DecodedPacket } from 'dns-packet'
import t, { type Test } from 'tap'
import { milliseconds } from '../../src/lib/time/duration.js'
import { FakeClock } from '../support/fake-clock.js'
import { until } from '../support/until.js'
import { framed } from './support/dns-client.js'
import { startDns } from './support/fixture.js'

/** A fake recursor's reply: records, a response code, 'cut' for a truncated reply, or undefined for no reply. */
type Behaviour = (
  question: { name: string; type: string },
  transport: 'udp' | 'tcp',
) => RecursorReply | Promise<RecursorReply>
type RecursorReply = Answer[] | number | 'cut' | undefined

interface FakeRecursor {
  readonly at: string
  readonly received: string[]
}

/** A name server on 127.0.0.1, over UDP and TCP. */
async function startRecursor(
  t: Test,
  behave: Behaviour,
  twist: (reply: Buffer) => Buffer[] = reply => [reply],
): Promise<FakeRecursor> {
  const received: string[] = []
  const answer = async (bytes: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer[]> => {
    const query: DecodedPacket = packet.decode(bytes)
    const question = query.questions?.[0]
    if (question === undefined) throw new Error('no question')
    received.push(`${transport} ${question.name} ${question.type}`)
    const scripted = await behave(question, transport)
    if (scripted === undefined) return []
    const outcome = scripted === 'cut' ? [] : scripted
    const reply = packet.encode({
      type: 'response',
      id: query.id ?? 0,
      flags: (scripted === 'cut' ? packet.TRUNCATED_RESPONSE : 0) | 0x80 | (typeof outcome === 'number' ? outcome : 0),
      questions: [question],
      answers: typeof outcome === 'number' ? [] : outcome,
    })
    return twist(reply)
  }
  const server = createServer(socket => {
    socket.on('error', () => undefined)
    socket.on('data', data => {
      void answer(data.subarray(2), 'tcp').then(replies => {
        for (const reply of replies) socket.write(framed(reply))
      })
    })
  })
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  const { port } = server.address() as AddressInfo
  const socket = createSocket('udp4')
  socket.on('message', (bytes, from) => {
    void answer(bytes, 'udp').then(replies => {
      for (const reply of replies) socket.send(reply, from.port, from.address)
    })
  })
  await new Promise<void>(resolve => {
    socket.bind(port, '127.0.0.1', resolve)
  })
  t.teardown(() => {
    socket.close()
    server.close()
  })
  return { at: `127.0.0.1:${port}`, received }
}

const a = (name: string, data: string): Answer => ({ type: 'A', name, ttl: 300, data })
const addresses = ({ name, type }: { name: string; type: string }): Answer[] =>
  type === 'A'
    ? [a(name, '198.51.100.7')]
    : type === 'AAAA'
      ? [{ type: 'AAAA', name, ttl: 300, data: '2001:db8::7' }]
      : []
/** The timeout for tests with a silent recursor. Long enough for the other recursors to answer on a busy machine. */
const quick = { recursorTimeout: milliseconds(4000) }

void t.test('a DNS recursor can be configured by host name', async t => {
  const recursor = await startRecursor(t, addresses)
  const dns = await startDns(t, { settings: { recursors: [recursor.at.replace('127.0.0.1', 'localhost')] } })
  t.match(await dns.query('www.example.com'), { answers: ['www.example.com 300 A 198.51.100.7'] })
})

void t.test("names outside the agent's domain are forwarded to a recursor over the client's transport", async t => {
  const recursor = await startRecursor(t, addresses)
  const dns = await startDns(t, { settings: { recursors: [recursor.at] } })
  for (const transport of ['udp', 'tcp'] as const) {
    t.match(await dns.query({ name: 'www.Example.com', transport, edns: 1232 }), {
      rcode: 'NOERROR',
      aa: false,
      ra: true,
      answers: ['www.Example.com 300 A 198.51.100.7'],
    })
  }
  t.strictSame(recursor.received, ['udp www.Example.com A', 'tcp www.Example.com A'])
  t.match(
    await dns.query('nope.service.consul'),
    { rcode: 'NXDOMAIN', aa: true, ra: true },
    "names in the agent's domain are not forwarded",
  )
})

void t.test('a reverse lookup of an unknown address is forwarded to a recursor', async t => {
  const recursor = await startRecursor(t, ({ name }) => [{ type: 'PTR', name, ttl: 60, data: 'host.example.com' }])
  const dns = await startDns(t, {
    settings: { recursors: [recursor.at] },
    entries: [{ node: 'n', address: '10.0.0.1' }],
  })
  t.match(await dns.query({ name: '1.0.0.10.in-addr.arpa', type: 'PTR' }), { aa: true, answers: [/n\.node/] })
  t.match(await dns.query({ name: '2.0.0.10.in-addr.arpa', type: 'PTR' }), {
    answers: ['2.0.0.10.in-addr.arpa 60 PTR host.example.com'],
  })
})

void t.test('the next recursor is tried after SERVFAIL, REFUSED or a timeout', async t => {
  const silent = await startRecursor(t, () => undefined)
  const failing = await startRecursor(t, () => 2)
  const rejecting = await startRecursor(t, () => 5)
  const good = await startRecursor(t, addresses)
  const dns = await startDns(t, {
    settings: { recursors: ['127.0.0.1:1', silent.at, failing.at, rejecting.at, good.at], dns: quick },
    // Time is frozen, so each rate-limited warning is logged once, however long the queries take.
    clock: new FakeClock(),
  })
  for (const transport of ['udp', 'tcp'] as const)
    t.equal((await dns.query({ name: 'a.example', transport })).answers.length, 1)
  t.strictSame(
    [silent.received.length, failing.received.length, rejecting.received.length, good.received.length],
    [2, 2, 2, 2],
  )
  t.equal(dns.log.messages('warn').length, 4, 'each failing recursor is logged once')
  dns.update({ recursors: [silent.at, failing.at], dns: quick })
  t.match(await dns.query('a.example'), { rcode: 'SERVFAIL', ra: true, aa: false })
  dns.update({ recursors: [] })
  t.equal((await dns.query('a.example')).rcode, 'REFUSED')
})

void t.test('NXDOMAIN from a recursor is returned without trying the next recursor', async t => {
  const first = await startRecursor(t, () => 3)
  const second = await startRecursor(t, addresses)
  const dns = await startDns(t, { settings: { recursors: [first.at, second.at] } })
  t.equal((await dns.query('a.example')).rcode, 'NXDOMAIN')
  t.strictSame(second.received, [])
})

void t.test('recursor_strategy random spreads queries over the recursors', async t => {
  const both = [await startRecursor(t, addresses), await startRecursor(t, addresses)]
  const dns = await startDns(t, {
    settings: { recursors: both.map(({ at }) => at), dns: { recursorStrategy: 'random' } },
  })
  for (let i = 0; i < 60; i++) await dns.query('a.example')
  t.ok(
    both.every(({ received }) => received.length > 10),
    both.map(({ received }) => received.length).join(),
  )
  dns.update({ recursors: both.map(({ at }) => at) })
  const before = both[1]?.received.length
  for (let i = 0; i < 10; i++) await dns.query('a.example')
  t.equal(both[1]?.received.length, before, 'the sequential strategy queries only the first recursor')
})

void t.test("DNS recursor replies that do not match the query's ID or name are ignored", async t => {
  const forge = (reply: Buffer): Buffer[] => {
    const otherId = Buffer.from(reply)
    otherId.writeUInt16BE((reply.readUInt16BE(0) + 1) & 0xffff)
    const otherName = Buffer.from(reply)
    otherName[13] = 0x7a
    const query = Buffer.from(reply)
    query[2] = 0
    return [otherId, otherName, query, Buffer.from([1, 2, 3]), reply]
  }
  const recursor = await startRecursor(t, ({ name }) => [a(name, '198.51.100.7')], forge)
  const dns = await startDns(t, { settings: { recursors: [recursor.at] } })
  for (const transport of ['udp', 'tcp'] as const)
    t.strictSame((await dns.query({ name: 'a.example', transport })).answers, ['a.example 300 A 198.51.100.7'])
})

void t.test("DNS adds a recursor's records for an instance's external host name, at most 5 without EDNS", async t => {
  const recursor = await startRecursor(t, ({ name, type }) =>
    name === 'many.example.com'
      ? Array.from({ length: 8 }, (_, i) => a(name, `198.51.100.${i}`))
      : [{ type: 'CNAME', name, ttl: 300, data: 'real.example.com' }, ...addresses({ name: 'real.example.com', type })],
  )
  const entry = (name: string, address: string) => ({
    node: 'n',
    address: '10.0.0.1',
    service: { id: name, name, port: 443, address },
  })
  const dns = await startDns(t, {
    settings: { recursors: [recursor.at] },
    entries: [
      entry('site', 'www.example.com'),
      entry('many', 'many.example.com'),
      { node: 'ext', address: 'db.example.com' },
    ],
  })
  t.strictSame((await dns.query({ name: 'site.service.consul', edns: 1232 })).answers, [
    'real.example.com 0 A 198.51.100.7',
    'site.service.consul 0 CNAME www.example.com',
    'www.example.com 0 CNAME real.example.com',
  ])
  t.strictSame(
    (await dns.query({ name: 'site.service.consul', type: 'AAAA', edns: 1232 })).answers.filter(answer =>
      answer.includes(' AAAA '),
    ),
    ['real.example.com 0 AAAA 2001:db8::7'],
  )
  const srv = await dns.query({ name: 'site.service.consul', type: 'SRV', edns: 1232 })
  t.strictSame(srv.answers, ['site.service.consul 0 SRV 1 1 443 www.example.com'])
  t.strictSame(srv.additionals, [
    'real.example.com 0 A 198.51.100.7',
    'real.example.com 0 AAAA 2001:db8::7',
    'www.example.com 0 CNAME real.example.com',
  ])
  t.equal((await dns.query({ name: 'ext.node.consul', edns: 1232 })).answers.length, 3)
  t.equal((await dns.query({ name: 'many.service.consul', edns: 1232 })).answers.length, 9)
  t.equal((await dns.query({ name: 'many.service.consul', transport: 'tcp' })).answers.length, 6)
})

void t.test('an SRV answer includes the AAAA record of an IPv6-only external host', async t => {
  const recursor = await startRecursor(t, question => (question.type === 'AAAA' ? addresses(question) : []))
  const entries = [
    { node: 'n', address: '10.0.0.1', service: { id: 'six', name: 'six', port: 443, address: 'six.example.com' } },
  ]
  const dns = await startDns(t, { settings: { recursors: [recursor.at] }, entries })
  t.match(await dns.query({ name: 'six.service.consul', type: 'SRV', edns: 1232 }), {
    answers: ['six.service.consul 0 SRV 1 1 443 six.example.com'],
    additionals: ['six.example.com 0 AAAA 2001:db8::7'],
  })
})

void t.test('a record that a DNS recursor resolved for a service has its TTL capped at service_ttl', async t => {
  const recursor = await startRecursor(t, ({ name, type }) =>
    type === 'A' ? [{ type: 'A', name, ttl: name.startsWith('short') ? 7 : 3600, data: '198.51.100.7' }] : [],
  )
  const entry = (name: string) => ({
    node: 'n',
    address: '10.0.0.1',
    service: { id: name, name, port: 443, address: `${name}.example.com` },
  })
  const dns = await startDns(t, {
    settings: { recursors: [recursor.at], dns: { serviceTtl: { '*': milliseconds(60_000) } } },
    entries: [entry('short'), entry('long')],
  })
  t.strictSame((await dns.query('short.service.consul')).answers, [
    'short.example.com 7 A 198.51.100.7',
    'short.service.consul 60 CNAME short.example.com',
  ])
  t.strictSame((await dns.query('long.service.consul')).answers, [
    'long.example.com 60 A 198.51.100.7',
    'long.service.consul 60 CNAME long.example.com',
  ])
})

void t.test('a truncated UDP reply from a recursor is retried over TCP', async t => {
  const records = (name: string, count: number): Answer[] =>
    Array.from({ length: count }, (_, i) => a(name, `198.51.${i >> 8}.${i & 255}`))
  const recursor = await startRecursor(t, ({ name }, transport) =>
    transport === 'udp' ? 'cut' : records(name, Number(/\d+/.exec(name)?.[0])),
  )
  const entries = [
    { node: 'n', address: '10.0.0.1', service: { id: 'site', name: 'site', port: 443, address: 'of20.example.com' } },
  ]
  const dns = await startDns(t, { settings: { recursors: [recursor.at] }, entries })
  t.match(
    await dns.query({ name: 'of20.example.com', edns: 1232 }),
    { tc: false, rcode: 'NOERROR', answers: { length: 20 } },
    'the complete answer is returned if it fits',
  )
  t.strictSame(recursor.received, ['udp of20.example.com A', 'tcp of20.example.com A'])
  t.match(
    await dns.query({ name: 'site.service.consul', edns: 1232 }),
    { tc: false, answers: { length: 21 } },
    "the lookup of an instance's host name is retried too",
  )
  for (const edns of [0, 512, 1232, 4096, 65_535]) {
    const cut = await dns.query({ name: 'of600.example.com', edns })
    t.match(cut, { tc: true, ra: true, answers: { length: 0 } }, `EDNS ${edns}`)
    t.ok(cut.size <= 512)
  }
  t.match(await dns.query({ name: 'of600.example.com', transport: 'tcp' }), { tc: false, answers: { length: 600 } })
})

void t.test('a truncated recursor reply is returned with TC if the TCP retry fails', async t => {
  const recursor = await startRecursor(t, (_question, transport) => (transport === 'udp' ? 'cut' : undefined))
  const dns = await startDns(t, { settings: { recursors: [recursor.at], dns: quick } })
  t.match(await dns.query('a.example'), { rcode: 'NOERROR', tc: true, answers: { length: 0 } })
})

void t.test('an oversized recursor reply is limited to udp_answer_size', async t => {
  const recursor = await startRecursor(t, ({ name }) =>
    Array.from({ length: 300 }, (_, i) => a(name, `198.51.${i >> 8}.${i & 255}`)),
  )
  const dns = await startDns(t, { settings: { recursors: [recursor.at] } })
  t.match(await dns.query({ name: 'a.example', edns: 65_535 }), { tc: true, answers: { length: 0 } })
  dns.update({ recursors: [recursor.at], dns: { udpAnswerSize: 65_535 } })
  t.match(await dns.query({ name: 'a.example', edns: 65_535 }), { tc: false, answers: { length: 300 } })
})

void t.test('a DNS answer sets the TC flag if truncation leaves CNAME records without their address', async t => {
  const recursor = await startRecursor(t, ({ type }) => [
    { type: 'CNAME', name: 'www.example.com', ttl: 300, data: 'a.example.com' },
    { type: 'CNAME', name: 'a.example.com', ttl: 300, data: 'b.example.com' },
    ...addresses({ name: 'b.example.com', type }),
  ])
  const entries = [
    { node: 'n', address: '10.0.0.1', service: { id: 'site', name: 'site', port: 443, address: 'www.example.com' } },
  ]
  const dns = await startDns(t, { settings: { recursors: [recursor.at] }, entries })
  t.match(await dns.query('site.service.consul'), { tc: true, answers: { length: 3 } })
  t.match(await dns.query({ name: 'site.service.consul', transport: 'tcp' }), { tc: false, answers: { length: 4 } })
  dns.update({ recursors: [recursor.at], dns: { udpAnswerLimit: 4 } })
  t.match(await dns.query('site.service.consul'), { tc: false, answers: { length: 4 } })
})

void t.test('a node whose address is an unresolvable host name gets a CNAME without address records', async t => {
  const dns = await startDns(t, {
    settings: { recursors: ['127.0.0.1:1'], dns: quick },
    entries: [{ node: 'ext', address: 'db.example.com' }],
  })
  t.match(await dns.query('ext.node.consul'), {
    rcode: 'NOERROR',
    aa: true,
    ra: true,
    answers: ['ext.node.consul 0 CNAME db.example.com'],
  })
})

void t.test('the number of concurrent recursor queries is limited', async t => {
  let fail = (): void => undefined
  const failure = new Promise<number>(resolve => {
    fail = () => {
      resolve(2)
    }
  })
  const slow = await startRecursor(t, () => failure)
  // With an injected clock the server runs in this process, not in several that each have their own limit.
  const dns = await startDns(t, { settings: { recursors: [slow.at] }, clock: new FakeClock() })
  let finished = 0
  const outcomes: Promise<string>[] = []
  while (outcomes.length < 700) {
    outcomes.push(
      dns.query(`n${outcomes.length}.example`).then(({ rcode }) => {
        finished++
        return rcode
      }),
    )
    // Each server reads about 30 packets per event loop turn, and a full socket buffer drops packets.
    if (outcomes.length % 20 === 0) await new Promise(resolve => setImmediate(resolve))
  }
  await until('the queries above the limit are answered', () => finished === 700 - 512)
  t.equal(slow.received.length, 512)
  fail()
  t.strictSame(new Set(await Promise.all(outcomes)), new Set(['SERVFAIL']))
})
