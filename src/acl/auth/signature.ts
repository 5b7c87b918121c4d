import type { KeyObject } from 'node:crypto'
import { compactVerify, errors } from 'jose'
import { tryParseObject, type Fields } from '../../lib/data/plain-data.js'

/** A parsed bearer token whose signature is not verified yet. */
export interface SignedToken {
  readonly text: string
  readonly algorithm: string
  /** The `kid` header, or ''. */
  readonly keyId: string
  readonly claims: Fields
}

/** Maximum bearer token size. Real providers' tokens reach tens of kilobytes. */
const maxTokenBytes = 64 * 1024

/** Parses a compact JWS. Returns an error message if it is malformed. */
export function readSignedToken(text: string): SignedToken | string {
  if (text.length > maxTokenBytes) return `the token has ${text.length} bytes, at most ${maxTokenBytes} are allowed`
  const parts = text.trim().split('.')
  if (parts.length !== 3) return 'square/go-jose: compact JWS format must have three parts'
  const header = readPart(parts[0])
  const claims = readPart(parts[1])
  if (header === undefined || typeof header.alg !== 'string') return 'the header of the token is not JSON'
  if (claims === undefined) return 'the claims of the token are not JSON'
  const keyId = typeof header.kid === 'string' ? header.kid : ''
  return { text: text.trim(), algorithm: header.alg, keyId, claims }
}

const readPart = (part: string | undefined): Fields | undefined =>
  tryParseObject(Buffer.from(part ?? '', 'base64url').toString('utf8'))

const rsa: readonly string[] = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512']
const byCurve: Readonly<Record<string, readonly string[]>> = {
  prime256v1: ['ES256'],
  secp384r1: ['ES384'],
  secp521r1: ['ES512'],
}

/** Returns the signature algorithms allowed for a public key; never HMAC or `none`. */
function algorithmsOf(key: KeyObject): readonly string[] {
  switch (key.asymmetricKeyType) {
    case 'rsa':
      return rsa
    case 'ec':
      return byCurve[key.asymmetricKeyDetails?.namedCurve ?? ''] ?? []
    case 'ed25519':
      return ['EdDSA', 'Ed25519']
    default:
      return []
  }
}

export async function isSignedByAny(token: SignedToken, keys: readonly KeyObject[]): Promise<boolean> {
  for (const key of keys) {
    const algorithms = algorithmsOf(key)
    if (!algorithms.includes(token.algorithm)) continue
    try {
      await compactVerify(token.text, key, { algorithms: [...algorithms] })
      return true
    } catch (error) {
      // Treat other verification errors, such as a key that is too short, as a mismatch.
      if (!(error instanceof errors.JOSEError) && !(error instanceof TypeError)) throw error
    }
  }
  return false
}
