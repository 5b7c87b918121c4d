import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { dig } from '../../support/dig.js'
import { muster } from '../../support/muster.js'
import { startEngine } from '../../support/scripted-engine.js'
import { until } from '../../support/until.js'
import { startWebServer } from '../../support/web-server.js'

const root = '10000000-0000-4000-8000-000000000001'
const sourceToken = '10000000-0000-4000-8000-000000000002'

t.test('a Docker container appears in DNS only if the ACL token in sources.docker.token may register it', async t => {
  const engine = await startEngine(t)
  const web = await startWebServer(t)
  const labels = { 'muster.name': 'web', 'muster.check.http': '/', 'muster.check.interval': '1s' }
  engine.start('web-1', { labels, ports: { '80/tcp': [web.port] }, health: 'healthy' })
  engine.start('db-1', { labels: { 'muster.name': 'db' } })
  engine.start('typo', { labels: { 'muster.nmae': 'x' } })
  const tokens = { initial_management: root, agent: root, dns: root, config_file_service_registration: root }
  const acl = { enabled: true, default_policy: 'deny', tokens }
  const conf = { 'acl.json': { acl }, 'docker.json': { sources: { docker: {} } } }
  const agent = await startAgent(t, { conf, env: { DOCKER_HOST: engine.host } })
  const api = async (path: string, body?: object, token = root) => {
    const write = body && { method: 'PUT', body: JSON.stringify(body) }
    return (await agent.api(path, { headers: { 'x-consul-token': token }, ...write })).text()
  }
  const run = async (...args: string[]) => (await muster(args, { agent, env: { CONSUL_HTTP_TOKEN: root } })).out
  t.match(
    await api('/v1/agent/sync'),
    /"Origin":"docker:web-1".*set it as sources.docker.token/,
    'the token for config files does not apply to containers',
  )

  await api('/v1/acl/policy', {
    Name: 'web',
    Rules: 'service "web" { policy = "write" } agent "n1" { policy = "read" }',
  })
  await api('/v1/acl/token', { SecretID: sourceToken, Policies: [{ Name: 'web' }] })
  writeConf(`${agent.conf}/docker.json`, { sources: { docker: { token: sourceToken } } })
  const srvRecords = async (name: string) => (await dig(agent, `${name}.service.consul`, 'SRV')).answer.join()
  t.match(await until('web is in DNS', () => srvRecords('web')), ` ${web.port} n1.node.`)
  t.equal(await srvRecords('db'), '', 'the token decides which names containers may use')
  t.match(await run('services'), /web:web-1 .*docker:web-1/)
  t.match(await run('doctor'), /ok +docker: 2 services from the engine at unix:.*\nbad +docker: docker:typo: .*"nmae"/)
  t.notMatch(await api('/v1/agent/sources', undefined, sourceToken), /typo|nmae/)
  for (const path of ['/v1/agent/self', '/v1/agent/config']) t.notMatch(await api(path), sourceToken)

  await engine.close()
  await until('the engine metric is 0', async () => /^consul_sources_docker_up 0$/m.test(await api('/metrics')))
  t.match(await run('doctor'), /bad +docker: the engine at .* is unreachable since .*, leaving 2 services as last seen/)
  t.not(await srvRecords('web'), '')
  await engine.listen()
  engine.exit('web-1')
  await until('web has left DNS', async () => (await srvRecords('web')) === '')
  t.notMatch(agent.output(), sourceToken)
})
