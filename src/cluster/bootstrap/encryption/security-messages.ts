// Wire format of a server's etcd peer TLS settings ("security"), which the leader reads and sets during a key rotation.
// Fields are sent under the names that earlier releases gave them: `now`, `wanted`, `trusts` and `proves`.

import type { PeerSecurity } from '../../../store/etcd/supervisor/index.js'
import { MessageReader } from '../../rpc/index.js'
import type { ServerSecurity } from './security-rollout.js'
import { renameKeys } from '../../../lib/data/plain-data.js'

/** Upper bound for a server's keys. It normally has two during a rotation. */
const maxKeys = 16

export const encodeServerSecurity = ({ current, target }: ServerSecurity): object => ({
  now: encodeSecurity(current),
  wanted: encodeSecurity(target),
})

export const encodeSecurity = (security: PeerSecurity): object =>
  renameKeys(security, { trustedKeys: 'trusts', signingKey: 'proves' })

/**
 * Parses a server's report of its peer security.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readServerSecurity(body: unknown): ServerSecurity {
  const { now: current, wanted: target } = body as { readonly now?: unknown; readonly wanted?: unknown }
  return { current: readSecurity(current), target: readSecurity(target) }
}

/** @throws MusterError CLUSTER_MESSAGE */
export function readSecurity(value: unknown): PeerSecurity {
  const read = new MessageReader(value, 'the security of a server')
  return {
    encrypted: read.flag('encrypted'),
    trustedKeys: read.list('trusts', maxKeys, String),
    signingKey: read.text('proves'),
  }
}
