import type { CatalogReads } from '../catalog/index.js'
import { text } from '../lib/data/field-values.js'
import { fieldsOf, objectsOf } from '../lib/data/plain-data.js'
import type { NodeEntry, ProtectedEntry } from '../model/catalog/node-entry.js'
import { lanAddress } from './addresses.js'
import { openToServers } from './rpc-requirements.js'
import { MessageReader, type RpcClient, type RpcServer } from './rpc/index.js'
import { seal, unseal } from './sealing.js'
import type { Machine } from './types.js'

/*
 * Only an agent knows what its files declare. A server therefore queries the agent before it lets a catalog write
 * change that agent's node. The query is sealed with the agent's probe key, so that nobody else can search its files.
 */

const method = 'node/protected'
const context = ['protected entries'] as const

/** Short because a client is waiting, in ms. */
const timeoutMs = 2000
/** The deletion of a node lists all its services and checks. */
const bodyLimit = 8 * 1024 * 1024

const kinds = ['service', 'check', 'setting'] as const

export function registerProtectedHandler(
  server: Pick<RpcServer, 'handle'>,
  probeKey: string,
  findProtected: Machine['findProtected'],
): void {
  server.handle(method, { ...openToServers, bodyLimit }, body => {
    const { entries } = fieldsOf(unseal(probeKey, context, text(fieldsOf(body).query)))
    const read = objectsOf(entries).map(({ kind, id }) => ({
      kind: kinds.find(one => one === kind) ?? 'setting',
      id: text(id),
    }))
    return Promise.resolve(findProtected(read) ?? {})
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
    const response = await rpc.call(lanAddress(info), method, { query }, { timeout: timeoutMs })
    const reader = new MessageReader(response, 'a protected entry')
    return reader.has('index') ? { index: reader.number('index'), location: reader.text('location') } : undefined
  } catch {
    return undefined
  }
}
