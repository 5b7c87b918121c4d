import t from 'tap'
import { startAgent } from '../support/agent-process.js'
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
