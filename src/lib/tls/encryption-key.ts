import { createHash, createPrivateKey, createPublicKey, hkdfSync, type KeyObject, X509Certificate } from 'node:crypto'
import { base64ErrorOffset } from '../text/base64.js'
import { MusterError } from '../errors.js'
import { createCertificate, type Issuer } from './certificate.js'
import { readIssuer } from './issuer.js'

/**
 * Two CAs that every holder of the key derives identically, byte for byte. docs/reference/key-derivation.md
 * specifies the format.
 */
export interface EncryptionKey {
  /** The value of `encrypt`. Secret; never logged. */
  readonly text: string
  /** Eight hexadecimal digits that identify the key in logs and certificate names without revealing it. */
  readonly id: string
  /** The CA for servers. A join key can verify it but not sign with it. Its raw public key is in base64url. */
  readonly servers: { readonly certificate: string; readonly publicKey: string; readonly issuer: Issuer | undefined }
  /** The CA for client agents. */
  readonly members: { readonly certificate: string; readonly issuer: Issuer }
  /** A restricted key for client agents, which cannot authenticate a server. */
  readonly joinKey: string
}

/** The prefix of join keys. No other key can start with it. */
const joinPrefix = 'join1_'
const salt = 'muster transport security 1'
/** Sizes in bytes of a join key's parts: the members' seed, and the server CA's public key and self-signature. */
const joinParts = { seed: 32, publicKey: 32, signature: 64 } as const
const joinLength = joinParts.seed + joinParts.publicKey + joinParts.signature

/** The DER prefixes of a raw 32-byte Ed25519 key in PKCS #8 and SPKI (RFC 8410). */
const derPrefix = {
  private: Buffer.from('302e020100300506032b657004220420', 'hex'),
  public: Buffer.from('302a300506032b6570032100', 'hex'),
} as const

/** 9999-12-31T23:59:59Z, which means no expiry in RFC 5280. */
const noExpiry = Date.UTC(9999, 11, 31, 23, 59, 59)

/**
 * Derives the CAs from a base64 key of 16, 24 or 32 bytes, or from a join key.
 * @throws MusterError ENCRYPT_KEY_SIZE for a key of another size, ENCRYPT_KEY for any other invalid string
 */
export const readEncryptionKey = (text: string): EncryptionKey =>
  text.startsWith(joinPrefix) ? fromJoinKey(text) : fromFullKey(text)

function fromFullKey(text: string): EncryptionKey {
  const errorOffset = base64ErrorOffset(text)
  if (errorOffset !== undefined) throw invalid(`illegal base64 data at input byte ${errorOffset}`)
  const bytes = Buffer.from(text, 'base64')
  if (![16, 24, 32].includes(bytes.length)) throw invalid('key size must be 16, 24 or 32 bytes', 'ENCRYPT_KEY_SIZE')
  const seedOf = (caName: string): Buffer => Buffer.from(hkdfSync('sha256', bytes, salt, caName, 32))
  const serversKey = privateKey(seedOf('servers'))
  const membersSeed = seedOf('members')
  const membersKey = privateKey(membersSeed)
  const id = idOf(serversKey, membersKey)
  const servers = createCaCertificate('servers', id, serversKey)
  const members = createCaCertificate('members', id, membersKey)
  const signature = new X509Certificate(servers).raw.subarray(-joinParts.signature)
  const joinKey = Buffer.concat([membersSeed, rawPublic(serversKey), signature]).toString('base64url')
  return {
    text,
    id,
    servers: { certificate: servers, publicKey: encodedPublic(serversKey), issuer: issuerOf(servers, serversKey) },
    members: { certificate: members, issuer: issuerOf(members, membersKey) },
    joinKey: joinPrefix + joinKey,
  }
}

function fromJoinKey(text: string): EncryptionKey {
  const encoded = text.slice(joinPrefix.length)
  const bytes = Buffer.from(encoded, 'base64url')
  if (bytes.length !== joinLength || bytes.toString('base64url') !== encoded) throw damaged()
  const signatureAt = joinParts.seed + joinParts.publicKey
  const membersKey = privateKey(bytes.subarray(0, joinParts.seed))
  const serversKey = publicKey(bytes.subarray(joinParts.seed, signatureAt))
  const id = idOf(serversKey, membersKey)
  const servers = createCaCertificate('servers', id, serversKey, bytes.subarray(signatureAt))
  // The ID in the signed name derives from both keys, so this detects a wrong character anywhere.
  if (!new X509Certificate(servers).verify(serversKey)) throw damaged()
  const members = createCaCertificate('members', id, membersKey)
  return {
    text,
    id,
    servers: { certificate: servers, publicKey: encodedPublic(serversKey), issuer: undefined },
    members: { certificate: members, issuer: issuerOf(members, membersKey) },
    joinKey: text,
  }
}

const createCaCertificate = (
  caName: 'servers' | 'members',
  id: string,
  key: KeyObject,
  signature?: Uint8Array,
): string =>
  createCertificate({
    kind: 'ca',
    commonName: `muster ${caName} ${id}`,
    key,
    serial: Uint8Array.of(1),
    notBefore: 0,
    notAfter: noExpiry,
    ...(signature === undefined ? {} : { signature }),
  })

const issuerOf = (certificate: string, key: KeyObject): Issuer =>
  readIssuer(certificate, key.export({ type: 'pkcs8', format: 'pem' }).toString())

const privateKey = (seed: Uint8Array): KeyObject =>
  createPrivateKey({ key: Buffer.concat([derPrefix.private, seed]), type: 'pkcs8', format: 'der' })

const publicKey = (raw: Uint8Array): KeyObject =>
  createPublicKey({ key: Buffer.concat([derPrefix.public, raw]), type: 'spki', format: 'der' })

const rawPublic = (key: KeyObject): Buffer =>
  (key.type === 'private' ? createPublicKey(key) : key)
    .export({ type: 'spki', format: 'der' })
    .subarray(derPrefix.public.length)

const encodedPublic = (key: KeyObject): string => rawPublic(key).toString('base64url')

const idOf = (servers: KeyObject, members: KeyObject): string =>
  createHash('sha256').update(rawPublic(servers)).update(rawPublic(members)).digest('hex').slice(0, 8)

const invalid = (reason: string, code = 'ENCRYPT_KEY'): MusterError =>
  new MusterError(code, reason, {
    status: 400,
    hint: 'generate a key with "muster keygen" and configure all agents with it',
  })

const damaged = (): MusterError =>
  new MusterError('ENCRYPT_KEY', 'the join key is damaged', {
    status: 400,
    hint: 'copy the complete output of "muster keygen -join KEY"',
  })
