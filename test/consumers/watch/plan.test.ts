import t from 'tap'
import { systemClock } from '../../../src/lib/async/clock.js'
import { jsonText } from '../../../src/lib/json/write.js'
import { liveQuery, watchPlan } from '../../../src/consumers/watch/index.js'

const origin = { file: 'conf/w.json', line: 3, column: 5 }
const plan = (written: Record<string, unknown>) => watchPlan({ written, origin })

t.test('each watch type and its parameters map to the matching HTTP API path and query string', async t => {
  const args = ['true']
  const cases: readonly (readonly [written: Record<string, unknown>, path: string])[] = [
    [{ type: 'key', key: 'a b/c' }, '/v1/kv/a%20b/c'],
    [{ type: 'keyprefix', prefix: 'a/' }, '/v1/kv/a/?recurse='],
    [{ type: 'keyprefix', prefix: '/' }, '/v1/kv/?recurse='],
    [{ type: 'key', key: '/a/b' }, '/v1/kv/a/b'],
    [{ type: 'services' }, '/v1/catalog/services?names-only='],
    [{ type: 'nodes', stale: true }, '/v1/catalog/nodes?stale='],
    [{ type: 'nodes', token: 's1' }, '/v1/catalog/nodes?token=s1'],
    [
      { type: 'service', service: 'web', tag: ['a', 'b'], passingonly: true },
      '/v1/health/service/web?tag=a&tag=b&passing=1',
    ],
    [{ type: 'service', service: 'web', tag: 'a', datacenter: 'dc2' }, '/v1/health/service/web?dc=dc2&tag=a'],
    [{ type: 'checks' }, '/v1/health/state/any'],
    [{ type: 'checks', state: 'critical' }, '/v1/health/state/critical'],
    [{ type: 'checks', service: 'web' }, '/v1/health/checks/web'],
    [{ type: 'checks', service: '', state: 'critical' }, '/v1/health/state/critical'],
    [{ type: 'checks', service: '', state: '' }, '/v1/health/state/any'],
    [{ type: 'agent_service', service_id: 'web 1' }, '/v1/agent/service/web%201'],
  ]
  for (const [written, path] of cases) t.equal(plan({ ...written, args }).query.path, path)
  t.strictSame(plan({ type: 'key', key: 'a', args }).query.pick([{ Key: 'a' }], true), { Key: 'a' })
  t.equal(plan({ type: 'key', key: 'a', args }).query.pick(null, false), null)
  t.equal(plan({ type: 'keyprefix', prefix: 'a', args }).query.pick(null, false), null)
})

t.test('watch handlers receive the empty fields that the HTTP API omits', async t => {
  const seen = async (written: Record<string, unknown>, body: string): Promise<string> => {
    const { query } = plan({ ...written, args: ['true'] })
    const source = { get: async () => ({ status: 200, index: '1', body }) }
    const live = liveQuery(query, { source, clock: systemClock, onError: error => t.threw(error) })
    for await (const { data } of live.results(new AbortController().signal)) return jsonText(data)
    return ''
  }
  const lock = '[{"Key":"a/.lock","Flags":3304740253564472344}]'
  t.equal(
    await seen({ type: 'keyprefix', prefix: 'a' }, lock),
    '[{"Session":"","Key":"a/.lock","Flags":3304740253564472344}]',
    '64-bit flags lose no precision',
  )
  t.match(JSON.parse(await seen({ type: 'key', key: 'a' }, '[{"Key":"a","Session":"s"}]')), { Session: 's' })
  const definition = { HTTP: 'http://x', Interval: '10s', Timeout: '0s', TLSSkipVerify: false, Header: null }
  const check = { CheckID: 'c', Definition: { HTTP: 'http://x', Interval: '10s' } }
  t.match(JSON.parse(await seen({ type: 'checks' }, JSON.stringify([check]))), [
    { CheckID: 'c', Definition: definition },
  ])
  t.match(JSON.parse(await seen({ type: 'service', service: 'web' }, JSON.stringify([{ Checks: [check] }]))), [
    { Checks: [{ Definition: definition }] },
  ])
})

t.test('missing and conflicting watch parameters are rejected, with the config file and line', async t => {
  const cases: readonly (readonly [written: Record<string, unknown>, message: RegExp])[] = [
    [{}, /conf\/w\.json:3: Watch type must be specified/],
    [{ type: 'x', args: ['a'] }, /Unsupported watch type: x/],
    [{ type: 'services' }, /Must define a watch handler/],
    [{ type: 'services', args: [] }, /args is empty/],
    [{ type: 'services', args: ['a'], handler: 'b' }, /Only one watch handler allowed/],
    [{ type: 'key', args: ['a'] }, /Must specify a single key to watch/],
    [{ type: 'service', args: ['a'] }, /Must specify a single service to watch/],
    [{ type: 'agent_service', args: ['a'] }, /Must specify a single service ID to watch/],
    [{ type: 'checks', service: 'a', state: 'any', args: ['a'] }, /Cannot specify service and state/],
    [{ type: 'nodes', http_handler_config: { path: 'http://x', timeout: '0s' } }, /is not a duration above 0/],
  ]
  for (const [written, message] of cases) t.throws(() => plan(written), { code: 'WATCH_INVALID', message })
})

t.test('two watch definitions count as the same watch regardless of key order and file location', async t => {
  const a = watchPlan({ written: { type: 'services', args: ['x'] }, origin })
  const b = watchPlan({ written: { args: ['x'], type: 'services' }, origin: { ...origin, line: 9 } })
  t.equal(a.identity, b.identity)
  t.not(a.identity, plan({ type: 'services', args: ['y'] }).identity)
})
