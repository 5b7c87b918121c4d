import type { Access, Resource } from '../model/acl/access.js'
import { isBoundNode, type NodeBinding } from '../model/acl/node-binding.js'

/**
 * Whether a token's binding rules out an access. The name of a service does not say which node it is on, so code that
 * writes a service or its checks must also check the node.
 */
export function bindingDenies(
  binding: NodeBinding | undefined,
  resource: Resource,
  access: Access,
  name = '',
): boolean {
  if (binding === undefined || access !== 'write') return false
  switch (resource) {
    case 'agent':
    case 'node':
    case 'session':
      return !isBoundNode(binding, name)
    case 'service':
      return !binding.isLocal
    // Keys belong to no node, and an agent writes the results of `exec` with its own token.
    case 'key':
      return false
    case 'acl':
    case 'event':
    case 'intention':
    case 'keyring':
    case 'mesh':
    case 'operator':
    case 'query':
      return true
  }
}
