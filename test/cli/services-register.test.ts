import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { muster } from '../support/muster.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

t.test(
  'services register prints exactly the services that it has registered, and names the one that fails',
  async t => {
    const agent = await startAgent(t, { dev: true })
    const script = { args: ['true'], interval: '1m' }
    const services = Array.from({ length: 100 }, (_, i) => ({
      name: `s${100 + i}`,
      ...(i === 40 && { check: script }),
    }))
    const directory = temporaryDirectory(t, { 'all.json': JSON.stringify({ services }) })
    const { code, out, err } = await muster(['services', 'register', directory], { agent })
    t.equal(code, 1)
    t.match(err, /^Error: cannot register the service s140: .*Scripts are disabled/)
    const registered = Object.keys((await (await agent.api('/v1/agent/services')).json()) as object).sort()
    t.equal(out, registered.map(name => `Registered service: ${name}\n`).join(''))
    t.ok(registered.includes('s139') && !registered.includes('s199'))
  },
)

t.test('services register and deregister work with an agent that allows few connections', async t => {
  const services = Array.from({ length: 100 }, (_, i) => ({ name: `s${100 + i}` }))
  const directory = temporaryDirectory(t, { 'all.json': JSON.stringify({ services }) })
  for (const limit of [2, 10]) {
    const conf = { 'limits.json': JSON.stringify({ limits: { http_max_conns_per_client: limit } }) }
    const agent = await startAgent(t, { conf })
    const out = services.map(({ name }) => `Registered service: ${name}\n`).join('')
    t.strictSame(await muster(['services', 'register', directory], { agent }), { code: 0, out, err: '' })
    const removal = await muster(['services', 'deregister', directory], { agent })
    t.strictSame(removal, { code: 0, out: out.replaceAll('Registered', 'Deregistered'), err: '' })
    t.strictSame(await (await agent.api('/v1/agent/services')).json(), {})
  }
})

t.test('services deregister prints exactly the services that it has deregistered', async t => {
  const services = Array.from({ length: 100 }, (_, i) => ({ name: `s${100 + i}` }))
  const directory = temporaryDirectory(t, { 'all.json': JSON.stringify({ services }) })
  const others = temporaryDirectory(t, { 'all.json': JSON.stringify({ services: services.toSpliced(40, 1) }) })
  const agent = await startAgent(t, { conf: { 'declared.json': JSON.stringify({ service: services[40] }) } })
  await muster(['services', 'register', others], { agent })
  const { code, out, err } = await muster(['services', 'deregister', directory], { agent })
  t.equal(code, 1)
  t.match(err, /s140.*declared\.json/)
  const remaining = (await (await agent.api('/v1/agent/services')).json()) as object
  const removed = services.filter(({ name }) => !(name in remaining))
  t.equal(out, removed.map(({ name }) => `Deregistered service: ${name}\n`).join(''))
  t.ok(!('s139' in remaining) && 's199' in remaining)
})

t.test('an interrupted services register or deregister prints all that it has changed', async t => {
  const services = Array.from({ length: 100 }, (_, i) => ({ name: `s${100 + i}` }))
  const directory = temporaryDirectory(t, { 'all.json': JSON.stringify({ services }) })
  for (const verb of ['register', 'deregister']) {
    const interrupted = new AbortController()
    const interrupt = () => (interrupted.abort(), {})
    const { port, requests } = await startApiStub(t, {
      'GET /v1/agent/services': { body: Object.fromEntries(services.map(({ name }) => [name, {}])) },
      'PUT /v1/agent/service/register': interrupt,
      ...Object.fromEntries(services.map(({ name }) => [`PUT /v1/agent/service/deregister/${name}`, interrupt])),
    })
    const { code, out, err } = await commandLine(['services', verb, directory], {
      port,
      interrupted: interrupted.signal,
    })
    t.strictSame([code, err], [1, 'Error: interrupted; only the services above were changed\n'])
    t.strictSame([out.match(/service: /g)?.length, requests.filter(one => one.startsWith('PUT')).length], [32, 32])
  }
})

t.test('an interruption ends services register although the agent does not respond', async t => {
  const interrupted = new AbortController()
  const server = http.createServer(() => {
    interrupted.abort()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => server.close())
  const { port } = server.address() as AddressInfo
  const args = ['services', 'register', '-name=a', '-token=t']
  t.match(await commandLine(args, { port, interrupted: interrupted.signal }), {
    code: 1,
    out: /^$/,
    err: /may have taken effect/,
  })
})

t.test('services deregister names each service of its files that the agent does not know', async t => {
  const directory = temporaryDirectory(t, { 'all.json': JSON.stringify({ services: [{ name: 'a' }, { name: 'b' }] }) })
  const { port } = await startApiStub(t, {
    'GET /v1/agent/services': { body: {} },
    'GET /v1/catalog/nodes': { body: [] },
  })
  t.strictSame(await commandLine(['services', 'deregister', directory], { port }), {
    code: 1,
    out: '',
    err: 'Error: found no service "a"\nError: found no service "b"\n',
  })
})
