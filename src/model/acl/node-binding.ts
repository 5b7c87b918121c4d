import { sameName } from '../../lib/text/same-name.js'

/** The only node that a bound token may change, whatever its policies allow. */
export interface NodeBinding {
  readonly node: string
  readonly datacenter: string
  /** Whether the node is in the datacenter that authorizes the request. */
  readonly isLocal: boolean
}

/** Whether a node of this datacenter is the bound one. */
export const isBoundNode = (binding: NodeBinding, node: string): boolean =>
  binding.isLocal && sameName(binding.node, node)

/** Completes a sentence about a token: "... is bound to the node "n1" in dc1". */
export const describeBinding = ({ node, datacenter }: Omit<NodeBinding, 'isLocal'>): string =>
  `is bound to the node ${JSON.stringify(node)} in ${datacenter}`
