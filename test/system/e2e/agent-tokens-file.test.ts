import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'
import { until } from '../../support/until.js'

const root = 'c0ffee00-0000-4000-8000-000000000001'

void t.test('muster acl agent-tokens prints a config with valid tokens, even for a node name with dots', async t => {
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root } }
  const node = 'Web-1.example.com'
  const agent = await startAgent(t, {
    flags: [`-node=${node}`],
    conf: { 'agent.json': { acl }, 'web.json': { service: { name: 'web' } } },
  })
  const run = (...args: string[]) => muster(args, { agent, env: { CONSUL_HTTP_TOKEN: root } })
  const print = async (...args: string[]) => (await run('acl', 'agent-tokens', `-node=${node}`, ...args)).out
  const statusOf = async (file: string) =>
    (await agent.api('/v1/acl/token/self', { headers: { 'X-Consul-Token': /"agent": "(.*)"/.exec(file)?.[1] ?? '' } }))
      .status

  const file = await print()
  fs.writeFileSync(path.join(agent.conf, 'tokens.json'), file)
  await until('the node and its service are synced', async () => (await run('reload')).code === 0)
  t.equal((await run('ready')).err, '', 'nothing is denied')
  t.equal(await print(), file, 'a second run prints the same tokens')
  t.not((await run('acl', 'agent-tokens', '-node=web-1.example.com')).out, file, 'other nodes get other tokens')

  const Description = `DNS of ${node} in dc1 (muster acl agent-tokens)`
  await run('acl', 'token', 'create', `-description=${Description}`, '-templated-policy=builtin/dns')
  t.match(await run('acl', 'agent-tokens', `-node=${node}`), { code: 0, err: /^Warning: .* not bound .* -bind\n$/ })
  t.match(await run('acl', 'agent-tokens', `-node=${node}`, '-bind'), { code: 0, err: /^$/ })
  t.equal((await run('acl', 'token', 'list')).out.match(/Bound Node: +Web-1/g)?.length, 4)

  const replaced = await print('-replace')
  t.strictSame([await statusOf(file), await statusOf(replaced)], [403, 200])
  t.match(await run('acl', 'agent-tokens'), { code: 0 })
  fs.writeFileSync(path.join(agent.conf, 'tokens.json'), replaced)
  await until('the log warns that the file is overridden', () =>
    agent.output().includes('overrides the configured token'),
  )
  t.matchStrict(await run('acl', 'agent-tokens', '-node='), { code: 1, out: '', err: /-node is empty/ })

  await t.test('acl token create -token-sink-file writes the secret to a file instead of printing it', async t => {
    const sink = path.join(agent.directory, 'app.token')
    const create = (file: string) => run('acl', 'token', 'create', '-service-identity=app', `-token-sink-file=${file}`)
    t.match(await create(sink), { code: 0, out: /SecretID: +<hidden>/ })
    t.equal(fs.statSync(sink).mode & 0o777, 0o600)
    t.match(await muster(['acl', 'token', 'read', '-self', `-token-file=${sink}`], { agent }), { code: 0, out: /app/ })
    const before = (await run('acl', 'token', 'list')).out
    t.match(await create(`${sink}/below`), { code: 1, err: /^Cannot write .*below/ })
    t.equal((await run('acl', 'token', 'list')).out, before, 'a failed write leaves no token behind')
  })
})
