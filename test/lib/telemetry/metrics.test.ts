import t from 'tap'
import { createMetrics, type MetricsOptions } from '../../../src/lib/telemetry/index.js'
import { SampleAggregator } from '../../../src/lib/telemetry/metric-intervals.js'
import { EmptyArray } from '../../support/empty.js'
import { FakeClock } from '../../support/fake-clock.js'
import fc from '../../support/fast-check.js'

function setup(options: Partial<MetricsOptions> = {}) {
  const clock = new FakeClock()
  return { clock, metrics: createMetrics({ prefix: 'consul', clock, withoutProcess: true, ...options }) }
}

void t.test('counters, gauges and histograms are rendered in the Prometheus text format', async t => {
  const { metrics } = setup()
  const queries = metrics.counter('dns.queries', 'Queries answered')
  queries.add()
  queries.add(2)
  metrics.gauge('http.connections', 'Open connections').set(7)
  metrics.gauge('raft.last-index', 'Newest revision', () => 42)
  metrics.counter('http.requests', 'Requests', () => 12)
  metrics.gauge('etcd.size', 'Bytes', () => Number.NaN)
  metrics.gauges('members', 'Members', { label: 'status', read: () => ({ alive: 3, failed: 0 }) })
  const took = metrics.distribution('kv.apply', 'Seconds', () => 1000)
  for (let i = 1; i <= 100; i++) took.observe(i / 100)
  const text = await metrics.prometheus()
  for (const line of [
    '# HELP consul_dns_queries Queries answered',
    '# TYPE consul_dns_queries counter',
    'consul_dns_queries 3',
    '# TYPE consul_http_connections gauge',
    'consul_http_connections 7',
    'consul_raft_last_index 42',
    'consul_http_requests 12',
    'consul_members{status="alive"} 3',
    'consul_members{status="failed"} 0',
    '# TYPE consul_kv_apply histogram',
    'consul_kv_apply_bucket{le="0.0005"} 1000',
    'consul_kv_apply_bucket{le="0.5"} 1050',
    'consul_kv_apply_bucket{le="+Inf"} 1100',
    'consul_kv_apply_count 1100',
  ])
    t.ok(text.split('\n').includes(line), line)
  t.notMatch(text, /^consul_etcd_size /m, 'a NaN gauge is omitted')
  t.equal(await metrics.prometheus(), text, 'scraping changes no value')
  metrics.close()
})

void t.test('a gauge that cannot be read is omitted, and the others are still exported', async t => {
  const exported: string[] = []
  const { clock, metrics } = setup({ onInterval: ({ gauges }) => void exported.push(...gauges.map(one => one.name)) })
  metrics.gauge('runtime.sys_bytes', 'Bytes', () => {
    throw new Error('EMFILE: too many open files')
  })
  metrics.gauge('http.connections', 'Open connections').set(7)
  await clock.advance(10_000)
  t.strictSame(exported, ['consul.http.connections'])
  t.match(await metrics.prometheus(), /^consul_http_connections 7$/m)
  metrics.close()
})

