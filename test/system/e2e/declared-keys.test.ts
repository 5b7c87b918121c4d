import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { program, startAgent, writeConf } from '../../support/agent-process.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const root = '11111111-1111-4111-8111-111111111111'

t.test('a single server with ACLs is ready once its keys exist, and shows values only with key:read', async t => {
  const directory = temporaryDirectory(t)
  for (let i = 0; i < 1000; i++) fs.writeFileSync(path.join(directory, String(i)), '')
  const kv = [
    { key: 'db/login', value: 'hunter2' },
    { prefix: 'many', directory },
    { key: 'ca', file: 'absent.pem' },
  ]
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root } }
  const agent = await startAgent(t, { conf: { 'acl.json': { acl }, 'kv.json': { kv } }, shortPaths: true })
  const as = async (token: string, target: string, init: RequestInit = {}): Promise<string> =>
    (await agent.api(target, { ...init, headers: { 'X-Consul-Token': token } })).text()
  await until('the agent is serving', async () => (await agent.api('/v1/agent/ready?level=serving')).ok)
  t.equal((JSON.parse(await as(root, '/v1/kv/many/?keys')) as string[]).length, 1000)
  const ready = await run(process.execPath, [program, 'ready', `-http-addr=127.0.0.1:${agent.http}`, `-token=${root}`])
  t.match(ready, { code: 0, err: /^Warning: conf.kv.json:\d+: the key "ca": .*absent.pem does not exist/ })

  const Rules = ['agent', 'node', 'service'].map(resource => `${resource}_prefix "" { policy = "write" }`).join('\n')
  await as(root, '/v1/acl/policy', { method: 'PUT', body: JSON.stringify({ Name: 'ops', Rules }) })
  const { SecretID: ops } = JSON.parse(
    await as(root, '/v1/acl/token', { method: 'PUT', body: '{"Policies": [{"Name": "ops"}]}' }),
  ) as { SecretID: string }
  const file = '/v1/agent/config/file?path=conf/kv.json'
  t.match(await as(root, file), 'hunter2')
  const abort = new AbortController()
  t.teardown(() => {
    abort.abort()
  })
  const log = await agent.api('/v1/agent/monitor?loglevel=debug', {
    headers: { 'X-Consul-Token': ops },
    signal: abort.signal,
  })
  await as(ops, '/v1/kv/db/login')
  for (const content of [
    { kv },
    '{ kv: [{ key: "db/login", value: hunter2 }] }',
    { kv: [{ key: 'db/login', vaule: 'hunter2' }] },
    '{ /* kv: [{ key: "db/login", value: "hunter2" }] */ }',
    { kv: [{ key: 'db/login', value: 'hunter2', flags: 1 }] },
  ]) {
    writeConf(path.join(agent.conf, 'kv.json'), content)
    const shown = [await as(ops, file), await as(ops, '/v1/agent/reload?format=json', { method: 'PUT' })]
    for (const target of [file, '/v1/agent/config', '/v1/agent/plan', '/v1/agent/problems', '/v1/agent/self'])
      shown.push(await as(ops, target))
    t.notMatch(shown.join(), /hunter2|db.login/)
  }
  let streamed = ''
  for await (const chunk of log.body ?? [])
    if ((streamed += Buffer.from(chunk as Uint8Array).toString()).includes('a key was written')) break
  t.match(streamed, /access denied by ACLs[^]*configuration error[^]*a key was written/)
  t.notMatch(streamed, /hunter2|db.login/)
  t.notMatch(agent.output(), 'hunter2')
  t.equal(await as(root, '/v1/kv/db/login?raw'), 'hunter2')
})
