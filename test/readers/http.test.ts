import http from 'node:http'
import net from 'node:net'
import type { Test } from 'tap'
import t from 'tap'
import { ask, type Reply } from '../http/support/ask.js'
import type { AgentOptions, AgentProcess } from '../support/agent-process.js'
import { killAll } from '../support/processes.js'
import { until } from '../support/until.js'
import { haveConnections, readersOf, startWithReaders } from './agent-with-readers.js'

const service = '/v1/health/service/web?passing'

const start = (t: Test, options: AgentOptions = {}, token = ''): Promise<AgentProcess> =>
  startWithReaders(
    t,
    { ...options, conf: { 'web.json': { service: { name: 'web', port: 80 } }, ...options.conf } },
    token,
  )

/** A client with one connection. */
class Client {
  readonly #agent = new http.Agent({ keepAlive: true, maxSockets: 1 })
  readonly #to: AgentProcess

  constructor(t: Test, to: AgentProcess) {
    this.#to = to
    t.teardown(() => {
      this.close()
    })
  }

  close(): void {
    this.#agent.destroy()
  }

  ask(path: string, method = 'GET', body?: unknown, headers: http.OutgoingHttpHeaders = {}): Promise<Reply> {
    return ask(this.#to.http, path, { agent: this.#agent, method, headers, ...(body !== undefined && { body }) })
  }

  /** Reads until a reader answers on the connection. */
  async move(path = service, headers?: http.OutgoingHttpHeaders): Promise<void> {
    await until('the connection has moved', async () => {
      for (let i = 0; i < 140; i++) await this.ask(path, 'GET', undefined, headers)
      return this.isMoved
    })
  }

  get isMoved(): boolean {
    return haveConnections(this.#to)
  }
}

/** What of an answer is the same whenever it is given. */
const lasting = ({ status, headers: { date: _date, ...headers }, body }: Reply) => ({ status, headers, body })

void t.test(
  'a connection that only reads is answered by a reader as by the agent, and comes back for the rest',
  async t => {
    const agent = await start(t)
    const paths = [
      service,
      `${service}&stale`,
      '/v1/health/service/web?cached',
      '/v1/catalog/services',
      '/v1/catalog/nodes?pretty',
      '/v1/health/service/web?filter=Service.Port==80',
    ]
    for (const path of paths) {
      const client = new Client(t, agent)
      await client.move()
      const there = await client.ask(path)
      t.ok(client.isMoved, path)
      t.strictSame(
        lasting(there),
        lasting(await ask(agent.http, path, { headers: { connection: 'keep-alive' } })),
        path,
      )
      client.close()
    }
    for (const path of [
      '/v1/agent/self',
      '/v1/health/service/',
      '/v1/health/service/web?dc=elsewhere',
      '/v1/health/service/web?index=1',
      '/nothing',
    ]) {
      const client = new Client(t, agent)
      await client.move()
      const back = await client.ask(path)
      await until(`it is back for ${path}`, () => !client.isMoved)
      const direct = await ask(agent.http, path, { headers: { connection: 'keep-alive' } })
      t.equal(back.status, direct.status, path)
      client.close()
    }
    const client = new Client(t, agent)
    await client.move()
    t.equal((await client.ask('/v1/kv/a', 'PUT', 'x'.repeat(300_000))).body, 'true', 'a body that comes in pieces')
    t.equal((await client.ask('/v1/kv/a?raw')).body.length, 300_000)
  },
)

void t.test('whoever has written reads it on any connection, whoever answers there', async t => {
  const agent = await start(t)
  const clients = Array.from({ length: 6 }, () => new Client(t, agent))
  for (const client of clients) await client.move()
  const port = async (client: Client): Promise<number | undefined> =>
    ((await client.ask(service)).json() as { Service: { Port: number } }[])[0]?.Service.Port
  for (let now = 1; now <= 100; now++) {
    await agent.api('/v1/agent/service/register', { method: 'PUT', body: JSON.stringify({ Name: 'web', Port: now }) })
    t.strictSame(new Set(await Promise.all(clients.map(port))), new Set([now]))
  }
  const [one = 0, other = 0] = readersOf(agent)
  killAll([one, other], 'SIGSTOP')
  await agent.api('/v1/agent/service/register', { method: 'PUT', body: JSON.stringify({ Name: 'web', Port: 1000 }) })
  killAll([one, other], 'SIGCONT')
  t.strictSame(
    new Set(await Promise.all(clients.map(port))),
    new Set([1000]),
    'also of readers that stood still meanwhile',
  )
})

void t.test('a reader that stands still is found while nothing changes, and its clients get on', async t => {
  const agent = await start(t)
  const client = new Client(t, agent)
  await client.move()
  const before = readersOf(agent)
  killAll([...before], 'SIGSTOP')
  let isOver = false
  void client
    .ask(service)
    .catch(() => undefined)
    .then(() => {
      isOver = true
    })
  await until('the request has come to its end', () => isOver, 30_000)
  t.equal((await client.ask(service)).status, 200)
  await until('none of them is left', () => !readersOf(agent).some(pid => before.includes(pid)))
})

void t.test('a connection counts for its client wherever it is answered, until it ends', async t => {
  const agent = await start(t, { conf: { 'limits.json': { limits: { http_max_conns_per_client: 3 } } } })
  const open = async (): Promise<Client> => {
    const client = new Client(t, agent)
    await client.move()
    return client
  }
  await open()
  await open()
  const gauge = async (name: string): Promise<number> => {
    const text = await (await agent.api('/v1/agent/metrics?format=prometheus')).text()
    return Number(new RegExp(`${name} (\\d+)\\n`).exec(text)?.[1])
  }
  const before = await gauge('http_requests')
  t.ok(before > 30, 'requests that readers answered count too')
  const socket = net.connect(agent.http, '127.0.0.1')
  const other = net.connect(agent.http, '127.0.0.1')
  for (const one of [socket, other]) one.on('error', () => undefined).resume()
  await until('one of them is refused', () => socket.destroyed || other.destroyed)
  socket.destroy()
  other.destroy()
})

void t.test('requests that do not come one by one are answered in their order', async t => {
  const agent = await start(t)
  const socket = net.connect(agent.http, '127.0.0.1').setEncoding('latin1')
  t.teardown(() => socket.destroy())
  let text = ''
  socket.on('data', (part: string) => {
    text += part
  })
  const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`
  const answers = (): number => text.split('HTTP/1.1 200 OK').length - 1
  let sent = 0
  const one = async (): Promise<void> => {
    socket.write(get(service))
    sent++
    await until('it is answered', () => answers() === sent)
  }
  const moved = (): boolean => haveConnections(agent)
  const move = async (): Promise<void> => {
    do for (let i = 0; i < 140; i++) await one()
    while (!moved())
  }
  await move()
  text = ''
  socket.write(get(service) + get('/v1/status/leader') + get(service))
  await until('all three are answered', () => answers() === 3)
  t.match(text, /"Port":80[^]*\d+:8300"[^]*"Port":80/)
  sent = 3
  await move()
  text = ''
  socket.write(get(service).slice(0, 20))
  await until('half a request is enough to go back', () => !moved())
  socket.write(get(service).slice(20))
  await until('it is answered', () => answers() === 1)
})

void t.test('a reader shows each token what that may see at the moment, and nothing else', async t => {
  const root = 'b4d1c1a0-0000-4000-8000-000000000001'
  const tokens = { initial_management: root, agent: root }
  const acl = { enabled: true, default_policy: 'deny', tokens }
  const service = (name: string) => ({ service: { name, port: 80, token: root } })
  const headers = { 'x-consul-token': root }
  const agent = await start(
    t,
    { conf: { 'acl.json': { acl }, 'red.json': service('red'), 'blue.json': service('blue') } },
    root,
  )
  const admin = new Client(t, agent)
  const call = async (method: string, path: string, body?: unknown): Promise<Record<string, string>> => {
    const reply = await admin.ask(path, method, body, headers)
    t.equal(reply.status, 200, reply.body)
    return (reply.body === '' ? {} : reply.json()) as Record<string, string>
  }
  const rules = (name: string): string => `service "${name}" { policy = "read" }`
  const holders = []
  for (const name of ['red', 'blue']) {
    const { ID: policy = '' } = await call('PUT', '/v1/acl/policy', { Name: name, Rules: rules(name) })
    const { SecretID: secret = '', AccessorID: accessor = '' } = await call('PUT', '/v1/acl/token', {
      Policies: [{ ID: policy }],
    })
    holders.push({ name, policy, secret, accessor })
  }
  const [one, other] = [new Client(t, agent), new Client(t, agent)]
  const seen = async (client: Client, secret?: string): Promise<string> => {
    const { status, body } = await client.ask('/v1/catalog/services', 'GET', undefined, {
      ...(secret !== undefined && { 'x-consul-token': secret }),
    })
    return status === 200 ? Object.keys(JSON.parse(body) as object).join() : String(status)
  }
  const [red, blue] = holders
  if (red === undefined || blue === undefined) throw new Error('there are two')
  const moved = async (): Promise<void> => {
    for (const client of [one, other]) await client.move('/v1/catalog/services', { 'x-consul-token': red.secret })
  }
  await moved()
  for (let turn = 0; turn < 30; turn++) {
    const now = turn % 2 === 0 ? 'blue' : 'red'
    await call('PUT', `/v1/acl/policy/${red.policy}`, { Name: 'red', Rules: rules(now) })
    t.strictSame([await seen(one, red.secret), await seen(other, blue.secret)], [now, 'blue'])
    t.equal(await seen(other, red.secret), now, 'whoever asks on the same connection')
  }
  t.ok(one.isMoved)
  for (const { name, secret } of [red, blue]) {
    await call('PUT', '/v1/agent/token/default', { Token: secret })
    t.equal(await seen(one), name, 'without a token that of the agent counts, from its answer on')
  }
  await call('PUT', '/v1/agent/token/default', { Token: '' })
  t.equal(await seen(one), '')
  await call('DELETE', `/v1/acl/token/${red.accessor}`)
  t.equal(await seen(one, red.secret), '403')
  t.equal(await seen(other, blue.secret), 'blue')
})
