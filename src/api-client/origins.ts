import { jsonOf } from './response.js'
import type { AgentClient, ApiQuery } from './types.js'
import type { DeclaredListJson } from '../model/api/catalog.js'

/**
 * Returns the positions at which the servers' files declare objects, by ID. Consul declares none.
 * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
 */
export async function readOrigins(
  client: AgentClient,
  type: 'key' | 'query' | 'node',
  query: ApiQuery,
): Promise<ReadonlyMap<string, string>> {
  const origins = new Map<string, string>()
  for (let after: string | undefined; ;) {
    const response = await client.request('GET', `/v1/declared/${type}`, { ...query, after })
    if (response.status === 404) return origins
    const { Objects, More } = jsonOf<DeclaredListJson>(response)
    for (const { ID, Origin } of Objects) origins.set(ID, Origin)
    after = Objects.at(-1)?.ID
    if (!More) return origins
  }
}

/** Like {@link readOrigins}, for a command that is useful without them: a failed request finds none. */
export const tryReadOrigins: typeof readOrigins = (...args) => readOrigins(...args).catch(() => new Map())
