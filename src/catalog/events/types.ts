import { fieldTable, required, type DataOf } from '../../model/catalog/field-table.js'
import type { Revisions } from '../types.js'

/**
 * A user event. Filters are RE2 expressions that each agent evaluates for itself, and `payload` is base64. '' means
 * none.
 */
export const eventFields = fieldTable({
  /** A UUID. */
  id: required('string'),
  name: required('string'),
  payload: required('string'),
  nodeFilter: required('string'),
  serviceFilter: required('string'),
  tagFilter: required('string'),
})

export type EventData = DataOf<typeof eventFields>

/** Events are ordered by the revision that created them. */
export interface UserEvent extends EventData, Revisions {}
