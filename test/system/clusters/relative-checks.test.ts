import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import t, { type Test } from 'tap'
import { loopbackHost } from '../../support/agent-host.js'
import { newCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

async function listen(t: Test, host: string): Promise<number> {
  const server = createServer((_, response) => response.end()).listen(0, host)
  t.teardown(() => server.close())
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}

void t.test('checks follow the port of their service and the address of their node', async t => {
  const cluster = newCluster(t)
  const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1 })).start()
  const client = await cluster.add({ name: 'c1', role: 'client', flags: [`-retry-join=${server.address}`] })
  const port = await listen(t, client.address)
  const onLoopback = await listen(t, '127.0.0.1')
  const check = { http: '/health', interval: '1s', timeout: '1s' }
  const declare = (port: number) => {
    client.write('web.json', { service: { name: 'web', port, check, tags_from_checks: { up: check } } })
    server.write('nodes.json', {
      nodes: [{ name: 'far', address: client.address, service: { name: 'external', port, check } }],
    })
  }
  const waitFor = (names: readonly string[], status: string, target: string) =>
    until(`${names.join()} are ${status} at ${target}`, async () => {
      const all = await server.get<{ ServiceName: string; Status: string; Output: string }[]>(
        `/v1/health/state/${status}`,
      )
      return names.every(name => all.some(one => one.ServiceName === name && one.Output.includes(target)))
    })
  const hasTag = async () => (await server.dig('up.web.service.consul')).answer.length === 1

  declare(port)
  await client.start()
  const file = path.join(client.conf, 'web.json')
  await client.put('/v1/agent/service/register', { Name: 'api', Port: port, Check: { TCP: true, Interval: '1s' } })
  await waitFor(['web', 'external', 'api'], 'passing', `${client.address}:${port}`)
  await until('the check of the tag passes', hasTag)
  t.match(await client.cli('check', file), { code: 2, err: /^Assuming that DNS serves this node as 127\.0\.0\.1;/ })
  t.match(await client.cli('check', `-advertise=${client.address}`, file), { code: 0, err: /^$/ })

  declare(onLoopback)
  await waitFor(['web', 'external'], 'critical', `${client.address}:${onLoopback}`)
  declare(port)
  await waitFor(['web'], 'passing', `${client.address}:${port}`)

  await client.stop()
  client.host = await loopbackHost()
  await client.start()
  t.ok(await waitFor(['web', 'api'], 'critical', `${client.address}:${port}`))
})
