import { denied, type AccessDenied, type AclFilter, type Subject } from '../../policy/index.js'
import type { Caller } from '../../model/acl/access.js'
import type { CatalogReads } from '../api.js'
import { deniedSpelling, nodesWritten } from '../acl/authorize-registration.js'
import { consulServiceDenial, otherIdDenial, otherNodeDenial } from '../acl/bound-tokens.js'
import { entryId } from '../entry-id.js'
import { nodeNamed } from '../named-node.js'
import { isWriteOp } from './transaction.js'
import type { KvOp, TxnOp, TxnResult } from './types.js'

/** Returns the error if a caller may not run a transaction operation. Read results are filtered afterward. */
export function denialOf(caller: Caller, op: TxnOp, state: CatalogReads): AccessDenied | undefined {
  if (caller.unrestricted) return undefined
  if (op.kind === 'kv') return kvDenial(caller, op)
  if (!isWriteOp(op)) return undefined
  const bound = bindingDenial(caller, op, state)
  if (bound !== undefined) return bound
  for (const [resource, subject] of writtenBy(op, state)) {
    const name = typeof subject === 'string' ? subject : subject.found
    const spelling = resource === 'service' ? deniedSpelling(caller, state, name) : undefined
    const found = caller.authorizer.allows(resource, 'write', name) ? spelling : name
    if (found !== undefined)
      return denied(caller, resource, 'write', { found, by: typeof subject === 'string' ? subject : subject.by })
  }
  return undefined
}

function bindingDenial(caller: Caller, op: Exclude<TxnOp, KvOp>, state: CatalogReads): AccessDenied | undefined {
  switch (op.kind) {
    case 'node':
      return otherNodeDenial(caller, op.node.node) ?? otherIdDenial(caller, state, op.node.node, op.node.id)
    case 'service':
      return otherNodeDenial(caller, op.node) ?? consulServiceDenial(caller, state, op.node, op.service.name ?? '')
    case 'check':
      return otherNodeDenial(caller, op.check.node ?? '')
  }
}

function kvDenial(caller: Caller, { verb, data: { key } }: KvOp): AccessDenied | undefined {
  if (verb === 'get' || verb === 'get-or-empty' || verb === 'get-tree') return undefined
  const access = verb === 'check-index' || verb === 'check-session' ? 'read' : 'write'
  const isPrefix = verb === 'delete-tree'
  const allowed = isPrefix
    ? caller.authorizer.allowsAll('key', access, key)
    : caller.authorizer.allows('key', access, key)
  return allowed ? undefined : denied(caller, 'key', access, key, { isPrefix })
}

type WriteTarget = readonly [resource: 'node' | 'service', subject: Subject]

/** Returns the nodes and services on which a catalog write requires write permission. */
function writtenBy(op: Exclude<TxnOp, KvOp>, state: CatalogReads): readonly WriteTarget[] {
  switch (op.kind) {
    case 'node':
      return nodesWritten(state, op.node).map(found => ['node', { found, by: op.node.node }])
    case 'service': {
      const { name = '' } = op.service
      const id = entryId(op.service)
      const existing = state.services.get(op.node, id)
      if (existing === undefined) return [['service', name]]
      const replaced: WriteTarget = ['service', { found: existing.name, by: id }]
      return name === '' ? [replaced] : [['service', name], replaced]
    }
    case 'check': {
      const { node = '', serviceId = '' } = op.check
      const id = entryId(op.check)
      const existing = state.checks.get(node, id)
      const owner = (found: string, by: string): WriteTarget =>
        found === '' ? ['node', { found: nodeNamed(state, node)?.node ?? node, by: node }] : ['service', { found, by }]
      return [
        owner(serviceId === '' ? '' : (state.services.get(node, serviceId)?.name ?? serviceId), serviceId),
        ...(existing === undefined ? [] : [owner(existing.serviceName, id)]),
      ]
    }
  }
}

/** Whether the caller may read an operation's result. */
export function isResultVisible(result: TxnResult, aclFilter: AclFilter): boolean {
  switch (result.kind) {
    case 'kv':
      return aclFilter.canRead('key', result.entry.key)
    case 'node':
      return aclFilter.canRead('node', result.entry.node)
    case 'service':
      return aclFilter.canRead('service', result.entry.name)
    case 'check':
      return result.entry.serviceName === ''
        ? aclFilter.canRead('node', result.entry.node)
        : aclFilter.canRead('service', result.entry.serviceName)
  }
}
