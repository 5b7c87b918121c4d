import { text } from '../../lib/json/lenient.js'
import { fieldsOf, objectsOf, type Fields } from '../../lib/data/plain-data.js'

/** The node metadata that has the ID of the exporting cluster. Consul stores it, so it is a data format. */
export const markKey = 'muster-cluster-id'

/** Replaces `serfHealth`, because Consul's leader deletes each node with that check that is no gossip member. */
export const livenessCheckId = 'musterHealth'

/** The output of the liveness check is a second mark, because a catalog registration replaces the node's metadata. */
export const markOutput = (clusterId: string): string => `Exported by the muster cluster ${clusterId}`

/**
 * Returns the ID of the cluster that exported a Consul node, or '' if the node is no copy. When a Consul agent takes
 * the name back, the node first gets its ID, and loses the mark only later.
 */
export function exporterOf({ ID, Meta, Checks }: Fields): string {
  if (text(ID) !== '') return ''
  const output = text(objectsOf(Checks).find(({ CheckID }) => CheckID === livenessCheckId)?.Output)
  return text(fieldsOf(Meta)[markKey]) || (output.startsWith(markOutput('')) ? output.slice(markOutput('').length) : '')
}

export const isExportedCopy = (node: Fields): boolean => exporterOf(node) !== ''

export const exportedCopyReason = 'a copy that muster exported to Consul'

/** The transaction operation that deletes an entry of `/v1/catalog/nodes`, unless it has changed since. */
export const deleteNodeOperation = ({ Node, ModifyIndex }: Fields): Fields => ({
  Node: { Verb: 'delete-cas', Node: { Node, ModifyIndex } },
})
