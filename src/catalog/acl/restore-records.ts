import { createHash } from 'node:crypto'
import { FieldTable, required } from '../../model/catalog/field-table.js'
import { entryCodec } from '../fields.js'

/** The `initial_management` setting of a server. The server that restores a snapshot may not have it in its files. */
export interface InitialToken {
  /** The node ID. */
  readonly server: string
  /** Of the setting's value, which may be ''. */
  readonly hash: string
  /** While the setting is removed, the hash of its last value. */
  readonly removed?: string
  /** The accessor IDs of the tokens of its earlier values, oldest first. */
  readonly replaced?: readonly string[]
  /** The hashes of those values. */
  readonly earlier?: readonly string[]
}

/** A token or join token that had been deleted, and that a restore has brought back. */
export interface RevivedToken {
  /** The accessor ID of a token, or the ID of a join token. */
  readonly id: string
  /** Of its secret, because a declared token retains its ID when it gets a new secret. */
  readonly hash: string
  /** When the warning ends, in Unix milliseconds. */
  readonly until: number
}

export const hashOfSecret = (secret: string): string => createHash('sha256').update(secret).digest('hex')

export const { encode: encodeInitialToken, decode: decodeInitialToken } = entryCodec(
  new FieldTable<InitialToken>({
    server: required('string'),
    hash: required('string'),
    removed: { shape: 'string' },
    replaced: { shape: 'strings' },
    earlier: { shape: 'strings' },
  }),
)

export const { encode: encodeRevivedToken, decode: decodeRevivedToken } = entryCodec(
  new FieldTable<RevivedToken>({ id: required('string'), hash: required('string'), until: required('number') }),
)
