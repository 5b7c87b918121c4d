import t from 'tap'
import { completeService, serviceFromApi, type WrittenService } from '../../../src/config/complete/index.js'

const limits = { checkOutputMaxSize: 4096 }
const http = { name: 'http', port: 80, default: true }

const problems = (service: Partial<WrittenService>): string[] =>
  completeService({ name: 'web', ...service }, limits).problems.map(
    ({ severity, path, message }) => `${severity} ${path.join('.')}: ${message}`,
  )

t.test('the default entry in a service\'s "ports" sets its port and the port of its tagged addresses', async t => {
  const ports = [{ name: 'metrics', port: 90 }, http, { name: 'again', port: 80 }]
  t.hasStrict(completeService({ name: 'web', address: '192.0.2.1', ports }, limits).definition, {
    port: 80,
    ports: [{ name: 'metrics', port: 90, default: false }, http],
    taggedAddresses: { lan_ipv4: { port: 80 } },
  })
  t.strictSame(problems({ port: 80, ports: [http] }), [])
})

t.test('a service with empty "ports", an empty locality and priority 1 equals a service without them', async t => {
  t.strictSame(
    completeService({ name: 'web', ports: [], locality: {}, priority: 1 }, limits),
    completeService({ name: 'web' }, limits),
  )
})

t.test('an invalid "ports" list of a service is an error in a config file and in an API request', async t => {
  const cases: [Partial<WrittenService>, string][] = [
    [{ ports: [{ name: 'http', port: 80 }] }, 'ports: none of the ports is the default'],
    [{ ports: [http, { ...http, name: 'b' }] }, 'ports.1.default: port "b" is a second default'],
    [{ ports: [http, { name: 'HTTP', port: 81 }] }, 'ports.1.name: two ports are named "HTTP"'],
    [{ ports: [{ ...http, name: '' }] }, 'ports.0: port 80 has no name'],
    [{ ports: [{ ...http, port: 0 }] }, 'ports.0.port: port "http" is 0'],
    [{ ports: [http], port: 81 }, 'port: port is 81, but the default of ports is 80'],
    [{ ports: [http], socket_path: '/s' }, 'socket_path: a service with ports cannot have a socket'],
    [{ ports: Array.from({ length: 257 }, () => http) }, 'ports: the service has 257 ports, at most 256 are allowed'],
  ]
  for (const [service, expected] of cases) {
    t.strictSame(problems(service), [`error ${expected}`])
    const { socket_path: SocketPath, ...body } = service
    t.throws(() => serviceFromApi({ name: 'web', ...body, SocketPath }, limits), {
      status: 400,
      message: expected.replace(/^\S+ /, 'Invalid service: '),
    })
  }
})

t.test('an invalid service locality is rejected by the API, and ignored in a stored config file', async t => {
  t.throws(() => serviceFromApi({ Name: 'web', Locality: { Zone: 'a' } }, limits), /zone cannot be set without region/)
  for (const locality of [{ zone: 'a' }, { regoin: 'eu' }, { region: 7 }]) {
    t.equal(completeService({ name: 'web', locality }, limits).definition?.locality, undefined)
  }
})

t.test('a service priority outside the range of an SRV record is rejected', async t => {
  for (const Priority of [-1, 65_536])
    t.throws(() => serviceFromApi({ Name: 'web', Priority }, limits), `priority is ${Priority}; 0 to 65535`)
  t.equal(serviceFromApi({ Name: 'web', Priority: 0 }, limits).priority, 0)
})
