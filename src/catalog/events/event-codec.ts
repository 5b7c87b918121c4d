import { objectsOf } from '../../lib/data/plain-data.js'
import { entryCodec, readRemote } from '../fields.js'
import { type UserEvent, eventFields } from './types.js'

export const { encode: encodeEvent, decode: decodeEvent } = entryCodec(eventFields)

/** Decodes events from a server, skipping invalid ones. */
export const readEvents = (value: unknown): readonly UserEvent[] =>
  objectsOf(value)
    .filter(({ id, name }) => typeof id === 'string' && typeof name === 'string')
    .map(fields => readRemote(eventFields, fields))
