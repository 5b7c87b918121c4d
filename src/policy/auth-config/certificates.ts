import { createPublicKey, X509Certificate, type KeyObject } from 'node:crypto'
import { errorMessage } from '../../lib/errors.js'
import { certificateChain } from '../../lib/text/pem-certificates.js'
import { invalidConfig } from './config-reader.js'

/** @throws MusterError ACL_INVALID if `pem` is not a PEM certificate; the message names the config `key` */
export function assertCertificates(key: string, pem: string): void {
  try {
    certificateChain(pem)
  } catch {
    throw invalidConfig(`error checking ${key}: could not parse CA PEM value successfully`)
  }
}

const keyTypes: ReadonlySet<string | undefined> = new Set(['rsa', 'ec', 'ed25519'])

/**
 * Parses a PEM public key, or extracts it from a certificate.
 * @throws MusterError ACL_INVALID if it is invalid or its type is not RSA, EC or Ed25519
 */
export function readPublicKey(pem: string, position: number): KeyObject {
  let key: KeyObject
  try {
    if (pem.includes('PRIVATE KEY')) throw new Error('it is a private key')
    key = pem.includes('BEGIN CERTIFICATE') ? new X509Certificate(pem).publicKey : createPublicKey(pem)
  } catch (error) {
    throw invalidConfig(`error parsing public key ${position + 1} of 'JWTValidationPubKeys': ${errorMessage(error)}`)
  }
  if (keyTypes.has(key.asymmetricKeyType)) return key
  throw invalidConfig(
    `error parsing public key ${position + 1} of 'JWTValidationPubKeys': its type is ${key.asymmetricKeyType}, not RSA, EC or Ed25519`,
  )
}
