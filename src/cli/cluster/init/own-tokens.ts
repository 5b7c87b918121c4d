import type { TokenJson } from '../../../model/api/acl.js'
import { prepareAgentTokens } from '../../acl/agent-token-specs.js'
import { putObject } from '../../acl/api.js'
import { agentIdentity } from '../../api/agent-self.js'
import type { ApiClient } from '../../api/client.js'
import type { InitTokens } from './init-file.js'

/**
 * Creates the tokens whose secrets the agent already has in its file. Until then its DNS responds with SERVFAIL, where
 * an agent without a DNS token would deny that any service exists.
 */
export async function createOwnTokens(admin: ApiClient, secrets: InitTokens): Promise<void> {
  const { node, datacenter } = await agentIdentity(admin)
  const since = Date.parse((await admin.get<TokenJson>('/v1/acl/token/self')).CreateTime)
  const existing = await admin.get<readonly TokenJson[]>('/v1/acl/tokens')
  // Older tokens are from a snapshot or an earlier set-up, and have other secrets. If the clock has been
  // set back since the set-up, a token that has replaced one of ours seems older too, so all tokens count.
  // eslint-disable-next-line no-restricted-syntax -- The agent runs on this machine, and this detects such a jump.
  const wasSetBack = since > Date.now()
  const current = existing.filter(({ CreateTime }) => wasSetBack || Date.parse(CreateTime) >= since)
  // The DNS token is last in the list, and the most urgent.
  for (const { kind, description, links } of (await prepareAgentTokens(admin, node, datacenter)).toReversed()) {
    // If the token has been replaced since, the secret in the file must stay invalid.
    if (secrets[kind] === '' || current.some(({ Description }) => Description === description)) continue
    if (await isKnown(admin, secrets[kind])) continue
    const binding = { BoundNode: node, BoundDatacenter: datacenter }
    await putObject(admin, '/v1/acl/token', { Description: description, SecretID: secrets[kind], ...links, ...binding })
  }
  // Retries the denied syncs at once. An invalid file is no reason to fail now.
  await admin.request('PUT', '/v1/agent/reload')
}

const isKnown = async (client: ApiClient, secret: string): Promise<boolean> =>
  (await client.withToken(secret).request('GET', '/v1/acl/token/self')).status === 200
