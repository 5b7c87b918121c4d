// @requires haproxy nginx promtool unshare root
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'
import { run } from '../../support/run.js'
import { until } from '../../support/until.js'

const agent = await startAgent(t)
const output = (name: string): string => path.join(agent.directory, `${name}.json`)

/** The block in the template's comment, with paths of the test and without its command. */
function declarationOf(name: string): string {
  const source = path.resolve(`conf.example/templates/${name}.ctmpl`)
  return (/^template \{$[^]*?^\}$/m.exec(fs.readFileSync(source, 'utf8'))?.[0] ?? '')
    .replace(/source .*/, `source = "${source}"`)
    .replace(/destination .*/, `destination = "${output(name)}"`)
    .replace(/command .*/, '')
}

const services = [
  { Service: 'shop', ID: 'shop 1', Port: 8080, Weights: { Passing: 900, Warning: 1 }, Meta: { metrics_port: '9100' } },
  { Service: 'shop', ID: 'shop/1', Port: 8080, Address: '2001:db8::1' },
  { Service: 'Shop', ID: 'upper', Port: 8081, Priority: 2 },
  { Service: 'spare', Port: 8082, Priority: 2 },
  { Service: 'spare', ID: 'portless-spare' },
  { Service: 'portless' },
  { Service: 'odd name"', Port: 80 },
  { Service: 'x'.repeat(1024), Port: 80 },
  ...['a; b', '192.0.2.2:81', '[::1]', ':', 'fe80::1%eth0', '999.0.0.1', '-', '..', 'no-such-host.invalid'].map(
    Address => ({ Service: 'odd', ID: Address, Port: 80, Address }),
  ),
  { Service: 'odd', ID: 'long label', Port: 80, Address: 'z'.repeat(64) },
  { Service: 'odd', ID: `"\n${'y'.repeat(1000)}`, Port: 80, Weights: { Passing: 1e15, Warning: 0 } },
  { Service: 'odd', ID: 'weightless', Port: 80, Weights: { Passing: 0, Warning: 0 } },
]

t.test('HAProxy, nginx and Prometheus accept the example templates, even with malformed service addresses', async t => {
  for (const service of services) {
    const body = JSON.stringify({ Node: 'far', Address: '192.0.2.1', Service: { ...service, Tags: ['lb', 'metrics'] } })
    t.equal((await agent.api('/v1/catalog/register', { method: 'PUT', body })).status, 200)
  }
  await agent.api('/v1/kv/nginx/listen', { method: 'PUT', body: `unix:${agent.directory}/nginx.sock` })
  const names = ['haproxy', 'nginx', 'prometheus', 'hosts']
  writeConf(path.join(agent.conf, 'templates.hcl'), names.map(declarationOf).join('\n'))
  const status = await until('the templates have rendered', async () => {
    const { out } = await muster(['template', 'status'], { agent })
    return out.match(/State: +(ok|failed)/g)?.length === names.length && out
  })
  t.notMatch(status, /failed/)
  t.match(
    fs.readFileSync(output('haproxy'), 'utf8'),
    /backend service_shop\n.*\n +server shop_1_0 192.0.2.1:8080 weight 256\n +server shop_1_1 2001:db8::1:8080/,
  )
  t.match(fs.readFileSync(output('nginx'), 'utf8'), 'server [2001:db8::1]:8080 weight=1;')
  t.match(fs.readFileSync(output('haproxy'), 'utf8'), ':8081 weight 1 backup\n')
  t.match(fs.readFileSync(output('nginx'), 'utf8'), /:8081 weight=1 backup;[^]*:8082 weight=1;/)

  const config = path.join(agent.directory, 'prometheus.yml')
  fs.writeFileSync(
    config,
    `scrape_configs: [{job_name: muster, file_sd_configs: [{files: ["${output('prometheus')}"]}]}]`,
  )
  const discovered = await run('promtool', ['check', 'service-discovery', '--timeout=2s', config, 'muster'])
  for (const target of ['192.0.2.1:9100', '[2001:db8::1]:8080']) t.match(discovered.out, `"instance": "${target}"`)

  const lookupScript = 'mount --bind "$0" /etc/hosts && getent -s files hosts far.node.consul shop.service.consul'
  const { out } = await run('unshare', ['--mount', 'sh', '-c', lookupScript, output('hosts')])
  t.match(out, /^192.0.2.1 +far.node.consul\n2001:db8::1 +shop.service.consul/)

  for (const name of ['haproxy/bind', 'nginx/listen'])
    await agent.api(`/v1/kv/${name}`, { method: 'PUT', body: 'no such thing' })
  await t.resolves(
    until(
      'HAProxy and nginx reject the new files',
      async () => (await muster(['template', 'status'], { agent })).out.match(/the check exited with 1/g)?.length === 2,
    ),
  )
})
