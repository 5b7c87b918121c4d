import { createPublicKey, X509Certificate, type KeyObject } from 'node:crypto'
import { isIP } from 'node:net'
import { MusterError } from '../../lib/errors.js'
import {
  newKey,
  signAgentCertificate,
  type AgentNames,
  type EncryptionKey,
  type IssuedCertificate,
} from '../../lib/tls/index.js'
import { MessageReader } from './message-reader.js'
import type { RpcRequirements, RpcClient, RpcServer } from './types.js'

/*
 * Both ends of `auto_encrypt`: a client agent without a TLS certificate requests one from a server. `servers` and
 * `members` are the two CAs of the cluster's encryption key, for servers and for client agents.
 */

const method = 'agent/certificate'

/** Maximum size of an encoded public key and certificate, in bytes. */
const maxBytes = { key: 100, certificate: 4096 }

export interface CertificateIssuerDeps {
  /** Access requirements for getting a certificate. */
  readonly requires: RpcRequirements['requires']
  /** Returns the primary encryption key. */
  readonly key: () => EncryptionKey
  readonly datacenter: string
  /** Wall-clock milliseconds. */
  readonly now: () => number
}

/**
 * Issues certificates to client agents that have none. Such a certificate identifies a client agent, never a server.
 */
export function registerCertificateHandler(
  server: Pick<RpcServer, 'handle'>,
  { requires, key, datacenter, now }: CertificateIssuerDeps,
): void {
  server.handle(method, { from: 'anyone', requires, filtersBy: 'nothing' }, body => {
    const request = new MessageReader(body, 'the request for a certificate')
    const names = {
      node: request.text('node'),
      nodeId: request.text('nodeId'),
      datacenter,
      addresses: request.list('addresses', 8, one => String(one)).filter(one => isIP(one) > 0 && !one.includes('%')),
    }
    const { servers, members } = key()
    const certificate = signAgentCertificate(
      members.issuer,
      names,
      publicKey(request.bytes('key', maxBytes.key)),
      now(),
    )
    const response = { certificate, servers: servers.certificate, members: members.certificate }
    return Promise.resolve(Object.fromEntries(Object.entries(response).map(([name, pem]) => [name, encoded(pem)])))
  })
}

/**
 * Generates a key pair and requests a certificate for it from a server.
 * @param token the agent's token, which needs write access to its node
 * @throws MusterError as {@link RpcClient.call} does
 */
export async function fetchCertificate(
  client: Pick<RpcClient, 'call'>,
  address: string,
  { node, nodeId, addresses }: Omit<AgentNames, 'datacenter'>,
  token: string,
): Promise<IssuedCertificate> {
  const privateKey = newKey('ed25519')
  const key = createPublicKey(privateKey).export({ type: 'spki', format: 'der' }).toString('base64')
  const response = new MessageReader(
    await client.call(address, method, { node, nodeId, addresses, key }, { token }),
    address,
  )
  const read = (name: string): string => new X509Certificate(response.bytes(name, maxBytes.certificate)).toString()
  return {
    cert: read('certificate'),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    servers: read('servers'),
    members: read('members'),
  }
}

const encoded = (pem: string): string => new X509Certificate(pem).raw.toString('base64')

function publicKey(der: Buffer): KeyObject {
  try {
    const key = createPublicKey({ key: der, type: 'spki', format: 'der' })
    if (key.asymmetricKeyType === 'ed25519') return key
  } catch {
    // Reject it below, like a key of another type.
  }
  throw new MusterError('CLUSTER_MESSAGE', 'the request for a certificate has no Ed25519 key', { status: 400 })
}
