import { entryCodec } from '../fields.js'
import { sessionFields } from './types.js'

export const { encode: encodeSession, decode: decodeSession } = entryCodec(sessionFields)
