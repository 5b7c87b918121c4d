import t from 'tap'
import type { RegisterRequest } from '../../../src/catalog/index.js'
import { startDns } from '../support/fixture.js'

const many = (count: number, meta: Readonly<Record<string, string>> | null = null): RegisterRequest[] =>
  Array.from({ length: count }, (_, i) => ({
    node: `n${10 + i}`,
    address: `10.0.${i >> 8}.${i & 255}`,
    meta,
    service: { id: 'many', name: 'many', port: 8000 },
  }))

void t.test('udp_answer_limit caps non-EDNS answers; capped A answers set TC only with enable_truncate', async t => {
  const dns = await startDns(t, { entries: many(60) })
  const table = [
    [3, 3],
    [1, 1],
    [8, 8],
    [100, 8],
    [0, 0],
  ] as const
  for (const [udpAnswerLimit, count] of table) {
    for (const enableTruncate of [undefined, true, false]) {
      dns.update({ dns: { udpAnswerLimit, enableTruncate } })
      const tc = enableTruncate === true
      const what = `udp_answer_limit ${udpAnswerLimit}, enable_truncate ${enableTruncate ?? 'not given'}`
      t.match(await dns.query('many.service.consul'), { tc, answers: { length: count } }, what)
      t.match(
        await dns.query({ name: 'many.service.consul', edns: 512 }),
        { tc, answers: { length: count } },
        `the same with EDNS 512`,
      )
      t.match(
        await dns.query({ name: 'many.service.consul', edns: 100 }),
        { tc, answers: { length: count } },
        `less than 512 counts as 512`,
      )
      t.equal(
        (await dns.query({ name: 'many.service.consul', type: 'SRV' })).tc,
        enableTruncate !== false,
        `SRV, ${what}`,
      )
    }
  }
  dns.update({ dns: { udpAnswerLimit: 8 } })
  const srv = await dns.query({ name: 'many.service.consul', type: 'SRV' })
  t.match(srv, { tc: true, answers: { length: 5 }, additionals: { length: 5 } }, '5 uncompressed records fit')
  t.ok(
    srv.answers.every(answer =>
      srv.additionals.some(additional => additional.startsWith(`${answer.split(' ').pop() ?? ''} `)),
    ),
    'each remaining SRV record has its address record',
  )
})

void t.test('an EDNS answer has as many records as fit the advertised size', async t => {
  const dns = await startDns(t, { entries: many(60) })
  const whole = await dns.query({ name: 'many.service.consul', edns: 1232 })
  t.match(whole, { tc: false, answers: { length: 60 } })
  t.equal(whole.size, 1008)
  const srv = await dns.query({ name: 'many.service.consul', type: 'SRV', edns: 1232 })
  t.match(srv, { tc: true, answers: { length: 21 }, additionals: { length: 21 } })
  for (let size = 513; size < 3000; size += 97) {
    const cut = await dns.query({ name: 'many.service.consul', type: 'SRV', edns: size })
    t.ok(cut.size <= size - 7, `${cut.size} bytes for ${size}`)
    t.ok(cut.size > size - 7 - 75, `no further record fits: ${cut.size} of ${size} bytes`)
  }
  t.match(await dns.query({ name: 'many.service.consul', type: 'SRV', edns: 4096 }), {
    tc: false,
    answers: { length: 60 },
  })
})

void t.test('a DNS answer over TCP lists all 60 instances of a service without truncation', async t => {
  const dns = await startDns(t, { entries: many(60, { rack: 'r1' }) })
  t.match(await dns.query({ name: 'many.service.consul', type: 'SRV', transport: 'tcp' }), {
    tc: false,
    answers: { length: 60 },
    additionals: { length: 120 },
  })
})

void t.test('a DNS answer over TCP is limited to the maximum message size', async t => {
  const dns = await startDns(t, { entries: many(1200, { text: 'x'.repeat(40) }) })
  const srv = await dns.query({ name: 'many.service.consul', type: 'SRV', transport: 'tcp' })
  t.equal(srv.tc, false, 'resolvers reject a TCP answer with TC')
  t.ok(
    srv.size <= 65_523 && srv.answers.length > 900 && srv.answers.length <= 1024,
    `${srv.answers.length} answers, ${srv.size} bytes`,
  )
  t.match(await dns.query({ name: 'many.service.consul', transport: 'tcp' }), { tc: false, answers: { length: 1200 } })
})

void t.test('a_record_limit caps A records over UDP and TCP without setting TC, and does not cap SRV', async t => {
  const dns = await startDns(t, { entries: many(20), settings: { dns: { aRecordLimit: 2 } } })
  for (const transport of ['udp', 'tcp'] as const)
    t.match(await dns.query({ name: 'many.service.consul', transport }), { tc: false, answers: { length: 2 } })
  t.match(await dns.query({ name: 'many.service.consul', edns: 4096 }), { tc: false, answers: { length: 2 } })
  t.match(await dns.query({ name: 'many.service.consul', type: 'SRV', edns: 4096 }), {
    tc: false,
    answers: { length: 20 },
  })
})

void t.test('a DNS answer sets the TC flag when its addresses do not fit, unless enable_truncate is false', async t => {
  const dns = await startDns(t, { entries: many(100) })
  t.match(await dns.query({ name: 'many.service.consul', edns: 1232 }), { tc: true, answers: { length: 73 } })
  dns.update({ dns: { enableTruncate: false } })
  t.match(await dns.query({ name: 'many.service.consul', edns: 1232 }), { tc: false, answers: { length: 73 } })
})

