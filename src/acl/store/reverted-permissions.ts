import type { CatalogReads } from '../../catalog/api.js'
import { fieldsOf, sameData } from '../../lib/data/plain-data.js'
import { anonymousAccessor } from '../../model/acl/access.js'

/** The ACL objects by their kind and name, such as `policy web`. */
type AclObjects = ReadonlyMap<string, AclObject>

interface AclObject {
  readonly kind: 'policy' | 'role' | 'auth method' | 'binding rule' | 'token'
  readonly record: object
}

const entryOf = (kind: AclObject['kind'], name: string, record: object): readonly [string, AclObject] => [
  `${kind} ${name}`,
  { kind, record },
]

export const aclObjectsOf = ({ policies, roles, authMethods, bindingRules, tokens }: CatalogReads): AclObjects =>
  new Map([
    ...policies.all().map(one => entryOf('policy', one.name, one)),
    ...roles.all().map(one => entryOf('role', one.name, one)),
    ...authMethods.all().map(one => entryOf('auth method', one.name, one)),
    ...bindingRules.all().map(one => entryOf('binding rule', one.id, one)),
    ...tokens.all().map(one => entryOf('token', one.accessor, one)),
  ])

/** Setting up ACLs creates the anonymous token. */
const setupTime = (objects: AclObjects): unknown =>
  fieldsOf(objects.get(`token ${anonymousAccessor}`)?.record).createTime

const ignoredFields = { created: 0, modified: 0, description: '' }

/** Names the objects that a restore has changed or brought back, except the tokens that `revivedTokens` reports. */
export function revertedPermissions(before: AclObjects, after: AclObjects): readonly string[] {
  // The snapshot of another cluster undoes nothing.
  if (setupTime(before) === undefined || setupTime(before) !== setupTime(after)) return []
  return [...after].flatMap(([name, { kind, record }]) => {
    const previous = before.get(name)?.record
    if (previous === undefined) return kind === 'token' ? [] : name
    return previous === record || sameData({ ...previous, ...ignoredFields }, { ...record, ...ignoredFields })
      ? []
      : name
  })
}
