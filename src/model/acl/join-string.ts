import { createHash, randomBytes } from 'node:crypto'
import { MusterError } from '../../lib/errors.js'

/** A join token as an operator handles it. docs/reference/key-derivation.md specifies the format. */
export interface JoinString {
  /** Whether it enrolls a server. The servers go by their own record, so editing the string changes nothing. */
  readonly server: boolean
  /** The public key of the servers' CA, in base64url. */
  readonly ca: string
  /** In base64url. */
  readonly secret: string
  /** Cluster ports of servers, as `host:port`. */
  readonly addresses: readonly string[]
}

const sizes = { ca: 32, secret: 24, checksum: 4 } as const
const prefixOf = (server: boolean): string => `muster1_${server ? 'server' : 'client'}_`
const sha256 = (data: string | Uint8Array): Buffer => createHash('sha256').update(data).digest()
const checksumOf = (server: boolean, bytes: Uint8Array): Buffer =>
  sha256(Buffer.concat([Buffer.from(prefixOf(server)), bytes])).subarray(0, sizes.checksum)

export const newJoinSecret = (): string => randomBytes(sizes.secret).toString('base64url')

/** What the catalog stores in place of the secret. */
export const joinSecretHash = (secret: string): string => sha256(secret).toString('hex')

/** The ID of a join token that was created through the API. */
export const joinTokenId = (secret: string): string => joinSecretHash(secret).slice(0, 12)

/** Also true for a damaged string, which must not be treated as an address or be quoted. */
export const isJoinString = (text: string): boolean => /muster\d+_(?:server|client)_/.test(text)

/** Unlike {@link isJoinString}, false for a name that only starts like a join token, such as that of its file. */
export const hasJoinSecret = (text: string): boolean => /muster\d+_(?:server|client)_[\w-]{44}/.test(text)

export function formatJoinString({ server, ca, secret, addresses }: JoinString): string {
  const bytes = Buffer.concat([
    Buffer.from(ca, 'base64url'),
    Buffer.from(secret, 'base64url'),
    Buffer.from(addresses.join(' ')),
  ])
  return prefixOf(server) + Buffer.concat([bytes, checksumOf(server, bytes)]).toString('base64url')
}

/**
 * Ignores whitespace, which a terminal adds when it wraps the string.
 * @param source names the string in an error, which never quotes it
 * @throws MusterError JOIN_TOKEN_INVALID
 */
export function parseJoinString(text: string, source = 'the join token'): JoinString {
  const compact = text.replace(/\s/g, '')
  const invalid = (reason: string): MusterError =>
    new MusterError('JOIN_TOKEN_INVALID', `${source} ${reason}`, {
      status: 400,
      hint: 'use the complete output of "muster join-token create"',
    })
  if (compact === '') throw invalid('is empty')
  const server = compact.startsWith(prefixOf(true))
  if (!compact.startsWith(prefixOf(server)))
    throw invalid(`does not start with ${prefixOf(false)} or ${prefixOf(true)}`)
  const encoded = compact.slice(prefixOf(server).length)
  const decoded = Buffer.from(encoded, 'base64url')
  const bytes = decoded.subarray(0, -sizes.checksum)
  const addressesAt = sizes.ca + sizes.secret
  const isIntact =
    decoded.toString('base64url') === encoded
    && bytes.length >= addressesAt
    && decoded.subarray(-sizes.checksum).equals(checksumOf(server, bytes))
  if (!isIntact) throw invalid('is incomplete or damaged')
  return {
    server,
    ca: bytes.subarray(0, sizes.ca).toString('base64url'),
    secret: bytes.subarray(sizes.ca, addressesAt).toString('base64url'),
    addresses: bytes.subarray(addressesAt).toString().split(' ').filter(Boolean),
  }
}
