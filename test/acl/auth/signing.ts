import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { exportJWK, SignJWT, type JWTPayload } from 'jose'

/** A key that an identity provider signs with. */
export interface SigningKey {
  readonly algorithm: string
  readonly privateKey: KeyObject
  readonly publicKey: KeyObject
  /** The public key as PEM. */
  readonly pem: string
}

/** Generates a key for a JWS algorithm. */
export function signingKey(algorithm: string): SigningKey {
  // Re-imported from PEM; see src/lib/tls/new-key.ts for the reason.
  const privateKey = createPrivateKey(pairFor(algorithm).privateKey.export({ type: 'pkcs8', format: 'pem' }))
  const publicKey = createPublicKey(privateKey)
  return { algorithm, privateKey, publicKey, pem: publicKey.export({ type: 'spki', format: 'pem' }).toString() }
}

function pairFor(algorithm: string): { readonly privateKey: KeyObject; readonly publicKey: KeyObject } {
  const curves: Readonly<Record<string, string>> = { ES256: 'P-256', ES384: 'P-384', ES512: 'P-521' }
  const namedCurve = curves[algorithm]
  if (namedCurve !== undefined) return generateKeyPairSync('ec', { namedCurve })
  return algorithm === 'EdDSA' ? generateKeyPairSync('ed25519') : generateKeyPairSync('rsa', { modulusLength: 2048 })
}

/** A bearer token with these claims. */
export const signed = (claims: JWTPayload, { algorithm, privateKey }: SigningKey, kid?: string): Promise<string> =>
  new SignJWT(claims).setProtectedHeader({ alg: algorithm, ...(kid !== undefined && { kid }) }).sign(privateKey)

/** A JWKS document as JSON text. */
export async function keySet(...keys: readonly (readonly [kid: string, key: SigningKey])[]): Promise<string> {
  const published = keys.map(async ([kid, { publicKey, algorithm }]) => ({
    ...(await exportJWK(publicKey)),
    kid,
    alg: algorithm,
    use: 'sig',
  }))
  return JSON.stringify({ keys: await Promise.all(published) })
}
