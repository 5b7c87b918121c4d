import { sameData } from '../lib/data/plain-data.js'
import type { StoredCheck } from './entry-codec.js'
import type { NodeData, ServiceData } from './types.js'
import { sameOptions } from './model/service-options.js'

/** Whether two nodes are equal, ignoring map key order. */
export const sameNode = (a: NodeData, b: NodeData): boolean =>
  a.node === b.node
  && a.id === b.id
  && a.address === b.address
  && a.origin === b.origin
  && sameData(a.taggedAddresses, b.taggedAddresses)
  && sameData(a.meta, b.meta)
  && sameData(a.locality, b.locality)

/** Whether two services are equal. Tag order matters. */
export const sameService = (a: ServiceData, b: ServiceData): boolean =>
  a.node === b.node
  && a.id === b.id
  && a.name === b.name
  && a.kind === b.kind
  && a.address === b.address
  && a.port === b.port
  && a.socketPath === b.socketPath
  && a.enableTagOverride === b.enableTagOverride
  && a.weights.passing === b.weights.passing
  && a.weights.warning === b.weights.warning
  && sameData(a.tags, b.tags)
  && sameData(a.meta, b.meta)
  && sameData(a.taggedAddresses, b.taggedAddresses)
  && sameData(a.mesh, b.mesh)
  && sameOptions(a, b)

/** Whether two checks are equal. Ignores `since`, which changes only with the status. */
export const sameCheck = (a: StoredCheck, b: StoredCheck): boolean =>
  a.node === b.node
  && a.id === b.id
  && a.name === b.name
  && a.status === b.status
  && a.notes === b.notes
  && a.output === b.output
  && a.serviceId === b.serviceId
  && a.serviceName === b.serviceName
  && a.type === b.type
  && sameData(a.serviceTags, b.serviceTags)
  && sameData(a.definition, b.definition)
  && a.interval === b.interval
  && a.timeout === b.timeout
