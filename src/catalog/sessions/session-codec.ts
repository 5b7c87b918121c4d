import { FieldTable, required, requiredOneOf } from '../../model/catalog/field-table.js'
import { entryCodec } from '../fields.js'
import type { SessionData } from './types.js'

const sessionFields = new FieldTable<SessionData>({
  id: required('string'),
  name: required('string'),
  node: required('string'),
  lockDelay: required('number'),
  behavior: requiredOneOf('release', 'delete'),
  ttl: required('string'),
  nodeChecks: required('strings'),
  serviceChecks: required('strings'),
  checks: required('strings'),
})

export const { encode: encodeSession, decode: decodeSession } = entryCodec(sessionFields)
