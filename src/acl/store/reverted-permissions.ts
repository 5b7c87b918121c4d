import type { CatalogReads } from '../../catalog/api.js'
import { fieldsOf, sameData } from '../../lib/data/plain-data.js'
import { anonymousAccessor } from '../../model/acl/access.js'

/** The ACL objects by their kind and name, such as `policy web`. */
type AclObjects = ReadonlyMap<string, object>

export const aclObjectsOf = ({ policies, roles, authMethods, bindingRules, tokens }: CatalogReads): AclObjects =>
  new Map<string, object>([
    ...policies.all().map(one => [`policy ${one.name}`, one] as const),
    ...roles.all().map(one => [`role ${one.name}`, one] as const),
    ...authMethods.all().map(one => [`auth method ${one.name}`, one] as const),
    ...bindingRules.all().map(one => [`binding rule ${one.id}`, one] as const),
    ...tokens.all().map(one => [`token ${one.accessor}`, one] as const),
  ])

/** Setting up ACLs creates the anonymous token. */
const setupTime = (objects: AclObjects): unknown => fieldsOf(objects.get(`token ${anonymousAccessor}`)).createTime

const ignoredFields = { created: 0, modified: 0, description: '' }

/** Names the objects that a restore has changed or brought back, except the tokens that `revivedTokens` reports. */
export function revertedPermissions(before: AclObjects, after: AclObjects): readonly string[] {
  // The snapshot of another cluster undoes nothing.
  if (setupTime(before) === undefined || setupTime(before) !== setupTime(after)) return []
  return [...after].flatMap(([name, object]) => {
    const previous = before.get(name)
    if (previous === undefined) return name.startsWith('token ') ? [] : name
    return previous === object || sameData({ ...previous, ...ignoredFields }, { ...object, ...ignoredFields })
      ? []
      : name
  })
}
