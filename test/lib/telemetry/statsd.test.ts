import dgram from 'node:dgram'
import { once } from 'node:events'
import t from 'tap'
import type { lookupFirst } from '../../../src/lib/net/host-resolver.js'
import { createMetrics, StatsdSink } from '../../../src/lib/telemetry/index.js'
import { FakeClock } from '../../support/fake-clock.js'

for (const [dialect, expected] of [
  [
    'statsd',
    [
      'consul.dns.queries:5|c',
      'consul.web-1_example.size:7|g',
      'consul.web-1_example.left:0|g',
      'consul.web-1_example.left:-3|g',
      'consul.web-1_example.members.alive:2|g',
      'consul.web-1_example.members.v1_2_c__x_y_z:1|g',
      'consul.dns.answer:250|ms|@0.5',
    ],
  ],
  [
    'dogstatsd',
    [
      'consul.dns.queries:5|c|#env:a:b_c',
      'consul.size:7|g|#env:a:b_c',
      'consul.left:0|g|#env:a:b_c',
      'consul.left:-3|g|#env:a:b_c',
      'consul.members:2|g|#status:alive,env:a:b_c',
      'consul.members:1|g|#status:v1:2_c_#x_y_z,env:a:b_c',
      'consul.dns.answer:250|ms|@0.5|#env:a:b_c',
    ],
  ],
] as const)
  t.test(`a ${dialect} server receives the metrics of each interval`, async t => {
    const server = dgram.createSocket('udp4')
    server.bind(0, '127.0.0.1')
    await once(server, 'listening')
    const clock = new FakeClock()
    const sink = new StatsdSink(
      { host: '127.0.0.1', port: server.address().port, dialect, tags: ['env:a:b|c'], hostname: 'web-1.example' },
      error => t.fail(error.message),
    )
    const metrics = createMetrics({
      prefix: 'consul',
      clock,
      withoutProcess: true,
      onInterval: figures => {
        sink.send(figures)
      },
    })
    t.teardown(() => {
      metrics.close()
      sink.close()
      server.close()
    })
    metrics.counter('dns.queries', 'q').add(5)
    metrics.gauge('size', 's').set(7)
    metrics.gauge('left', 'l').set(-3)
    metrics.gauges('members', 'm', { label: 'status', read: () => ({ 'alive': 2, 'v1:2|c|#x,y\nz': 1 }) })
    const took = metrics.distribution('dns.answer_seconds', 's')
    took.observe(0.125)
    took.observe(0.375)
    const packet = once(server, 'message') as Promise<[Buffer]>
    await clock.advance(10_000)
    t.strictSame((await packet)[0].toString().split('\n'), expected)
  })

t.test('many statsd metrics are split into packets of at most 1,432 bytes', async t => {
  const server = dgram.createSocket('udp4')
  server.bind(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  const sink = new StatsdSink({ host: '127.0.0.1', port, dialect: 'statsd', tags: [], hostname: '' }, error =>
    t.fail(error.message),
  )
  t.teardown(() => {
    sink.close()
    server.close()
  })
  const gauges = Array.from({ length: 200 }, (_, i) => ({ name: `consul.gauge-${i}`, value: i, labels: {} }))
  const lines: string[] = []
  const all = new Promise<void>(resolve => {
    server.on('message', packet => {
      t.ok(packet.length <= 1432)
      lines.push(...packet.toString().split('\n'))
      if (lines.length >= gauges.length) resolve()
    })
  })
  sink.send({ prefix: 'consul', gauges, counters: {}, samples: {} })
  await all
  t.strictSame(lines.sort(), gauges.map(({ name, value }) => `${name}:${value}|g`).sort())
})

t.test("the statsd sink drops an interval's metrics while a lookup of its server's name is pending", async t => {
  const server = dgram.createSocket('udp4')
  server.bind(0, '127.0.0.1')
  await once(server, 'listening')
  const searches: Parameters<typeof lookupFirst>[2][] = []
  const errors: string[] = []
  const sink = new StatsdSink(
    { host: 'metrics.example', port: server.address().port, dialect: 'statsd', tags: [], hostname: '' },
    ({ message }) => errors.push(message),
    (_host, _options, found) => searches.push(found),
  )
  t.teardown(() => server.close())
  const send = (value: number): void => {
    sink.send({ prefix: 'consul', gauges: [{ name: 'consul.size', value, labels: {} }], counters: {}, samples: {} })
  }
  for (const value of [1, 2, 3]) send(value)
  t.equal(searches.length, 1)
  searches[0]?.(new Error('nobody knows it'), '')
  t.strictSame(errors, ['nobody knows it'])
  send(4)
  const packet = once(server, 'message') as Promise<[Buffer]>
  searches[1]?.(null, '127.0.0.1')
  t.equal((await packet)[0].toString(), 'consul.size:4|g')
  send(5)
  sink.close()
  searches[2]?.(null, '127.0.0.1')
  t.equal(errors.length, 1, 'a lookup that completes after close causes no error')
})
