import { createHash } from 'node:crypto'
import { required, fieldTable, optional } from '../../model/catalog/field-table.js'
import { entryCodec } from '../fields.js'

/** The `initial_management` setting of a server. The server that restores a snapshot may not have it in its files. */
const initialTokenFields = fieldTable({
  /** The node ID. */
  server: required('string'),
  /** Of the setting's value, which may be ''. */
  hash: required('string'),
  /** While the setting is removed, the hash of its last value. */
  removed: optional('string'),
  /** The accessor IDs of the tokens of its earlier values, oldest first. */
  replaced: optional('strings'),
  /** The hashes of those values. */
  earlier: optional('strings'),
})

/** A token or join token that had been deleted, and that a restore has brought back. */
const revivedTokenFields = fieldTable({
  /** The accessor ID of a token, or the ID of a join token. */
  id: required('string'),
  /** Of its secret, because a declared token retains its ID when it gets a new secret. */
  hash: required('string'),
  /** When the warning ends, in Unix milliseconds. */
  until: required('number'),
})

export const hashOfSecret = (secret: string): string => createHash('sha256').update(secret).digest('hex')

export const { encode: encodeInitialToken, decode: decodeInitialToken } = entryCodec(initialTokenFields)

export const { encode: encodeRevivedToken, decode: decodeRevivedToken } = entryCodec(revivedTokenFields)
