import type { AclAuthorizer } from '../model/acl/access.js'
import type { ChangeEntry } from '../model/changes.js'

/**
 * Returns the `Detail` of an entry that a caller may see. Release 0.4.0 recorded a rename as one update under the new
 * name, with the previous name in its `Detail`.
 */
export function visibleDetail({ Kind, Detail }: ChangeEntry, authorizer: AclAuthorizer): string | undefined {
  const mayHideName = (Kind === 'service' || Kind === 'query') && !authorizer.allowsAll(Kind, 'read')
  return mayHideName && Detail?.includes('name from "') === true ? 'changed name' : Detail
}
