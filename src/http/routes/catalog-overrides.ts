import { findProtected, overrideError } from '../../agent/index.js'
import { changedEntries, type ChangedEntry, type PlannedWrite } from '../../catalog/index.js'
import type { MusterError } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import type { Caller } from '../../model/acl/access.js'
import type { RouteDeps } from '../deps.js'

/** An operation of a request that would change what the files of a running agent declare. */
interface CatalogOverride {
  readonly opIndex: number
  readonly error: MusterError
}

/**
 * Finds an operation that the agent of a node would reject as an override. The agent's next sync would undo that
 * operation, but until then DNS would contradict the files.
 * @param nodes the nodes that the request may write
 * @param planWrites returns the writes of each operation, and none if the request fails for another reason
 */
export async function findOverride(
  deps: RouteDeps,
  caller: Caller,
  nodes: readonly string[],
  planWrites: () => readonly (readonly PlannedWrite[])[],
): Promise<CatalogOverride | undefined> {
  const { catalog, agent, settings, forwarding } = deps
  const isLocal = (node: string): boolean => sameName(node, settings().nodeName)
  const ofAgents = [...new Set(nodes.map(node => node.toLowerCase()))].filter(
    node => isLocal(node) || hasLiveAgent(catalog, node),
  )
  if (ofAgents.length === 0) return undefined
  const writesByOp = planWrites()
  const overrideOn = async (node: string): Promise<CatalogOverride | undefined> => {
    const entries = writesByOp.flatMap((writes, opIndex) =>
      changedEntries(catalog, node, writes).map(entry => ({ ...entry, opIndex })),
    )
    if (entries.length === 0) return undefined
    const found = isLocal(node) ? findProtected(agent, entries) : await forwarding.findProtected?.(node, entries)
    const entry = found && entries[found.index]
    if (found === undefined || entry === undefined) return undefined
    return { opIndex: entry.opIndex, error: errorFor(caller, node, entry, found.location) }
  }
  return (await Promise.all(ofAgents.map(overrideOn))).find(override => override !== undefined)
}

export const hasLiveAgent = (catalog: RouteDeps['catalog'], node: string): boolean =>
  catalog.members.named(node).some(({ state }) => state === 'alive')

/** A caller that may write a node may be unable to read its services, and a file is often named after its service. */
function errorFor(caller: Caller, node: string, { kind, id, service }: ChangedEntry, location: string): MusterError {
  const onNode = `on node ${JSON.stringify(node)}`
  return service === '' || caller.authorizer.allows('service', 'read', service)
    ? overrideError(`the ${kind} ${JSON.stringify(id)} ${onNode}`, location)
    : overrideError(`a ${kind} ${onNode}`, 'a location that requires service:read')
}
