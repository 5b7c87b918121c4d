import { allFilteredHint } from '../../policy/index.js'
import type { Caller, RequestedRead, ResultFilter } from '../../model/acl/access.js'
import { mayBeFilteredHeader } from '../../model/acl/filter-headers.js'
import { hintHeaders } from '../response/api-response.js'
import type { HeaderList } from '../header-list.js'

/** Length of the longest empty response, `null`. */
const emptyLength = 4

/** Whether a body has no entries: `[]`, `{}`, `null` or nothing. */
export const isEmptyBody = ({ length }: { readonly length: number }): boolean => length <= emptyLength

/** Whether the caller may read every possible entry. A request for a prefix has only the entries below that prefix. */
const readsAll = (caller: Caller, filtersBy: ResultFilter, reads: readonly RequestedRead[] = []): boolean =>
  caller.unrestricted
  || filtersBy === 'nothing'
  || filtersBy.every(resource => {
    const prefix = reads.find(read => read.resource === resource && read.isPrefix === true)?.name
    return resource === 'secrets' || caller.authorizer.allowsAll(resource, 'read', prefix)
  })

const readsOfAnyName = (filtersBy: ResultFilter): readonly RequestedRead[] =>
  filtersBy === 'nothing' ? [] : filtersBy.flatMap(resource => (resource === 'secrets' ? [] : { resource }))

/**
 * Returns the headers that report ACL filtering. As in Consul, a caller with a token is told if entries were filtered
 * out; one without is told only that they may have been. If the result is empty and the caller could not read any
 * entry, a hint names the rules for `reads`.
 */
export const aclFilterHeaders = (
  { leftOut, isEmpty }: { readonly leftOut: boolean; readonly isEmpty: boolean },
  caller: Caller,
  filtersBy: ResultFilter,
  reads?: readonly RequestedRead[],
): HeaderList => [
  ...(leftOut && caller.secret !== '' ? ['X-Consul-Results-Filtered-By-ACLs', 'true'] : []),
  ...(caller.secret === '' && !readsAll(caller, filtersBy, reads) ? [mayBeFilteredHeader, 'true'] : []),
  ...(isEmpty ? hintHeaders(allFilteredHint(caller, reads ?? readsOfAnyName(filtersBy))) : []),
]
