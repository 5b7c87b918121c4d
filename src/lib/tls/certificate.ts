import { createHash, createPublicKey, sign, type KeyObject } from 'node:crypto'
import { parseAddress } from '../net/address-bytes.js'
import { bits, context, integer, namedBits, octets, oid, sequence, setOf, time, booleanTrue, utf8 } from './der.js'

/** Subject alternative names. */
export interface AlternativeNames {
  readonly dns?: readonly string[]
  readonly ip?: readonly string[]
  readonly uri?: readonly string[]
}

/** The issuer name and signing key of a CA. */
export interface Issuer {
  /** The encoded subject of the CA's certificate. */
  readonly name: Uint8Array
  readonly keyId: Uint8Array
  readonly key: KeyObject
}

export interface CertificateContent {
  readonly commonName: string
  /** The subject key. For a private key, its public part is used. */
  readonly key: KeyObject
  /** A positive number. */
  readonly serial: Uint8Array
  /** Wall-clock milliseconds. */
  readonly notBefore: number
  readonly notAfter: number
  readonly kind: 'ca' | 'end'
  readonly names?: AlternativeNames
  readonly purposes?: readonly ('server' | 'client')[]
  /** Name constraints for a CA: it may issue only for names under these domains. */
  readonly permittedDomains?: readonly string[]
  /** Absent for a self-signed certificate. */
  readonly issuer?: Issuer
  /** A precomputed signature of the same content, which allows rebuilding the certificate without the private key. */
  readonly signature?: Uint8Array
}

const algorithms = {
  ec: { oid: '1.2.840.10045.4.3.2', hash: 'sha256' },
  ed25519: { oid: '1.3.101.112', hash: null },
  rsa: { oid: '1.2.840.113549.1.1.11', hash: 'sha256' },
} as const

const extensions = {
  subjectKeyId: '2.5.29.14',
  keyUsage: '2.5.29.15',
  alternativeNames: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  nameConstraints: '2.5.29.30',
  caKeyId: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
} as const

const purposeIds = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const

/** Bits of the keyUsage extension. */
const usages = { digitalSignature: 0, keyEncipherment: 2, keyCertSign: 5, crlSign: 6 } as const

/** GeneralName tags from RFC 5280. */
const nameTags = { dns: 2, uri: 6, ip: 7 } as const

/**
 * Creates a signed X.509 v3 certificate in PEM. With deterministic signatures (Ed25519, RSA), the same content yields
 * the same bytes.
 * @throws TypeError if the signing key is not EC P-256, Ed25519 or RSA
 */
export function createCertificate(content: CertificateContent): string {
  const { commonName, key, issuer } = content
  const signer = issuer?.key ?? key
  const algorithm = algorithmOf(signer)
  const algorithmId =
    algorithm.hash === 'sha256' && signer.asymmetricKeyType === 'rsa'
      ? sequence(oid(algorithm.oid), Buffer.from([0x05, 0x00]))
      : sequence(oid(algorithm.oid))
  const subject = commonNameOf(commonName)
  const body = sequence(
    context(0, integer(Buffer.from([2])), true),
    integer(content.serial),
    algorithmId,
    issuer?.name ?? subject,
    sequence(time(content.notBefore), time(content.notAfter)),
    subject,
    publicInfo(key),
    context(3, sequence(...extensionsOf(content)), true),
  )
  const signature = content.signature ?? sign(algorithm.hash, body, signer)
  return pem('CERTIFICATE', sequence(body, algorithmId, bits(signature)))
}

/** The key identifier: SHA-256 of the SubjectPublicKeyInfo. */
export const keyIdOf = (key: KeyObject): Buffer => createHash('sha256').update(publicInfo(key)).digest()

/** Encodes a distinguished name that has only a common name. */
const commonNameOf = (text: string): Buffer => sequence(setOf(sequence(oid('2.5.4.3'), utf8(text))))

function algorithmOf(key: KeyObject): (typeof algorithms)[keyof typeof algorithms] {
  const kind = key.asymmetricKeyType
  if (kind === 'ed25519' || kind === 'rsa' || (kind === 'ec' && key.asymmetricKeyDetails?.namedCurve === 'prime256v1'))
    return algorithms[kind]
  throw new TypeError('the signing key must be EC P-256, Ed25519 or RSA')
}

const publicInfo = (key: KeyObject): Buffer =>
  (key.type === 'private' ? createPublicKey(key) : key).export({ type: 'spki', format: 'der' })

function extensionsOf({ kind, key, issuer, names, purposes, permittedDomains }: CertificateContent): readonly Buffer[] {
  const isCa = kind === 'ca'
  const keyId = keyIdOf(key)
  const { digitalSignature, keyEncipherment, keyCertSign, crlSign } = usages
  const usage = isCa ? namedBits(digitalSignature, keyCertSign, crlSign) : namedBits(digitalSignature, keyEncipherment)
  const alternative = names === undefined ? [] : namesOf(names)
  return [
    extension('keyUsage', usage, true),
    ...(purposes === undefined
      ? []
      : [extension('extendedKeyUsage', sequence(...purposes.map(purpose => oid(purposeIds[purpose]))))]),
    extension('basicConstraints', isCa ? sequence(booleanTrue) : sequence(), true),
    extension('subjectKeyId', octets(keyId)),
    extension('caKeyId', sequence(context(0, issuer?.keyId ?? keyId))),
    ...(alternative.length === 0 ? [] : [extension('alternativeNames', sequence(...alternative))]),
    ...(permittedDomains === undefined
      ? []
      : [extension('nameConstraints', sequence(context(0, subtrees(permittedDomains), true)), true)]),
  ]
}

const extension = (name: keyof typeof extensions, value: Buffer, critical = false): Buffer =>
  sequence(oid(extensions[name]), ...(critical ? [booleanTrue] : []), octets(value))

const subtrees = (domains: readonly string[]): Buffer =>
  Buffer.concat(domains.map(domain => sequence(context(nameTags.dns, Buffer.from(domain, 'latin1')))))

const namesOf = ({ dns = [], ip = [], uri = [] }: AlternativeNames): readonly Buffer[] => [
  ...dns.map(name => context(nameTags.dns, Buffer.from(name, 'latin1'))),
  ...ip.map(address => context(nameTags.ip, parseAddress(address) ?? Buffer.alloc(0))),
  ...uri.map(one => context(nameTags.uri, Buffer.from(one, 'latin1'))),
]

const pem = (label: string, bytes: Buffer): string =>
  `-----BEGIN ${label}-----\n${bytes.toString('base64').replace(/.{1,64}/g, '$&\n')}-----END ${label}-----\n`
