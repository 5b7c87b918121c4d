import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto'

const privateKeyEncoding = { type: 'pkcs8', format: 'pem' } as const
const publicKeyEncoding = { type: 'spki', format: 'pem' } as const

/**
 * Generates a private key; use `createPublicKey` for its public half.
 *
 * The key is reparsed from PEM. A key object that Node.js generates shares a lock with its generation job, and the
 * process deadlocks if the garbage collector frees that job while the key's details are being read (seen in 20.20).
 */
export function newKey(kind: 'P-256' | 'ed25519'): KeyObject {
  const { privateKey } =
    kind === 'ed25519'
      ? generateKeyPairSync('ed25519', { privateKeyEncoding, publicKeyEncoding })
      : generateKeyPairSync('ec', { namedCurve: kind, privateKeyEncoding, publicKeyEncoding })
  return createPrivateKey(privateKey)
}
