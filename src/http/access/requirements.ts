import type { Requirement, Requirements } from '../../model/acl/access.js'
import type { RequestQuery } from '../request/query.js'

/** The parts of a request known before its body is read: the rest of the path and the query parameters. */
export interface RequestTarget {
  readonly rest: string
  readonly query: RequestQuery
}

export type RequestRequirement = Requirement<RequestTarget>

export type RequestRequirements = Requirements<RequestTarget>
