import { chunks } from '../../lib/data/chunks.js'
import { boolean, object, orElse, string } from '../../lib/json/decoders.js'
import { items, RpcMethod, type RpcRequirements, type RpcServer } from '../rpc/index.js'
import { openToAgents } from '../rpc-requirements.js'
import type { ServerPool } from './server-pool.js'

/*
 * The RPC with which a client agent finds the tokens in its configuration that the servers do not know. Unlike the
 * resolution of a token, it covers many tokens at once, and transfers no rules.
 */

/**
 * Returns for each secret whether its token was deleted, has expired or never existed. Rejects if that cannot be told,
 * as without a leader. Takes at most {@link maxTokensPerLookup} secrets.
 */
export type AreTokensUnknown = (secrets: readonly string[]) => Promise<readonly boolean[]>

export const maxTokensPerLookup = 128
/** In a secondary datacenter, each token may need a request to the primary. */
const maxConcurrentLookups = 16
const timeoutMs = 10_000

const method = new RpcMethod(
  'acl/unknown-tokens',
  object({ secrets: items(string, maxTokensPerLookup) }),
  object({ areUnknown: items(orElse(boolean, false), maxTokensPerLookup) }),
)
/** The agent's own token may be among the unknown ones, so the RPC cannot require it. */
const access: RpcRequirements = { ...openToAgents, rejectDuringFailover: true }

export const lookUpLocally =
  (isUnknown: (secret: string) => Promise<boolean>): AreTokensUnknown =>
  async secrets => {
    const results: boolean[] = []
    for (const chunk of chunks(secrets, maxConcurrentLookups))
      results.push(...(await Promise.all(chunk.map(isUnknown))))
    return results
  }

export function registerUnknownTokensHandler(server: RpcServer, areUnknown: AreTokensUnknown): void {
  method.handle(server, access, async ({ secrets }) => ({ areUnknown: await areUnknown(secrets) }))
}

export const lookUpAtServer =
  (pool: Pick<ServerPool, 'call'>): AreTokensUnknown =>
  async secrets => {
    const response = await method.callServer(pool, { secrets }, { timeout: timeoutMs, mayRetry: true, mayDefer: true })
    return response.areUnknown.slice(0, secrets.length)
  }
