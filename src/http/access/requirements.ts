import type { Need, Needs } from '../../acl/model/access.js'
import type { Query } from '../request/query.js'

/** The parts of a request known before its body is read: the rest of the path and the query parameters. */
export interface RequestTarget {
  readonly rest: string
  readonly query: Query
}

export type RequestNeed = Need<RequestTarget>

export type RequestNeeds = Needs<RequestTarget>
