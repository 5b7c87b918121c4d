import { required, fieldTable, type DataOf } from '../../model/catalog/field-table.js'
import { entryCodec } from '../fields.js'

/** A client agent's node from a restored snapshot. It stays in the catalog although its agent is not a member yet. */
const awaitedNodeFields = fieldTable({
  /** The node ID. */
  id: required('string'),
  /** The agent's cluster port; 0 if the snapshot is from a release that did not save it. */
  port: required('number'),
  /** When the wait ends, in Unix milliseconds of the server that restored the snapshot. */
  until: required('number'),
})

export type AwaitedNode = DataOf<typeof awaitedNodeFields>

export const { encode: encodeAwaitedNode, decode: decodeAwaitedNode } = entryCodec(awaitedNodeFields)
