import type { QueryData } from '../../model/queries/query.js'
import type { Revisions } from '../types.js'

export { isTemplate, type QueryData, type ServiceQuery } from '../../model/queries/query.js'

export interface PreparedQuery extends QueryData, Revisions {}
