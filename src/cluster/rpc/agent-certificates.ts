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
import { object, withEncoder } from '../../lib/json/decoders.js'
import type { RpcRequirements, RpcClient, RpcServer } from './types.js'
import { base64, items, text } from './message-fields.js'
import { RpcMethod } from './declared-method.js'

/*
 * Both ends of `auto_encrypt`: a client agent without a TLS certificate requests one from a server. `servers` and
 * `members` are the two CAs of the cluster's encryption key, for servers and for client agents.
 */

const maxKeyBytes = 100
const certificateBytes = base64(4096)

/** PEM, which is sent as DER. */
const certificate = withEncoder(
  value => new X509Certificate(certificateBytes(value)).toString(),
  pem => new X509Certificate(pem).raw.toString('base64'),
)

const method = new RpcMethod(
  'agent/certificate',
  object({ node: text, nodeId: text, addresses: items(String, 8), key: base64(maxKeyBytes) }),
  object({ certificate, servers: certificate, members: certificate }),
)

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
  method.handle(server, { from: 'anyone', requires, filtersBy: 'nothing' }, request => {
    const addresses = request.addresses.filter(one => isIP(one) > 0 && !one.includes('%'))
    const names = { node: request.node, nodeId: request.nodeId, datacenter, addresses }
    const { servers, members } = key()
    return {
      certificate: signAgentCertificate(members.issuer, names, publicKey(request.key), now()),
      servers: servers.certificate,
      members: members.certificate,
    }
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
  const key = createPublicKey(privateKey).export({ type: 'spki', format: 'der' })
  const { certificate: cert, ...cas } = await method.call(client, address, { node, nodeId, addresses, key }, { token })
  return { cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(), ...cas }
}

function publicKey(der: Buffer): KeyObject {
  try {
    const key = createPublicKey({ key: der, type: 'spki', format: 'der' })
    if (key.asymmetricKeyType === 'ed25519') return key
  } catch {
    // Reject it below, like a key of another type.
  }
  throw new MusterError('CLUSTER_MESSAGE', 'the request for a certificate has no Ed25519 key', { status: 400 })
}
