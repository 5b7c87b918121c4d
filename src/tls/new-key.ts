import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto'

const privateKeyEncoding = { type: 'pkcs8', format: 'pem' } as const
const publicKeyEncoding = { type: 'spki', format: 'pem' } as const

/**
 * Makes a private key; `createPublicKey` gives its public half.
 *
 * It is read back from text. A key object that Node.js generates shares a lock with the job that made it, and the
 * process hangs for good when the garbage collector frees that job while the key's details are read (seen in 20.20).
 */
export function newKey(kind: 'P-256' | 'ed25519'): KeyObject {
  const { privateKey } =
    kind === 'ed25519'
      ? generateKeyPairSync('ed25519', { privateKeyEncoding, publicKeyEncoding })
      : generateKeyPairSync('ec', { namedCurve: kind, privateKeyEncoding, publicKeyEncoding })
  return createPrivateKey(privateKey)
}