void t.test('JSON metrics show the last complete interval, or the current interval if none is complete', async t => {
  const { clock, metrics } = setup({ hostname: 'n1' })
  const counter = metrics.counter('dns.queries', 'q')
  metrics.counter('never', 'q')
  const sample = metrics.distribution('kv.apply', 's')
  const gauge = metrics.gauge('size', 'g')
  metrics.gauges('members', 'm', { label: 'status', read: () => ({ alive: 3 }) })
  counter.add(5)
  sample.observe(2)
  sample.observe(4)
  gauge.set(1)
  await clock.advance(5000)
  const first = await metrics.json()
  t.strictSame(first, {
    Timestamp: '1970-01-12 13:46:40 +0000 UTC',
    Gauges: [
      { Name: 'consul.n1.size', Value: 1, Labels: {} },
      { Name: 'consul.n1.members', Value: 3, Labels: { status: 'alive' } },
    ],
    Points: [],
    Counters: [
      { Name: 'consul.dns.queries', Count: 5, Rate: 1, Sum: 5, Min: 1, Max: 1, Mean: 1, Stddev: 0, Labels: {} },
    ],
    Samples: [
      { Name: 'consul.kv.apply', Count: 2, Rate: 1.2, Sum: 6, Min: 2, Max: 4, Mean: 3, Stddev: Math.SQRT2, Labels: {} },
    ],
  })
  await clock.advance(6000)
  counter.add(100)
  gauge.set(2)
  t.match(await metrics.json(), {
    Timestamp: '1970-01-12 13:46:40 +0000 UTC',
    Gauges: [{ Value: 2 }],
    Counters: [{ Count: 5, Rate: 0.5 }],
  })
  await clock.advance(10_000)
  const later = await metrics.json()
  t.match(later, { Timestamp: '1970-01-12 13:46:50 +0000 UTC', Counters: [{ Count: 100, Rate: 10 }] })
  t.strictSame(later.Samples, [])
  await clock.advance(10_000)
  t.match(await metrics.json(), { Counters: EmptyArray })
  t.match(await metrics.prometheus(), /consul_dns_queries 105/, 'Prometheus counts from the start')
  metrics.close()
  t.equal(clock.pending, 0)
})

void t.test('registering a metric name again returns the same instrument, or throws for another type', async t => {
  const { metrics } = setup()
  metrics.counter('a', 'A').add()
  metrics.counter('a', 'another help').add()
  t.match(await metrics.prometheus(), /consul_a 2/)
  t.throws(() => metrics.gauge('a', 'A'), { code: 'METRIC_NAME' })
  metrics.gauge('b', 'B', () => 1)
  metrics.gauge('b', 'B', () => 2)
  t.match(await metrics.prometheus(), /consul_b 2/, 'the latest callback supplies the value')
  metrics.close()
})

void t.test('process metrics report memory and event loop lag and utilization', async t => {
  const { metrics } = setup({ withoutProcess: false })
  const { Gauges } = (await metrics.json()) as { Gauges: { Name: string; Value: number }[] }
  const value = (name: string): number =>
    Gauges.find(gauge => gauge.Name === `consul.runtime.${name}`)?.Value ?? Number.NaN
  t.ok(value('sys_bytes') > value('alloc_bytes') && value('alloc_bytes') > 1e6)
  t.ok(value('event_loop_lag_seconds') >= 0 && value('event_loop_lag_seconds') < 60)
  t.ok(value('event_loop_utilization') >= 0 && value('event_loop_utilization') <= 1)
  t.match(await metrics.prometheus(), /process_resident_memory_bytes \d+/)
  metrics.close()
})

void t.test('metric samples are aggregated to count, sum, min, max, mean and standard deviation', t => {
  fc.assert(
    fc.property(fc.array(fc.double({ min: -1e6, max: 1e6, noNaN: true }), { minLength: 2, maxLength: 50 }), values => {
      const collected = new SampleAggregator()
      for (const value of values) collected.observe(value)
      const { Count, Sum, Min, Max, Mean, Stddev } = collected.aggregate(10_000)
      const sum = values.reduce((a, b) => a + b, 0)
      const mean = sum / values.length
      const deviation = Math.sqrt(values.reduce((a, b) => a + (b - mean) ** 2, 0) / (values.length - 1))
      const near = (a: number, b: number): boolean => Math.abs(a - b) < 1e-3
      return (
        Count === values.length
        && near(Sum, sum)
        && Min === Math.min(...values)
        && Max === Math.max(...values)
        && near(Mean, mean)
        && near(Stddev, deviation)
      )
    }),
  )
  t.strictSame(new SampleAggregator().aggregate(10), { Count: 0, Rate: 0, Sum: 0, Min: 0, Max: 0, Mean: 0, Stddev: 0 })
  t.end()
})
