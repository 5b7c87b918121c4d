import type { PeerSecurity } from '../../../store/etcd/supervisor/index.js'
import { MessageReader } from '../../rpc/index.js'
import type { ServerSecurity } from './security-rollout.js'

/** Upper bound for a server's keys. It normally has two during a rotation. */
const maxKeys = 16

/**
 * Parses a server's report of its peer security.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readServerSecurity(body: unknown): ServerSecurity {
  const { now, wanted } = body as { readonly now?: unknown; readonly wanted?: unknown }
  return { now: readSecurity(now), wanted: readSecurity(wanted) }
}

/** @throws MusterError CLUSTER_MESSAGE */
export function readSecurity(value: unknown): PeerSecurity {
  const read = new MessageReader(value, 'the security of a server')
  return {
    encrypted: read.flag('encrypted'),
    trusts: read.list('trusts', maxKeys, String),
    proves: read.text('proves'),
  }
}
