import { text } from '../../../lib/data/field-values.js'
import { fieldsOf, type Fields } from '../../../lib/data/plain-data.js'

/** The node metadata that has the ID of the exporting cluster. Consul stores it, so it is a data format. */
export const markKey = 'muster-cluster-id'

/**
 * Returns the ID of the cluster that exported a Consul node, or '' if the node is no copy. When a Consul agent takes
 * the name back, the node first gets its ID, and loses the mark only later.
 */
export const exporterOf = ({ ID, Meta }: Fields): string => (text(ID) === '' ? text(fieldsOf(Meta)[markKey]) : '')

export const isExportedCopy = (node: Fields): boolean => exporterOf(node) !== ''

export const exportedCopyReason = 'a copy that muster exported to Consul'

/** The transaction operation that deletes an entry of `/v1/catalog/nodes`, unless it has changed since. */
export const deleteNodeOperation = ({ Node, ModifyIndex }: Fields): Fields => ({
  Node: { Verb: 'delete-cas', Node: { Node, ModifyIndex } },
})
