import type { ResultFilter } from '../../acl/policy/index.js'
import type { Caller } from '../../acl/model/access.js'
import type { CatalogReads } from '../api.js'
import { nodesWritten } from '../acl/authorize-registration.js'
import { entryId } from '../entry-id.js'
import { nodeNamed } from '../named-node.js'
import { isWriteOp } from './transaction.js'
import type { TxnOp, TxnResult } from './types.js'

/** Whether a caller may run a transaction operation. Read results are filtered afterward. */
export function permits({ authorizer, unrestricted }: Caller, op: TxnOp, state: CatalogReads): boolean {
  if (unrestricted) return true
  const writesService = (name: string): boolean =>
    authorizer.allows('service', 'write', name)
    && state.services.spellings(name).every(one => authorizer.allows('service', 'write', one))
  switch (op.kind) {
    case 'kv': {
      const { key } = op.data
      if (op.verb === 'delete-tree') return authorizer.allowsAll('key', 'write', key)
      if (op.verb === 'get' || op.verb === 'get-tree') return true
      const reads = op.verb === 'check-index' || op.verb === 'check-session'
      return authorizer.allows('key', reads ? 'read' : 'write', key)
    }
    case 'node':
      return !isWriteOp(op) || nodesWritten(state, op.node).every(name => authorizer.allows('node', 'write', name))
    case 'service': {
      if (!isWriteOp(op)) return true
      const { name = '' } = op.service
      const existing = state.services.get(op.node, entryId(op.service))
      const named = name === '' ? existing?.name : name
      return writesService(named ?? '') && (existing === undefined || writesService(existing.name))
    }
    case 'check': {
      if (!isWriteOp(op)) return true
      const { node = '', serviceId = '' } = op.check
      const onNode = authorizer.allows('node', 'write', nodeNamed(state, node)?.node ?? node)
      const existing = state.checks.get(node, entryId(op.check))
      const may = (service: string): boolean => (service === '' ? onNode : writesService(service))
      return (
        may(serviceId === '' ? '' : (state.services.get(node, serviceId)?.name ?? serviceId))
        && (existing === undefined || may(existing.serviceName))
      )
    }
  }
}

/** Whether the caller may read an operation's result. */
export function isResultVisible(result: TxnResult, aclFilter: ResultFilter): boolean {
  switch (result.kind) {
    case 'kv':
      return aclFilter.sees('key', result.entry.key)
    case 'node':
      return aclFilter.sees('node', result.entry.node)
    case 'service':
      return aclFilter.sees('service', result.entry.name)
    case 'check':
      return result.entry.serviceName === ''
        ? aclFilter.sees('node', result.entry.node)
        : aclFilter.sees('service', result.entry.serviceName)
  }
}
