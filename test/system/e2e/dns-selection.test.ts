import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { commandLine } from '../../support/command-line.js'
import { dig } from '../../support/dig.js'
import { blocksOf } from '../../support/shell-document.js'
import { until } from '../../support/until.js'

const example = (key: string): string =>
  blocksOf('docs/finding-services.md', 'json5').find(({ text }) => text.includes(key))?.text ?? ''

t.test("the manual's examples of prefer, serve_critical and weighted work, and explain shows them", async t => {
  const agent = await startAgent(t, {
    dev: true,
    flags: ['-node=self', '-auto-reload-config=false'],
    conf: { 'near.json5': example('prefer:') },
  })
  const cli = async (...args: readonly string[]): Promise<string> => (await commandLine(args, { port: agent.http })).out
  const put = (url: string, body?: object) => agent.api(url, { method: 'PUT', body: JSON.stringify(body) })
  const resolved = async (name: string): Promise<string> =>
    (await dig(agent, `${name}.service.consul`)).answer
      .map(record => record.at(-1))
      .sort()
      .join('')
  const problems = async (): Promise<string> => (await agent.api('/v1/agent/problems')).text()
  for (const Service of ['web', 'shop', 'cache', 'billing', 'mail', 'db']) {
    const Status = ['mail', 'db'].includes(Service) ? 'critical' : 'passing'
    const Locality = (zone: string) => ({ Region: 'eu-west', Zone: `eu-west-1${zone}` })
    for (const [n, zone] of [
      [2, 'a'],
      [3, 'b'],
    ] as const)
      await put('/v1/catalog/register', {
        Node: `n${n}`,
        Address: `10.0.0.${n}`,
        Locality: Locality(zone),
        Service: { Service, Tags: ['all', zone] },
        Check: { Name: Service, ServiceID: Service, Status },
      })
  }
  await put('/v1/agent/service/register', { Name: 'cache', Address: '10.0.0.1' })
  await until('the local cache is preferred', async () => (await resolved('cache')) === '1')
  t.strictSame(await Promise.all(['shop', 'web', 'billing', 'mail'].map(resolved)), ['2', '23', '23', ''])
  const leftOut = String.raw`\(SRV only: dns_config.prefer chooses the instances of this zone\)`
  t.match(
    await cli('explain', 'shop'),
    new RegExp(
      `on n3[^]*shop.service.consul ${leftOut}\n +all.shop.service.consul ${leftOut}\n +b.shop.service.consul\n`,
    ),
  )

  writeConf(path.join(agent.conf, 'critical.json5'), example('serve_critical:'))
  t.match(await cli('plan'), /dns_config\.serve_critical/)
  await cli('reload')
  await until('the setting is reloaded', async () => (await resolved('mail')) === '23')
  t.equal(await resolved('db'), '')
  t.match(await cli('explain', 'mail'), /2 of 2 instances, as a last resort\n[^]*Because: +no instance is healthy, and/)
  t.match(await problems(), /dns-serving-critical[^]*"mail"/)
  t.strictSame(await (await agent.api('/v1/health/service/mail?passing')).json(), [])
  await put('/v1/catalog/register', { Node: 'n4', Address: '10.0.0.4', Service: { Service: 'mail' } })
  t.notMatch(await problems(), 'dns-serving-critical')
  t.equal(await resolved('mail'), '4')

  const fail = (Node: string) =>
    put('/v1/catalog/register', {
      Node,
      SkipNodeUpdate: true,
      Check: { Name: 'web', ServiceID: 'web', Status: 'critical' },
    })
  await put('/v1/catalog/register', { Node: 'n4', Address: '10.0.0.4', Service: { Service: 'web', Tags: ['b'] } })
  await fail('n2')
  t.equal(await resolved('web'), '34')
  await fail('n3')
  t.equal(await resolved('web'), '234')
  const explained = await cli('explain', 'web')
  t.match(explained, /3 of 3 instances, 2 of them as a last resort\n[^]*Because: +fewer than 50% of the instances/)
  t.equal(explained.match(/ b\.web\.service/g)?.length, 1, 'half of the instances with that tag are healthy')
  t.match(await problems(), /dns-serving-critical[^]*"web"/)

  writeConf(path.join(agent.conf, 'weighted.json5'), example('weighted:'))
  await cli('reload')
  await put('/v1/catalog/register', {
    Node: 'n2',
    SkipNodeUpdate: true,
    Service: { Service: 'web', Weights: { Passing: 9, Warning: 0 } },
    Check: { Name: 'web', ServiceID: 'web', Status: 'warning' },
  })
  t.equal(await resolved('web'), '4')
  t.match(await cli('explain', 'web'), /draws by weight\n[^]*Weight: +0\n[^]*SRV only: its weight is 0[^]*Weight: +1\n/)
})
