import t from 'tap'
import { followService } from '../../../src/checks/schema/index.js'
import { completeService } from '../../../src/config/complete/index.js'
import { checkFromApi, serviceFromApi, validateText, type ServiceDefinition } from '../../../src/config/index.js'

const limits = { checkOutputMaxSize: 4096 }

function targetOf(service: ServiceDefinition | undefined): string | undefined {
  const [check] = service?.checks ?? []
  if (service === undefined || check === undefined) return undefined
  const { kind } = followService(check, service, '192.0.2.1')
  if (kind.type === 'grpc') return `${kind.address} ${kind.service}`.trim()
  return 'url' in kind ? kind.url : 'address' in kind ? kind.address : undefined
}

void t.test('a relative target means the address and port that DNS serves', async t => {
  const named = [
    { name: 'admin', port: 81 },
    { name: 'web', port: 82, default: true },
  ]
  for (const [check, service, expected] of [
    [{ http: '/health?a=b' }, {}, 'http://192.0.2.1:80/health?a=b'],
    [{ http: '/' }, { address: '2001:db8::1' }, 'http://[2001:db8::1]:80/'],
    [{ http: 'https:///health' }, { address: 'web.example' }, 'https://web.example:80/health'],
    [{ http: ':9090/ready' }, { port: 0 }, 'http://192.0.2.1:9090/ready'],
    [{ http: '/health' }, { port: 0, ports: named }, 'http://192.0.2.1:82/health'],
    ...['tcp', 'udp', 'grpc', 'h2ping', 'tls'].map(key => [{ [key]: true }, {}, '192.0.2.1:80'] as const),
    [{ tcp: 'true' }, {}, '192.0.2.1:80'],
    [{ grpc: '/orders' }, {}, '192.0.2.1:80 orders'],
    // These have always meant localhost.
    [{ tcp: ':9090' }, {}, ':9090'],
    [{ grpc: ':9090/orders' }, {}, ':9090 orders'],
    [{ http: 'http://:9090/' }, {}, 'http://:9090/'],
  ] as const) {
    const written = { name: 'web', port: 80, ...service, check: { ...check, interval: '1s' } }
    t.equal(targetOf(completeService(written as never, limits).definition), expected, JSON.stringify(written))
  }
  t.equal(
    targetOf(serviceFromApi({ Name: 'web', Port: 80, Check: { TCP: true, Interval: '1s' } }, limits)),
    '192.0.2.1:80',
  )
})

void t.test('a relative target is rejected without a service or a port', async t => {
  const errors = (content: object) =>
    validateText('a.json', JSON.stringify(content), 'json').diagnostics.map(({ code }) => code)
  const check = (target: object) => ({ name: 'c', interval: '1s', ...target })
  t.strictSame(errors({ check: check({ tcp: true }) }), ['relative-target'])
  t.strictSame(errors({ service: { name: 'a', port: 80 }, check: check({ http: '/', service_id: 'a' }) }), [
    'relative-target',
  ])
  t.strictSame(errors({ service: { name: 'a', check: check({ http: '/' }) } }), ['missing-port'])
  t.strictSame(errors({ service: { name: 'a', socket_path: '/run/a', check: check({ tcp: true }) } }), ['missing-port'])
  t.strictSame(errors({ service: { name: 'a', port: 80, check: check({ tcp: false }) } }), ['bad-address'])
  t.strictSame(errors({ service: { name: 'a', port: 80, check: check({ http: ':99999/' }) } }), ['bad-url'])
  t.throws(() => checkFromApi({ Name: 'c', TCP: true, Interval: '1s' }, limits), /requires a service with a port/)
  t.throws(() => serviceFromApi({ Name: 'a', Check: { TCP: true, Interval: '1s' } }, limits), /requires a service with/)
})

void t.test('an error in a relative target gets a hint at the right form', async t => {
  for (const [target, hint] of [
    [{ http: 'health' }, 'write "/health"'],
    [{ http: 'api/v1/ready' }, 'write "/api/v1/ready"'],
    [{ http: 'localhost/health' }, 'write "http://localhost/health"'],
    [{ http: 'https:///:8443/health' }, 'a whole URL for HTTPS on another port'],
    [{ http: ':99999/health' }, 'a port up to 65535'],
    [{ http: '/health', tls: true }, '"https:///health"'],
    [{ tcp: false }, 'remove the key'],
  ] as const) {
    const text = JSON.stringify({ service: { name: 'a', port: 80, check: { interval: '1s', ...target } } })
    t.match(validateText('a.json', text, 'json').diagnostics, [{ hint }], text)
  }
})
