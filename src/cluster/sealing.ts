import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto'

/*
 * Messages between one agent and the servers that pass through other agents. They are encrypted and authenticated with
 * a key that is derived from the agent's probe key, so that others can neither read nor forge them.
 */

const cipher = 'aes-256-gcm'
const ivBytes = 12
const tagBytes = 16

/** The kind of a message, and what it is valid for. A message does not open in another context. */
export type SealContext = readonly [
  kind: 'status report' | 'challenge' | 'decision' | 'protected entries' | 'manifest query' | 'manifest',
  ...scope: string[],
]

const keyOf = (probeKey: string, context: SealContext): Buffer =>
  createHmac('sha256', probeKey).update(JSON.stringify(context)).digest()

/** Returns base64. */
export function seal(probeKey: string, context: SealContext, message: object): string {
  const iv = randomBytes(ivBytes)
  const sealer = createCipheriv(cipher, keyOf(probeKey, context), iv)
  const data = [sealer.update(JSON.stringify(message)), sealer.final()]
  return Buffer.concat([iv, sealer.getAuthTag(), ...data]).toString('base64')
}

/** Returns undefined unless the message was sealed with this key and in this context. */
export function unseal(probeKey: string, context: SealContext, sealed: string): unknown {
  const bytes = Buffer.from(sealed, 'base64')
  try {
    const opener = createDecipheriv(cipher, keyOf(probeKey, context), bytes.subarray(0, ivBytes), {
      authTagLength: tagBytes,
    })
    opener.setAuthTag(bytes.subarray(ivBytes, ivBytes + tagBytes))
    return JSON.parse(Buffer.concat([opener.update(bytes.subarray(ivBytes + tagBytes)), opener.final()]).toString())
  } catch {
    return undefined
  }
}
