import { randomBytes, type KeyObject } from 'node:crypto'
import { createCertificate, type Issuer } from './certificate.js'
import { newKey } from './new-key.js'

/** Whose a certificate is. None of it decides about anything: the authority that signed does. */
export interface AgentNames {
  readonly node: string
  readonly nodeId: string
  readonly datacenter: string
  /** IP addresses that the agent is reached at. */
  readonly addresses: readonly string[]
}

/** A certificate and its key, PEM. */
export interface AgentCertificate {
  readonly cert: string
  readonly key: string
  /** When there should be another one, in wall-clock milliseconds: long before the end, for clocks that are ahead. */
  readonly renewAt: number
}

const hour = 3_600_000
/**
 * Of an agent's certificate. Whose clock is wrong by up to a day, as with a wrong time zone, is still understood: by
 * those behind since it begins earlier, by those ahead since it is renewed in time.
 */
const validity = { before: 24 * hour, after: 72 * hour, renew: 24 * hour } as const

/** Most characters of a common name in RFC 5280. */
const maxCommonName = 64

/** Makes a new key and a certificate of it, for both ends of a connection. @param now wall-clock milliseconds */
export function createAgentCertificate(issuer: Issuer, names: AgentNames, now: number): AgentCertificate {
  const privateKey = newKey('ed25519')
  const cert = signAgentCertificate(issuer, names, privateKey, now)
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
  return { cert, key, renewAt: now + validity.renew }
}

/** Makes the certificate alone, PEM, for a key that may be another agent's. @param now wall-clock milliseconds */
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
