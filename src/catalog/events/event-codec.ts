import { isObject, type Fields } from '../../lib/data/plain-data.js'
import { revision, type StoreEntry } from '../../store/index.js'
import { bytes, number, parse, text } from '../fields.js'
import type { Revisions } from '../types.js'
import type { EventData, UserEvent } from './types.js'

export const encodeEvent = ({ id, name, payload, nodeFilter, serviceFilter, tagFilter }: EventData): Uint8Array =>
  bytes({ id, name, payload, nodeFilter, serviceFilter, tagFilter })

/** @throws MusterError CATALOG_UNREADABLE */
export const decodeEvent = (entry: StoreEntry): UserEvent => eventOf(parse(entry), entry)

/** Decodes events from a server, skipping invalid ones. */
export const readEvents = (value: unknown): readonly UserEvent[] =>
  Array.isArray(value)
    ? value
        .filter(isObject)
        .filter(({ id, name }) => typeof id === 'string' && typeof name === 'string')
        .map(fields =>
          eventOf(fields, {
            created: revision(number(fields.created, 1)),
            modified: revision(number(fields.modified, 1)),
          }),
        )
    : []

const eventOf = (fields: Fields, { created, modified }: Revisions): UserEvent => ({
  id: text(fields.id),
  name: text(fields.name),
  payload: text(fields.payload),
  nodeFilter: text(fields.nodeFilter),
  serviceFilter: text(fields.serviceFilter),
  tagFilter: text(fields.tagFilter),
  created,
  modified,
})
