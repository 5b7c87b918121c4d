import { MusterError } from '../../lib/errors.js'
import type { TlsPeer } from '../../lib/tls/index.js'
import type { RpcRequirements } from './types.js'

/*
 * Restricts RPC methods by the TLS identity of the caller. ACL tokens are checked separately.
 */

/**
 * Whether this peer may call the method. `verified servers` requires a `proven` peer, whose certificate shows that it
 * is a server. A certificate that is derived from the encryption key always proves the peer's role. A certificate from
 * `cert_file` proves it only with `verify_server_hostname`; without that setting it is accepted as a server's, but not
 * proven.
 * @param peer undefined if the caller presented no credentials, as over plaintext; only `verified servers` rejects that
 */
export function peerMayCall(peer: TlsPeer | undefined, { from }: RpcRequirements): boolean {
  if (from === 'verified servers') return peer?.kind === 'server' && peer.proven
  return from !== 'servers' || peer === undefined || peer.kind === 'server'
}

/** A join key is the restricted form of the gossip key (the full key) that client agents can be given. */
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
