import { createServer } from 'node:http'
import path from 'node:path'
import t, { type Test } from 'tap'
import { startAgent, writeConf, type AgentProcess } from '../../support/agent-process.js'
import { dig } from '../../support/dig.js'
import { listening } from '../../support/listening.js'
import { muster } from '../../support/muster.js'
import { blocksOf } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
import { startWebServer } from '../../support/web-server.js'

/** Returns the example of the manual that starts with the comment `// conf/NAME`. */
function example(name: string): string {
  const block = blocksOf('docs/services-and-checks.md', 'json5').find(({ text }) => text.startsWith(`// conf/${name}`))
  if (block === undefined) throw new Error(`the manual has no example ${name}`)
  return block.text
}

const lookup = async (agent: AgentProcess, name: string, type = 'A'): Promise<string> =>
  (await dig(agent, `${name}.consul`, type)).answer.map(record => record.split(' ').slice(4).join(' ')).join()

async function resolves(t: Test, agent: AgentProcess, name: string, expected: string): Promise<void> {
  await until(`${name} resolves to "${expected}"`, async () => (await lookup(agent, name)) === expected)
  t.pass(`${name} resolves to "${expected}"`)
}

const put = (agent: AgentProcess, url: string, body?: unknown): Promise<Response> =>
  agent.api(url, { method: 'PUT', body: JSON.stringify(body) })

t.test('the documented examples of named ports, priority and HTTP check "expect" control DNS answers', async t => {
  let status = 'UP'
  const server = createServer((_request, response) => {
    response.writeHead(401, { 'content-type': 'application/json' })
    response.end(JSON.stringify({ status, note: 'READY', db: { replicas: [{ lag: 0 }] } }))
  })
  const billing = example('billing.json5').replace(':8080/', `:${await listening(t, server)}/`)
  const conf = {
    'api.json5': example('api.json5'),
    'mail.json5': example('mail.json5'),
    'billing.json5': billing,
  }
  const agent = await startAgent(t, { conf, dev: true })

  for (const name of ['_metrics._tcp.api.service', 'api.service.metrics.port'])
    t.match(await lookup(agent, name, 'SRV'), /^1 1 9090 /)

  for (const id of ['mail-1', 'mail-2']) await put(agent, `/v1/agent/check/pass/service:${id}`)
  t.equal(await lookup(agent, 'mail.service'), '192.0.2.1')
  t.match(await lookup(agent, 'mail.service', 'SRV'), /^1 1 25 c0000201\S+,2 1 25 c0000202\S+$/)
  await put(agent, '/v1/agent/check/fail/service:mail-1')
  t.equal(await lookup(agent, 'mail.service'), '192.0.2.2')

  await resolves(t, agent, 'billing.service', '127.0.0.1')
  status = 'DOWN'
  await resolves(t, agent, 'billing.service', '')
  t.match(await (await agent.api('/v1/agent/checks')).json(), {
    'service:billing': { Output: 'expected json /status to be "UP", found "DOWN"', Expect: { MaxLatency: '2s' } },
  })
})

t.test('tags_from_checks moves primary.db.service.consul to the new primary after a failover', async t => {
  const first = await startWebServer(t)
  const second = await startWebServer(t)
  second.status = 503
  const file = (n: number, port: number): string =>
    example('db.json5')
      .replace(':8008/', `:${port}/`)
      .replace('"2s"', '"1s"')
      .replace('name: "db",', `name: "db", id: "db-${n}", address: "192.0.2.${n}",`)
      .replace(/check: .*/, 'check: { ttl: "1h", status: "passing" },')
  let agent = await startAgent(t, {
    conf: { 'db-1.json5': file(1, first.port), 'db-2.json5': file(2, second.port) },
    flags: ['-auto-reload-config=false'],
  })
  const get = async (url: string): Promise<unknown> => (await agent.api(url)).json()
  await resolves(t, agent, 'primary.db.service', '192.0.2.1')
  t.equal((await lookup(agent, 'db.service')).split(',').length, 2, 'a failing tag check does not affect health')
  t.strictSame(Object.keys((await get('/v1/agent/checks')) as object), ['service:db-1', 'service:db-2'])

  // Counting requests instead of seconds: by its second request, a check has reported the first.
  ;[first.status, second.status, first.requests, second.requests] = [503, 200, 0, 0]
  await until('one interval has passed', () => first.requests >= 2 && second.requests >= 2)
  t.equal(await lookup(agent, 'primary.db.service'), '192.0.2.2')
  t.match(await get('/v1/agent/service/db-1'), { TagsFromChecks: { primary: { Status: 'critical', Output: '503' } } })
  t.match(await get('/v1/health/checks/db'), [{ ServiceID: 'db-1' }, { ServiceTags: ['primary'] }])

  const changed = file(2, second.port).replace('5432', '5433')
  writeConf(path.join(agent.conf, 'db-2.json5'), changed)
  await muster(['reload'], { agent })
  t.match(await lookup(agent, 'primary.db.service', 'SRV'), /^1 1 5433 /, 'a reload retains the tag')

  const cli = path.join(agent.directory, 'cache.json5')
  writeConf(cli, changed.replace('name: "db", id: "db-2"', 'name: "cache"'))
  t.equal((await muster(['services', 'register', cli], { agent })).code, 0)
  await resolves(t, agent, 'primary.cache.service', '192.0.2.2')

  await agent.stop('SIGKILL')
  second.status = 503
  agent = await agent.restart()
  for (const name of ['db', 'cache'])
    t.equal(await lookup(agent, `primary.${name}.service`), '', 'absent after a restart')
  second.status = 200
  for (const name of ['db', 'cache']) await resolves(t, agent, `primary.${name}.service`, '192.0.2.2')

  writeConf(path.join(agent.conf, 'db-2.json5'), changed.replace('primary: {', 'leader: {'))
  t.match((await muster(['plan'], { agent })).out, '    tags_from_checks: primary (http) -> leader (http)\n')
  await muster(['reload'], { agent })
  t.equal(await lookup(agent, 'primary.db.service'), '')
  await resolves(t, agent, 'leader.db.service', '192.0.2.2')

  const script = { name: 'x', tags_from_checks: { a: { args: ['true'], interval: '1s' } } }
  t.match(await (await put(agent, '/v1/agent/service/register', script)).text(), 'Scripts are disabled')
  writeConf(path.join(agent.conf, 'x.json'), { service: script })
  t.match((await muster(['reload'], { agent })).err, /x\.json:\d+:\d+ error scripts-disabled/)
  t.equal((await agent.api('/v1/agent/service/x')).status, 404)
})
