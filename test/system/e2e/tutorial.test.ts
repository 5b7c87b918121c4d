import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { dig } from '../../support/dig.js'
import { muster } from '../../support/muster.js'
import { until } from '../../support/until.js'
import { startWebServer } from '../../support/web-server.js'

t.test('DNS reflects a service file as it is added, edited, broken, fixed and removed', async t => {
  const web = await startWebServer(t)
  const agent = await startAgent(t)
  const file = path.join(agent.conf, 'web3.json')
  const declaration = (port: number): string => `//web3.json
{
  service: {
    name: "web3",
    port: ${port},
    tags: ["rails"],
    check: { http: "http://127.0.0.1:${web.port}/", interval: "1s", timeout: "1s" },
  },
}
`
  t.match(agent.output(), /Node name: 'n1'/)
  t.match(agent.output(), /Datacenter: 'dc1'/)
  t.match(agent.output(), /Server: true/)
  t.match(agent.output(), /Client Addr: \[127\.0\.0\.1\]/)
  t.match(agent.output(), /Cluster Addr: 127\.0\.0\.1/)
  t.equal((await dig(agent, 'web3.service.consul', 'SRV')).status, 'NXDOMAIN', 'web3 is not registered yet')

  writeConf(file, declaration(8080))
  const srv = await until('web3 is in DNS', async () => {
    const { answer } = await dig(agent, 'web3.service.consul', 'SRV')
    return answer.length > 0 && answer
  })
  t.strictSame(srv, ['web3.service.consul. 0 IN SRV 1 1 8080 n1.node.dc1.consul.'])
  const tagged = await dig(agent, 'rails.web3.service.consul', 'A')
  t.strictSame(tagged.answer, ['rails.web3.service.consul. 0 IN A 127.0.0.1'])

  await web.close()
  await until(
    'the stopped web server is out of the answer',
    async () => (await dig(agent, 'web3.service.consul', 'SRV')).status === 'NXDOMAIN',
  )
  await web.open()
  await until('web3 is back in DNS', async () => (await dig(agent, 'web3.service.consul', 'SRV')).answer.length === 1)

  writeConf(file, declaration(9090))
  await until('the edit is live', async () =>
    (await dig(agent, 'web3.service.consul', 'SRV')).answer[0]?.includes(' 9090 '),
  )

  writeConf(file, '{ service: { name: "web3", prot: 80 ')
  const config = await until('the broken file is reported', async () => {
    const report = (await (await agent.api('/v1/agent/config')).json()) as { Files: { Path: string; State: string }[] }
    return report.Files.some(one => one.Path.endsWith('web3.json') && one.State === 'last-good') && report
  })
  t.ok(config)
  t.equal((await dig(agent, 'web3.service.consul', 'SRV')).answer.length, 1, 'a broken file removes nothing')
  const failedReload = await muster(['reload'], { agent })
  t.equal(failedReload.code, 1)
  t.match(failedReload.err, /web3\.json:1:\d+/)

  writeConf(file, declaration(9191))
  await until('the fixed file is live', async () =>
    (await dig(agent, 'web3.service.consul', 'SRV')).answer[0]?.includes(' 9191 '),
  )
  const reloaded = await muster(['reload'], { agent })
  t.equal(reloaded.code, 0, reloaded.err)

  fs.rmSync(file)
  await until(
    'the service of the removed file is gone',
    async () => (await dig(agent, 'web3.service.consul', 'SRV')).status === 'NXDOMAIN',
  )
  t.equal((await agent.stop('SIGTERM')) === null, false, 'the agent exits with a code')
})
