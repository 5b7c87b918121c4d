// Plans a rolling change of the TLS settings ("security") between the servers' etcd members. Each key in the keyring
// acts as a CA: a server trusts a set of keys, and authenticates with a certificate signed by one, its signing key.

import type { PeerSecurity } from '../../../store/etcd/supervisor/index.js'
import { quorum } from '../autopilot/index.js'

/** How a server secures its etcd peer connections. */
export interface ServerSecurity {
  /** The settings that its etcd currently runs with. */
  readonly current: PeerSecurity
  /** The settings that its keyring calls for. */
  readonly target: PeerSecurity
}

export interface RolloutServer {
  readonly id: string
  readonly voter: boolean
  readonly leader: boolean
  /** Its etcd is in contact with the leader and has caught up. */
  readonly healthy: boolean
  /** Undefined while its agent does not respond. */
  readonly security: ServerSecurity | undefined
}

/** Either reconfigures a server, or transfers leadership to another server before the leader is reconfigured. */
export type SecurityStep =
  | { readonly do: 'reconfigure'; readonly server: string; readonly next: PeerSecurity }
  | { readonly do: 'transfer-leadership'; readonly to: string }

type RespondingServer = RolloutServer & { readonly security: ServerSecurity }

/**
 * Returns the next step from the servers' current security state toward the one that their keys specify, or undefined
 * if there is nothing to do or it must wait. All servers can still communicate after each step:
 *
 * - A server trusts a new key before any server authenticates with it.
 * - It authenticates with a new key once all servers trust that key.
 * - It requires encryption once all servers can connect that way. Plaintext always works.
 * - It stops trusting a key once no server authenticates with it.
 *
 * Changes that restart etcd are applied one server at a time, the leader last, and only if the others have a majority
 * without it.
 */
export function nextSecurityStep(servers: readonly RolloutServer[]): SecurityStep | undefined {
  const responding = servers.filter((server): server is RespondingServer => server.security !== undefined)
  const all = responding.length === servers.length ? responding : undefined
  const changes = responding.map(server => ({ server, next: nextSecurity(server, all) }))

  const keySwitch = changes.find(({ server, next }) => next.signingKey !== server.security.current.signingKey)
  if (keySwitch !== undefined) {
    const { server, next } = keySwitch
    return { do: 'reconfigure', server: server.id, next: { ...server.security.current, signingKey: next.signingKey } }
  }

  const restarts = changes.filter(({ server: { security }, next }) => !isSame(security.current, next))
  const restart = restarts.find(({ server }) => !server.leader) ?? restarts[0]
  if (restart === undefined || !canRestart(restart.server, servers)) return undefined
  const { server, next } = restart
  const successor = servers.find(({ id, voter, healthy }) => id !== server.id && voter && healthy)
  if (server.leader && successor !== undefined) return { do: 'transfer-leadership', to: successor.id }
  return { do: 'reconfigure', server: server.id, next }
}

/**
 * Returns the security state that a server can safely move to. `all` is every server, or undefined if any does not
 * respond.
 */
function nextSecurity(
  { id, security: { current, target } }: RespondingServer,
  all: readonly RespondingServer[] | undefined,
): PeerSecurity {
  const others = all?.filter(server => server.id !== id).map(({ security }) => security.current)
  const isTrustedByAll = (key: string): boolean =>
    key !== '' && all?.every(({ security }) => security.current.trustedKeys.includes(key)) === true
  const signingKey = isTrustedByAll(target.signingKey) ? target.signingKey : current.signingKey
  const canConnectEncrypted =
    isTrustedByAll(signingKey) && others?.every(other => current.trustedKeys.includes(other.signingKey)) === true
  const encrypted = target.encrypted && (current.encrypted || canConnectEncrypted)
  const trustedKeys = [...target.trustedKeys, ...current.trustedKeys.filter(key => !target.trustedKeys.includes(key))]
  // If the server has no key, the keys that etcd was started with are harmless once all servers use plaintext.
  const needsOldKeys =
    target.trustedKeys.length === 0
    || others === undefined
    || [...others, { signingKey }].some(
      other => other.signingKey !== '' && !target.trustedKeys.includes(other.signingKey),
    )
  return { signingKey, encrypted, trustedKeys: needsOldKeys ? trustedKeys : target.trustedKeys }
}

/** Whether Raft stays available while this server's etcd restarts. A cluster of one or two servers pauses briefly. */
function canRestart({ id, voter }: RolloutServer, servers: readonly RolloutServer[]): boolean {
  if (!voter) return true
  const voters = servers.filter(server => server.voter)
  const others = voters.filter(server => server.id !== id)
  // An unhealthy server whose agent responds is still restarting, for example from the previous step.
  const isSettled = others.every(({ healthy, security }) => healthy || security === undefined)
  return isSettled && others.filter(({ healthy }) => healthy).length >= Math.min(others.length, quorum(voters.length))
}

const isSame = (one: PeerSecurity, other: PeerSecurity): boolean =>
  one.encrypted === other.encrypted
  && one.trustedKeys.length === other.trustedKeys.length
  && one.trustedKeys.every(key => other.trustedKeys.includes(key))
