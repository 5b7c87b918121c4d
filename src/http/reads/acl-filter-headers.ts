import { allFilteredHint } from '../../policy/index.js'
import type { Caller, ResultFilter } from '../../model/acl/access.js'
import { hintHeaders } from '../response/api-response.js'
import type { HeaderList } from '../header-list.js'

/** Length of the longest empty response, `null`. */
const emptyLength = 4

/** Whether a body has no entries: `[]`, `{}`, `null` or nothing. */
export const isEmptyBody = ({ length }: { readonly length: number }): boolean => length <= emptyLength

/**
 * Returns the headers that report ACL filtering. As in Consul, a caller with a token is told if entries were filtered
 * out. If the result is empty and the caller could not read any entry, a hint names the required rule.
 */
export const aclFilterHeaders = (
  { leftOut, isEmpty }: { readonly leftOut: boolean; readonly isEmpty: boolean },
  caller: Caller,
  filtersBy: ResultFilter,
): HeaderList => [
  ...(leftOut && caller.secret !== '' ? ['X-Consul-Results-Filtered-By-ACLs', 'true'] : []),
  ...(isEmpty ? hintHeaders(allFilteredHint(caller, filtersBy)) : []),
]
