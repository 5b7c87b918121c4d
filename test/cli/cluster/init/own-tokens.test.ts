import t from 'tap'
import { createOwnTokens } from '../../../../src/cli/cluster/init/own-tokens.js'
import { agentTokenDescription } from '../../../../src/model/acl/agent-token-names.js'
import { clientOf } from '../../../support/api-client.js'
import { startApiStub } from '../../../support/api-stub.js'

void t.test('muster init does not revive a token that was replaced after the clock was set back', async t => {
  const inDays = (days: number): string => new Date(Date.now() + days * 86_400_000).toISOString()
  const replacement = {
    Description: agentTokenDescription('dns', 'n1', 'dc1', 'acl agent-tokens'),
    CreateTime: inDays(-1),
  }
  const selves = [{ body: { CreateTime: inDays(30) } }]
  const { port, requests } = await startApiStub(t, {
    'GET /v1/agent/self': { body: { Config: { NodeName: 'n1', Datacenter: 'dc1' } } },
    'GET /v1/acl/token/self': () => selves.shift() ?? { status: 403 },
    'GET /v1/acl/tokens': { body: [replacement] },
    'PUT /v1/acl/policy': { body: {} },
    'PUT /v1/acl/token': { body: {} },
  })
  const admin = clientOf(port)
  await createOwnTokens(admin, { management: '', agent: '', config_file_service_registration: '', dns: 'revoked' })
  t.notMatch(requests.join(), 'revoked')
})
