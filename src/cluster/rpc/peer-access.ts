import { MusterError } from '../../lib/errors.js'
import type { TlsPeer } from '../../lib/tls/index.js'
import type { RpcRequirements } from './types.js'

/*
 * Restricts RPC methods by the TLS identity of the caller. ACL tokens are checked separately.
 */

/**
 * Whether this peer may call the method. A peer is `proven` if its certificate shows what kind of agent it is; without
 * `verify_server_hostname`, any certificate from a file passes as a server's, unproven.
 * @param peer undefined if the caller presented no credentials, as over plaintext; only `verified servers` rejects that
 */
export function peerMayCall(peer: TlsPeer | undefined, { from }: RpcRequirements): boolean {
  if (from === 'verified servers') return peer?.kind === 'server' && peer.proven
  return from !== 'servers' || peer === undefined || peer.kind === 'server'
}

export const serversOnlyError = (method: string): MusterError =>
  new MusterError(
    'CLUSTER_SERVERS_ONLY',
    `only servers may call ${method}, and the caller did not authenticate as one`,
    {
      status: 403,
      hint: 'a server needs the full key as "encrypt", not a join key; key changes require an encrypted connection',
    },
  )

/** The error for an agent without a certificate that requests anything other than a certificate. */
export const noCertificateError = (): MusterError =>
  new MusterError('PEER_NO_CERTIFICATE', 'it presented no certificate', {
    status: 403,
    hint: 'configure it with "cert_file" and "key_file", or with "auto_encrypt"',
  })
