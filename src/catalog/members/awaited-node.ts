import { FieldTable, required } from '../../model/catalog/field-table.js'
import { entryCodec } from '../fields.js'

/** A client agent's node from a restored snapshot. It stays in the catalog although its agent is not a member yet. */
export interface AwaitedNode {
  /** The node ID. */
  readonly id: string
  /** The agent's cluster port; 0 if the snapshot is from a release that did not save it. */
  readonly port: number
  /** When the wait ends, in Unix milliseconds of the server that restored the snapshot. */
  readonly until: number
}

export const { encode: encodeAwaitedNode, decode: decodeAwaitedNode } = entryCodec(
  new FieldTable<AwaitedNode>({ id: required('string'), port: required('number'), until: required('number') }),
)
