import t from 'tap'
import { formatJoinString, newJoinSecret } from '../../../src/model/acl/join-string.js'
import { startAgent } from '../../support/agent-process.js'
import { musterProcess } from '../../support/muster.js'
import { until } from '../../support/until.js'

const joinToken = formatJoinString({ server: false, ca: 'A'.repeat(43), secret: newJoinSecret(), addresses: [] })
const ownToken = 'c0ffee00-0000-4000-8000-000000000001'

void t.test("an error of the API quotes neither a join token nor the agent's own token", async t => {
  const agent = await startAgent(t, { conf: { 'agent.json': { acl: { tokens: { agent: ownToken } } } } })
  for (const [method, path] of [
    ['GET', '/v1/agent/service/'],
    ['PUT', '/v1/agent/check/pass/'],
  ] as const) {
    const errorFor = async (id: string) => (await agent.api(path + id, { method })).text()
    t.match(await errorFor(joinToken), 'muster1_client_<hidden>', path)
    t.match(await errorFor(ownToken), '<hidden>', path)
  }
})

for (const [what, settings] of [
  ["the agent's own token", { join_token_file: `/${ownToken}`, acl: { tokens: { agent_recovery: ownToken } } }],
  ['a token in place of its join_token_file', { join_token_file: ownToken }],
] as const)
  void t.test(`the reason why an agent is not ready does not quote ${what}`, async t => {
    const agent = await startAgent(t, { conf: { 'agent.json': settings } })
    const reason = await until('the agent has missed the file', async () => {
      const text = await (await agent.api('/v1/agent/ready')).text()
      return /<hidden>|c0ffee/.test(text) && text
    })
    t.notMatch(reason, ownToken)
  })

void t.test('the error of a command does not quote a join token', async t => {
  t.match(await musterProcess(['kv', 'get', `-token-file=${joinToken}`, 'key']), { err: 'muster1_client_<hidden>' })
})
