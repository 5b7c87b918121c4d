import type { ReadPermission } from '../../lib/problem.js'
import type { AclAuthorizer } from './access.js'

/** The permission to read every name of a resource. */
export const readAll = (resource: ReadPermission['resource']): ReadPermission => ({
  resource,
  name: '',
  isPrefix: true,
})

export const allowsReads = (authorizer: AclAuthorizer, permissions: readonly ReadPermission[]): boolean =>
  permissions.every(({ resource, name, isPrefix }) => {
    if (resource === 'acl' || resource === 'secrets')
      return authorizer.allows('acl', resource === 'acl' ? 'read' : 'write')
    return isPrefix === true ? authorizer.allowsAll(resource, 'read', name) : authorizer.allows(resource, 'read', name)
  })
