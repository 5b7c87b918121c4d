import { MusterError } from '../../lib/errors.js'
import { serfHealthCheckId } from '../model/health.js'
import { assertNodeName, checkKey } from '../keys.js'
import type { Node, NodeData } from '../types.js'
import type { Draft } from './draft.js'
import { localityError } from '../model/locality.js'

/**
 * Writes a node, identifying it by ID. A known ID with a new name renames the node and removes everything under the old
 * name. A name used by another ID can be taken over only if its owner is down (serfHealth critical), has no agent (no
 * serfHealth) or has no ID. A write without an ID keeps the existing one.
 * @returns the spelling of the name to use for the node's services and checks
 * @throws MusterError CATALOG_NODE_NAME_TAKEN, CATALOG_NAME_TOO_LONG, REGISTER_INVALID
 */
export function upsertNode(draft: Draft, wanted: NodeData): string {
  assertNodeName(wanted.node)
  const invalid = localityError(wanted.locality)
  if (invalid !== undefined) throw new MusterError('REGISTER_INVALID', invalid, { status: 400 })
  const holder = draft.nodeNamed(wanted.node)
  const known = wanted.id === '' ? undefined : draft.nodeWithId(wanted.id)
  const renamed = known !== undefined && known.node.toLowerCase() !== wanted.node.toLowerCase()
  if (holder !== undefined && wanted.id !== '' && holder.id.toLowerCase() !== wanted.id.toLowerCase()) {
    assertNameIsFree(draft, wanted, holder, renamed)
  }
  if (renamed) draft.deleteNode(known)
  const node = holder !== undefined && wanted.id === '' ? holder.node : wanted.node
  // These commands never leave services or checks without a node, so such leftovers come from another writer.
  if (holder === undefined) draft.deleteContents(wanted.node)
  draft.putNode({ ...wanted, node, id: wanted.id === '' ? (holder?.id ?? '') : wanted.id })
  if (holder !== undefined && holder.node !== node) respell(draft, holder, node)
  return node
}

function assertNameIsFree(draft: Draft, wanted: NodeData, holder: Node, renamed: boolean): void {
  if (holder.id === '' && !renamed) return
  const liveness = draft.state.checks.get(holder.node, serfHealthCheckId)
  // A node without this check has no agent. It was registered externally, often with a new ID each time.
  if (liveness === undefined) {
    draft.relyOnKey(checkKey(holder.node, serfHealthCheckId), undefined)
    return
  }
  if (liveness.status === 'critical') {
    draft.relyOn(liveness)
    return
  }
  const place = renamed ? ` (${wanted.address})` : ''
  throw new MusterError(
    'CATALOG_NODE_NAME_TAKEN',
    `failed inserting node: Error while renaming Node ID: "${wanted.id}"${place}: `
      + `Node name ${wanted.node} is reserved by node ${holder.id} with name ${holder.node} (${holder.address})`,
    {
      hint: 'choose another node name, or stop the other agent: its name is free once it has left or is seen as failed',
    },
  )
}

/** Updates the node's services and checks after the case of its name changed. */
function respell(draft: Draft, holder: Node, node: string): void {
  for (const service of draft.state.services.ofNode(holder.node)) draft.putService({ ...service, node })
  for (const check of draft.state.checks.ofNode(holder.node)) draft.putCheck({ ...check, node })
}
