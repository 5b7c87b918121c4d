import { randomBytes, type KeyObject } from 'node:crypto'
import { createCertificate, type Issuer } from './certificate.js'
import { newKey } from './new-key.js'

/** The subject of a certificate. It is informational; only the signing CA determines access. */
export interface AgentNames {
  readonly node: string
  readonly nodeId: string
  readonly datacenter: string
  readonly addresses: readonly string[]
}

export interface AgentCertificate {
  readonly cert: string
  readonly key: string
  /** In wall-clock milliseconds. */
  readonly issuedAt: number
  /** When to renew, in wall-clock milliseconds. Well before expiry, to allow for peers whose clocks are ahead. */
  readonly renewAt: number
}

const hour = 3_600_000
/**
 * Tolerates clock errors of up to a day, as from a wrong time zone: backdating covers clocks that are behind, and early
 * renewal covers those that are ahead.
 */
const validity = { before: 24 * hour, after: 72 * hour, renew: 24 * hour } as const

/** Maximum common name length in RFC 5280. */
const maxCommonName = 64

/**
 * Creates a key and a certificate for both client and server use.
 * @param now wall-clock milliseconds
 */
export function createAgentCertificate(issuer: Issuer, names: AgentNames, now: number): AgentCertificate {
  const privateKey = newKey('ed25519')
  const cert = signAgentCertificate(issuer, names, privateKey, now)
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
  return { cert, key, issuedAt: now, renewAt: now + validity.renew }
}

/** Also true once the clock has been set back, because the certificate may then start in the future. */
export const needsRenewal = ({ issuedAt, renewAt }: AgentCertificate, now: number): boolean =>
  now < issuedAt || now >= renewAt

/**
 * Signs a PEM certificate for an existing key, which may be another agent's.
 * @param now wall-clock milliseconds
 */
export const signAgentCertificate = (
  issuer: Issuer,
  { node, nodeId, datacenter, addresses }: AgentNames,
  key: KeyObject,
  now: number,
): string =>
  createCertificate({
    kind: 'end',
    commonName: node.slice(0, maxCommonName),
    key,
    serial: randomBytes(16),
    notBefore: now - validity.before,
    notAfter: now + validity.after,
    names: { ip: addresses, uri: [`muster://${encodeURIComponent(datacenter)}/${encodeURIComponent(nodeId)}`] },
    purposes: ['server', 'client'],
    issuer,
  })
