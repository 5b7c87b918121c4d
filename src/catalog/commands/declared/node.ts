import { MusterError } from '../../../lib/errors.js'
import { sameName } from '../../../lib/text/same-name.js'
import type { CatalogCommand, CatalogReads } from '../../api.js'
import { worstStatus } from '../../health.js'
import { checkKey, nodeKey } from '../../keys.js'
import { nodeNamed } from '../../named-node.js'
import type { OriginData } from '../../tables/origins.js'
import type { CheckData, NodeData, ServiceData } from '../../types.js'
import { drafted, type CatalogDraft } from '../draft.js'
import { upsertNode } from '../upsert-node.js'
import { isDeclaredNode, putOrigin } from './origin.js'

/** An external node. The `status` and `since` of a check apply only if it is new. */
export interface DeclaredNodeData {
  readonly node: NodeData
  readonly services: readonly ServiceData[]
  readonly checks: readonly CheckData[]
}

/**
 * Makes a node and its contents equal a declaration, and retains the results of its checks. Returns whether anything
 * but the origin changed. Rejects with CATALOG_NODE_NAME_TAKEN if the node belongs to something else.
 */
export const putDeclaredNode = (declared: DeclaredNodeData, origin: OriginData): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const { node: data, services, checks } = declared
    assertUnclaimed(draft, state, data)
    const node = upsertNode(draft, data)
    for (const service of services) draft.putService(service)
    for (const check of checks) {
      const stored = state.checks.get(node, check.id)
      const { status, output } = stored ?? { ...check, status: initialStatus(state, declared, check) }
      draft.requireUnchanged(checkKey(node, check.id), stored?.modified)
      draft.putCheck({ ...check, status, output })
    }
    const serviceIds = new Set(services.map(({ id }) => id))
    const checkIds = new Set(checks.map(({ id }) => id))
    for (const service of state.services.ofNode(node))
      if (!serviceIds.has(service.id)) draft.deleteService(service, () => false)
    for (const check of state.checks.ofNode(node)) if (!checkIds.has(check.id)) draft.deleteCheck(check)
    const isChanged = draft.size > 0
    putOrigin(draft, 'node', node.toLowerCase(), origin)
    draft.requireUnchanged(nodeKey(node), draft.nodeNamed(node)?.modified)
    return isChanged
  })

/**
 * A polled check that is added to existing instances leaves their status as it is until its first result, which the
 * leader gets at once. It would otherwise remove healthy instances from DNS for that moment.
 */
function initialStatus(state: CatalogReads, { node, services }: DeclaredNodeData, check: CheckData): string {
  const { serviceId, status, type } = check
  if (status !== 'critical' || type === 'ttl' || nodeNamed(state, node.node)?.address !== node.address) return status
  const isUnchanged = ({ id, name, address, port }: ServiceData): boolean => {
    const stored = state.services.get(node.node, id)
    return stored?.name === name && stored.address === address && stored.port === port
  }
  const covered = services.filter(({ id }) => serviceId === '' || id === serviceId)
  if (!covered.every(isUnchanged)) return status
  return worstStatus(state.checks.ofNode(node.node).filter(stored => stored.serviceId === serviceId))
}

function assertUnclaimed(draft: CatalogDraft, { members }: CatalogReads, { node, id }: NodeData): void {
  const taken = (message: string, hint: string): MusterError =>
    new MusterError('CATALOG_NODE_NAME_TAKEN', message, { hint: `choose another name, or ${hint}` })
  const holder = draft.nodeNamed(node)
  const twin = draft.nodeWithId(id)
  if (members.named(node).some(({ state }) => state !== 'left'))
    throw taken('an agent has this name', 'make the agent leave')
  if (holder?.origin !== undefined) throw taken('a node with this name is mirrored from Consul', 'remove it there')
  if (holder !== undefined && !sameName(holder.id, id))
    throw taken('a node with this name was registered through the API', 'deregister that node')
  if (twin !== undefined && twin !== holder) throw taken('another node has its ID', 'deregister that node')
}

/** Deletes a node with its contents if config files own it, and otherwise only its origin. Returns whether they did. */
export const deleteDeclaredNode = (name: string): CatalogCommand<boolean> =>
  drafted(draft => {
    const node = isDeclaredNode(draft.state, name) ? draft.nodeNamed(name) : undefined
    putOrigin(draft, 'node', name.toLowerCase(), undefined)
    if (node !== undefined) draft.deleteNode(node)
    return node !== undefined
  })
