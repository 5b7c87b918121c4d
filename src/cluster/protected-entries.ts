import type { CatalogReads } from '../catalog/index.js'
import type { NodeEntry, ProtectedEntry } from '../model/catalog/node-entry.js'
import { lanAddress } from './addresses.js'
import { openToServers } from './rpc-requirements.js'
import { RpcMethod, text, type RpcClient, type RpcServer } from './rpc/index.js'
import { seal, unseal } from './sealing.js'
import type { Machine } from './types.js'
import { list, number, object, oneOf, optional, orElse, string } from '../lib/json/decoders.js'

/*
 * Only an agent knows what its files declare. A server therefore queries the agent before it lets a catalog write
 * change that agent's node. The query is sealed with the agent's probe key, so that nobody else can search its files.
 */

const method = new RpcMethod(
  'node/protected',
  object({ query: orElse(string, '') }),
  // Empty if no entry is protected.
  object({ index: optional(number), location: optional(text) }),
)
const context = ['protected entries'] as const

/** Short because a client is waiting, in ms. */
const timeoutMs = 2000
/** The deletion of a node lists all its services and checks. */
const bodyLimit = 8 * 1024 * 1024

const openedQuery = orElse(
  object({ entries: list(object({ kind: orElse(oneOf('service', 'check'), 'setting'), id: orElse(string, '') })) }),
  { entries: [] },
)

export function registerProtectedHandler(
  server: Pick<RpcServer, 'handle'>,
  probeKey: string,
  findProtected: Machine['findProtected'],
): void {
  method.handle(server, { ...openToServers, bodyLimit }, ({ query }) => {
    const { entries } = openedQuery(unseal(probeKey, context, query))
    return findProtected(entries) ?? {}
  })
}

/**
 * Returns the first entry that the files of a node's agent protect. Resolves to undefined if the agent gives no valid
 * response, because the entries of a dead machine must be removable.
 */
export async function queryProtected(
  { members }: Pick<CatalogReads, 'members'>,
  rpc: Pick<RpcClient, 'call'>,
  node: string,
  entries: readonly NodeEntry[],
): Promise<ProtectedEntry | undefined> {
  const { info, probeKey } = members.named(node).find(({ state }) => state === 'alive') ?? {}
  if (info === undefined || probeKey === undefined) return undefined
  const query = seal(probeKey, context, { entries: entries.map(({ kind, id }) => ({ kind, id })) })
  try {
    const { index, location } = await method.call(rpc, lanAddress(info), { query }, { timeout: timeoutMs })
    return index === undefined || location === undefined ? undefined : { index, location }
  } catch {
    return undefined
  }
}
