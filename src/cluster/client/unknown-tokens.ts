import { chunks } from '../../lib/data/chunks.js'
import { MusterError } from '../../lib/errors.js'
import { MessageReader, type RpcRequirements, type RpcServer } from '../rpc/index.js'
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

const method = 'acl/unknown-tokens'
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
  server.handle(method, access, async body => {
    const secrets = new MessageReader(body, 'a list of tokens').list('secrets', maxTokensPerLookup, readSecret)
    return { areUnknown: await areUnknown(secrets) }
  })
}

export const lookUpAtServer =
  (pool: Pick<ServerPool, 'call'>): AreTokensUnknown =>
  async secrets => {
    const response = await pool.call(method, { secrets }, { timeout: timeoutMs, mayRetry: true, mayDefer: true })
    return new MessageReader(response, 'the states of tokens').list('areUnknown', secrets.length, item => item === true)
  }

function readSecret(value: unknown): string {
  if (typeof value === 'string') return value
  throw new MusterError('CLUSTER_MESSAGE', 'a token in a list of tokens is not a string', { status: 400 })
}
