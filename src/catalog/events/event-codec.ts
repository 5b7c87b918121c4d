import { objectsOf } from '../../lib/data/plain-data.js'
import { FieldTable, required } from '../../model/catalog/field-table.js'
import { entryCodec, readRemote } from '../fields.js'
import type { EventData, UserEvent } from './types.js'

const eventFields = new FieldTable<EventData>({
  id: required('string'),
  name: required('string'),
  payload: required('string'),
  nodeFilter: required('string'),
  serviceFilter: required('string'),
  tagFilter: required('string'),
})

export const { encode: encodeEvent, decode: decodeEvent } = entryCodec(eventFields)

/** Decodes events from a server, skipping invalid ones. */
export const readEvents = (value: unknown): readonly UserEvent[] =>
  objectsOf(value)
    .filter(({ id, name }) => typeof id === 'string' && typeof name === 'string')
    .map(fields => readRemote(eventFields, fields))
