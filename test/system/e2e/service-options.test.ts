import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { dig } from '../../support/dig.js'
import { muster } from '../../support/muster.js'

const locality = { region: 'eu', zone: 'eu-1' }
const Locality = { Region: 'eu', Zone: 'eu-1' }
const Ports = [
  { Name: 'http', Port: 80, Default: true },
  { Name: 'metrics', Port: 90, Default: false },
]
const options = { Port: 80, Ports, Locality, Priority: 2 }
const hcl = `service {
  name = "web"
  priority = 2
  locality { region = "eu", zone = "eu-1" }
  ports = [{ name = "http", port = 80, default = true }, { name = "metrics", port = 90 }]
}`

t.test('named ports, locality and priority of a service survive a snapshot restore and a restart', async t => {
  const flags = ['-auto-reload-config=false']
  let agent = await startAgent(t, { conf: { 'agent.json': { node_name: 'n1', locality }, 'web.hcl': hcl }, flags })
  const get = async (url: string): Promise<unknown> => (await agent.api(url)).json()
  const put = async (url: string, body: unknown): Promise<string> => {
    const response = await agent.api(url, { method: 'PUT', body: JSON.stringify(body) })
    return `${response.status} ${await response.text()}`.trim()
  }
  const external = { Node: 'far', Address: '192.0.2.9', PeerName: '', Locality }
  t.equal(await put('/v1/agent/service/register', { Name: 'api', Ports, Locality, Priority: 2 }), '200')
  t.equal(
    await put('/v1/catalog/register', { ...external, Service: { Service: 'ext', ...options, Port: 0 } }),
    '200 true',
  )
  t.match(
    await put('/v1/txn', [{ Service: { Verb: 'set', Node: 'far', Service: { Service: 'txn', ...options } } }]),
    /^200/,
  )
  const file = path.join(agent.directory, 'cli.hcl')
  writeConf(file, hcl.replace('"web"', '"cli"'))
  t.equal((await muster(['services', 'register', file], { agent })).code, 0)

  const snapshot = await (await agent.api('/v1/snapshot')).arrayBuffer()
  await put('/v1/catalog/deregister', { Node: 'far' })
  t.equal((await agent.api('/v1/snapshot', { method: 'PUT', body: snapshot })).status, 200)
  await agent.stop()
  agent = await agent.restart()

  for (const name of ['web', 'api', 'cli', 'ext', 'txn']) {
    t.hasStrict(await get(`/v1/health/service/${name}`), [{ Node: { Locality }, Service: options }], name)
    t.hasStrict(await get(`/v1/catalog/service/${name}`), [
      { ServicePort: 80, ServicePorts: Ports, ServiceLocality: Locality, ServicePriority: 2 },
    ])
    t.match((await dig(agent, `${name}.service.metrics.port.consul`, 'SRV')).answer, [/SRV 2 1 90 /])
  }
  t.hasStrict(await get('/v1/agent/services'), { web: options, api: options })

  await t.test('?filter expressions select service instances by ports, priority and peer name', async t => {
    const cases = [
      ['health/service/web', 'Service.Ports.Name == metrics and Service.Priority == 2', 1],
      ['health/service/web', 'Service.Ports.Port == 91', 0],
      ['health/service/web', 'Node.PeerName == "" and Service.PeerName == ""', 1],
      ['health/service/consul', 'Service.Priority == 1', 1],
      ['catalog/service/web', 'ServicePorts is not empty', 1],
      ['catalog/service/web', 'ServicePriority == 1', 0],
    ] as const
    for (const [route, filter, length] of cases)
      t.equal(((await get(`/v1/${route}?filter=${encodeURIComponent(filter)}`)) as unknown[]).length, length, filter)
  })

  await t.test('/v1/catalog/register rejects a zone without a region, a PeerName, and a Port not in Ports', async t => {
    t.equal(
      await put('/v1/catalog/register', { ...external, Locality: { Zone: 'a' } }),
      '400 zone cannot be set without region',
    )
    t.match(await put('/v1/catalog/register', { ...external, PeerName: 'other' }), /^400 .*no cluster peering/)
    t.match(
      await put('/v1/catalog/register', { ...external, Service: { Service: 'x', Ports, Port: 81 } }),
      /^400 port is 81/,
    )
  })

  await t.test('a changed named port appears in muster plan and reaches DNS after a reload', async t => {
    writeConf(path.join(agent.conf, 'web.hcl'), hcl.replace('90', '91').replace('eu-1', 'eu-2'))
    t.match(
      (await muster(['plan'], { agent })).out,
      /~ service web .*\n {4}ports: http=80 \(default\), metrics=90 -> http=80 \(default\), metrics=91\n {4}locality: eu\/eu-1 -> eu\/eu-2\n/,
    )
    await muster(['reload'], { agent })
    t.match((await dig(agent, '_metrics._tcp.web.service.consul', 'SRV')).answer, [/SRV 2 1 91 /])
  })
})
