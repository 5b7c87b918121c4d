// The values of `Operation.reads` that several endpoints share.
import { isUuid } from '../../lib/text/uuid.js'
import type { RequestedReads } from '../route.js'

export const readsNamedNode: RequestedReads = ({ rest }) => [{ resource: 'node', name: rest, isHidden: isUuid(rest) }]

/** An instance is visible only together with its node, and may run on any node. */
export const readsNamedService: RequestedReads = ({ rest }) => [
  { resource: 'service', name: rest },
  { resource: 'node' },
]
