import t from 'tap'
import { checkDigest, observeInstances } from '../../src/agent/index.js'
import { agentDirs, startNode } from './node.js'

const timing = { interval: '24h' }
const http = (url: string, token = 'hunter2-hunter2') => ({ http: url, header: { Authorization: [token] }, ...timing })

void t.test('two checks have the same digest if they differ only in their host, their ID or a secret', async t => {
  const relative = { port: 1, address: '127.0.0.1', check: { tcp: true, ...timing } }
  const absolute = { check: http('http://127.0.0.1:1/a') }
  const table = [
    [true, relative, { ...relative, address: '127.0.0.2' }],
    [false, relative, { ...relative, port: 2 }],
    [false, relative, { ...relative, name: 'other' }],
    [false, relative, { ...relative, check: { tcp: true, interval: '1h' } }],
    [true, { ...relative, check: http('/a') }, { ...relative, address: '127.0.0.2', check: http('/a') }],
    [false, { ...relative, check: http('/a') }, { ...relative, check: http('/b') }],
    [false, absolute, { check: http('http://127.0.0.2:1/a') }],
    [true, absolute, { check: http('http://127.0.0.1:1/a', 'another-secret') }],
    [true, { check: http('http://u:hunter2@127.0.0.1:1/?key=a') }, { check: http('http://u:x@127.0.0.1:1/?key=b') }],
    [false, { check: { ttl: '1h', name: 'a' } }, { check: { ttl: '1h', name: 'b' } }],
  ] as const
  const services = table.flatMap(([, ...pair], row) =>
    pair.map((one, side) => ({ name: 'db', id: `${row}-${side}`, ...one })),
  )
  const { agent } = await startNode(t, agentDirs(t, { 'db.json': { services } }))
  for (const [row, [isSame]] of table.entries()) {
    const [first, second] = [0, 1].map(side => checkDigest(agent, `service:${row}-${side}`))
    t.strictSame([typeof first, first === second], ['string', isSame], `row ${row}`)
  }
})

void t.test('an instance is up unless one of its own checks is critical', async t => {
  const services = [
    { name: 'unchecked' },
    { name: 'advised', check: { ttl: '1h', advisory: true } },
    { name: 'down', check: { ttl: '1h' } },
  ]
  const { agent } = await startNode(t, agentDirs(t, { 'all.json': { services, check: { name: 'node', ttl: '1h' } } }))
  const up = observeInstances(agent).filter(({ isUp }) => isUp)
  t.strictSame(up.map(({ service }) => service).sort(), ['advised', 'unchecked'])
})
