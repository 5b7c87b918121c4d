import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const management = '11111111-1111-4111-8111-111111111111'
const previous = '22222222-2222-4222-8222-222222222222'
const next = '33333333-3333-4333-8333-333333333333'

t.test('a changed secret_file of an ACL token declared in the config takes effect at the next reload', async t => {
  const file = path.join(temporaryDirectory(t), 'worker.token')
  fs.writeFileSync(file, previous, { mode: 0o600 })
  const declared = {
    policies: [{ name: 'worker', rules: 'key_prefix "jobs/" { policy = "write" }' }],
    tokens: [{ name: 'worker', secret_file: file, policies: ['worker'] }],
  }
  const tokens = { initial_management: management, agent: management }
  const agent = await startAgent(t, {
    conf: { 'acl.json': { acl: { enabled: true, default_policy: 'deny', tokens, declared } } },
  })
  const status = async (secret: string): Promise<number> =>
    (await agent.api('/v1/kv/jobs/1', { method: 'PUT', body: 'x', headers: { 'X-Consul-Token': secret } })).status
  await until('the token is accepted', async () => (await status(previous)) === 200)
  fs.writeFileSync(file, next)
  t.match(await muster(['reload', `-token=${management}`], { agent }), { code: 0 })
  // Without a reload the file is read once a minute.
  await until('the new secret is accepted', async () => (await status(next)) === 200, 30_000)
  t.equal(await status(previous), 403)
})