void t.test('udp_answer_size caps UDP answers, whatever size the client advertises', async t => {
  const dns = await startDns(t, { entries: many(600) })
  for (const [udpAnswerSize, type, edns] of [
    [4096, 'SRV', 65_535],
    [4096, 'A', 65_535],
    [512, 'SRV', 4096],
    [1232, 'A', 1400],
    [65_535, 'SRV', 9000],
  ] as const) {
    dns.update({ dns: { udpAnswerSize } })
    const size = Math.min(udpAnswerSize, edns)
    const reply = await dns.query({ name: 'many.service.consul', type, edns })
    t.ok(reply.size <= size, `${reply.size} bytes with ${udpAnswerSize}, ${type}, ${edns}`)
    // At 512 bytes, udp_answer_limit applies instead.
    t.ok(size === 512 || reply.size > size - 90, `${reply.size} bytes: as much as fits`)
    t.equal(reply.tc, true)
  }
  t.match(await dns.query({ name: 'many.service.consul', transport: 'tcp' }), { tc: false, answers: { length: 600 } })
})

void t.test('a single DNS record larger than udp_answer_size is omitted', async t => {
  const entries: RegisterRequest[] = [{ node: 'n', address: '10.0.0.1', meta: { big: 'v'.repeat(600) } }]
  const dns = await startDns(t, { entries, settings: { dns: { udpAnswerSize: 512 } } })
  const reply = await dns.query({ name: 'n.node.consul', type: 'TXT', edns: 4096 })
  t.match(reply, { tc: true, answers: { length: 0 } })
  t.match(await dns.query({ name: 'n.node.consul', type: 'TXT', transport: 'tcp' }), {
    tc: false,
    answers: { length: 1 },
  })
})

void t.test('DNS truncation drops additional TXT records before answer records, without setting TC', async t => {
  const dns = await startDns(t, { entries: many(2, { text: 'x'.repeat(300) }) })
  t.match(await dns.query({ name: 'many.service.consul', type: 'SRV' }), {
    tc: false,
    answers: { length: 2 },
    additionals: [/ A /, / A /],
  })
  t.match(await dns.query({ name: 'many.service.consul', type: 'SRV', edns: 4096 }), {
    tc: false,
    additionals: { length: 4 },
  })
})

void t.test('a node with more metadata than a DNS packet holds still resolves to its address', async t => {
  const meta = Object.fromEntries(Array.from({ length: 64 }, (_, i) => [`key-${i}`, 'v'.repeat(500)]))
  const dns = await startDns(t, { entries: [{ node: 'n', address: '10.0.0.1', meta }] })
  for (const edns of [0, 1232]) {
    const reply = await dns.query({ name: 'n.node.consul', edns })
    t.match(reply, { tc: false, answers: ['n.node.consul 0 A 10.0.0.1'] })
    t.ok(reply.size <= Math.max(512, edns))
  }
  t.match(await dns.query({ name: 'n.node.consul', type: 'TXT', edns: 600 }), { tc: true, answers: { length: 1 } })
  t.match(await dns.query({ name: 'n.node.consul', transport: 'tcp' }), { tc: false, additionals: { length: 64 } })
})

void t.test('udp_answer_limit does not apply to the TXT records of a node', async t => {
  const meta = { a: '1', b: '2', c: '3', d: '4' }
  const dns = await startDns(t, { entries: [{ node: 'n', address: '10.0.0.1', meta }] })
  t.match(await dns.query({ name: 'n.node.consul', type: 'TXT' }), { tc: false, answers: { length: 4 } })
  t.match(await dns.query({ name: 'n.node.consul', type: 'ANY' }), { tc: false, answers: { length: 5 } })
})

void t.test("a DNS answer retains one record even if it exceeds the client's UDP size limit", async t => {
  const dns = await startDns(t, {
    entries: [{ node: 'n', address: '10.0.0.1', meta: { big: 'v'.repeat(600), small: 'x' } }],
  })
  const reply = await dns.query({ name: 'n.node.consul', type: 'TXT' })
  t.match(reply, { tc: true, answers: { length: 1 } })
  t.ok(reply.size > 512)
})

void t.test('disable_compression writes every DNS name in full', async t => {
  const dns = await startDns(t, { entries: many(10) })
  const packed = await dns.query({ name: 'many.service.consul', edns: 4096 })
  dns.update({ dns: { disableCompression: true } })
  const plain = await dns.query({ name: 'many.service.consul', edns: 4096 })
  t.strictSame(plain.answers, packed.answers)
  t.equal(plain.size - packed.size, 10 * ('many.service.consul'.length + 2 - 2))
})

void t.test('truncated DNS answers include each instance about equally often', async t => {
  const dns = await startDns(t, { entries: many(20) })
  const seen = new Map<string, number>()
  for (let i = 0; i < 600; i++)
    for (const answer of (await dns.query('many.service.consul')).answers) seen.set(answer, (seen.get(answer) ?? 0) + 1)
  t.equal(seen.size, 20, 'every instance appears at least once')
  for (const [answer, times] of seen) t.ok(times > 45 && times < 180, `${answer}: ${times} times, 90 on average`)
})
