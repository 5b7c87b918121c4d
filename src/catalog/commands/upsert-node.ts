import { MusterError } from '../../lib/errors.js'
import { serfHealthCheckId } from '../../model/catalog/health.js'
import { assertNodeName, checkKey } from '../keys.js'
import type { Node, NodeData } from '../types.js'
import { assertNodeNotDeclared, isDeclaredNode, putOrigin } from './declared/origin.js'
import type { CatalogDraft } from './draft.js'
import { localityError } from '../../model/catalog/locality.js'

/**
 * Writes a node, identifying it by ID. A known ID with a new name renames the node and removes everything under the old
 * name. A name used by another ID can be taken over only if its owner is down (serfHealth critical), has no agent (no
 * serfHealth) or has no ID. A write without an ID keeps the existing one.
 * @returns the spelling of the name to use for the node's services and checks
 * @throws MusterError CATALOG_NODE_NAME_TAKEN, CATALOG_NAME_TOO_LONG, REGISTER_INVALID
 */
export function upsertNode(draft: CatalogDraft, data: NodeData): string {
  assertNodeName(data.node)
  const invalid = localityError(data.locality)
  if (invalid !== undefined) throw new MusterError('REGISTER_INVALID', invalid, { status: 400 })
  const holder = draft.nodeNamed(data.node)
  const known = data.id === '' ? undefined : draft.nodeWithId(data.id)
  const renamed = known !== undefined && known.node.toLowerCase() !== data.node.toLowerCase()
  const isTakeover = holder !== undefined && data.id !== '' && holder.id.toLowerCase() !== data.id.toLowerCase()
  if (isTakeover) assertNameIsFree(draft, data, holder, renamed)
  if (renamed) {
    assertNodeNotDeclared(draft, known.node)
    draft.deleteNode(known)
  }
  const node = holder !== undefined && data.id === '' ? holder.node : data.node
  // An agent replaces a declared node, whose checks must not count against the agent's services.
  const replacesDeclared = isTakeover && isDeclaredNode(draft.state, node)
  if (replacesDeclared) putOrigin(draft, 'node', node.toLowerCase(), undefined)
  // These commands never leave services or checks without a node, so such leftovers come from another writer.
  if (holder === undefined || replacesDeclared) draft.deleteContents(data.node)
  draft.putNode({ ...data, node, id: data.id === '' ? (holder?.id ?? '') : data.id })
  if (holder !== undefined && holder.node !== node && !replacesDeclared) updateNameCase(draft, holder, node)
  return node
}

function assertNameIsFree(draft: CatalogDraft, data: NodeData, holder: Node, renamed: boolean): void {
  if (holder.id === '' && !renamed) return
  const liveness = draft.state.checks.get(holder.node, serfHealthCheckId)
  // A node without this check has no agent. It was registered externally, often with a new ID each time.
  if (liveness === undefined) {
    draft.requireUnchanged(checkKey(holder.node, serfHealthCheckId), undefined)
    return
  }
  if (liveness.status === 'critical') {
    draft.requireCheckUnchanged(liveness)
    return
  }
  const addressSuffix = renamed ? ` (${data.address})` : ''
  throw new MusterError(
    'CATALOG_NODE_NAME_TAKEN',
    `failed inserting node: Error while renaming Node ID: "${data.id}"${addressSuffix}: `
      + `Node name ${data.node} is reserved by node ${holder.id} with name ${holder.node} (${holder.address})`,
    {
      hint: 'choose another node name, or stop the other agent: its name is free once it has left or is seen as failed',
    },
  )
}

/** Updates the node's services and checks after the case of its name changed. */
function updateNameCase(draft: CatalogDraft, holder: Node, node: string): void {
  for (const service of draft.state.services.ofNode(holder.node)) draft.putService({ ...service, node })
  for (const check of draft.state.checks.ofNode(holder.node)) draft.putCheck({ ...check, node })
}
