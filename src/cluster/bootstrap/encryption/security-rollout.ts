import type { PeerSecurity } from '../../../store/etcd/supervisor/index.js'
import { quorum } from '../autopilot/index.js'

/**
 * How a server secures its etcd peer connections. In both states, `trusts` lists the keys that it accepts, and `proves`
 * is the key that it authenticates with.
 */
export interface ServerSecurity {
  /** The state that its etcd currently runs with. */
  readonly now: PeerSecurity
  /** The target state according to its keys. */
  readonly wanted: PeerSecurity
}

export interface SecuredServer {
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
  | { readonly do: 'secure'; readonly server: string; readonly next: PeerSecurity }
  | { readonly do: 'transfer-leadership'; readonly to: string }

type RespondingServer = SecuredServer & { readonly security: ServerSecurity }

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
export function nextSecurityStep(servers: readonly SecuredServer[]): SecurityStep | undefined {
  const responding = servers.filter((server): server is RespondingServer => server.security !== undefined)
  const all = responding.length === servers.length ? responding : undefined
  const changes = responding.map(server => ({ server, next: nextSecurity(server, all) }))

  const keySwitch = changes.find(({ server, next }) => next.proves !== server.security.now.proves)
  if (keySwitch !== undefined) {
    const { server, next } = keySwitch
    return { do: 'secure', server: server.id, next: { ...server.security.now, proves: next.proves } }
  }

  const restarts = changes.filter(({ server: { security }, next }) => !isSame(security.now, next))
  const restart = restarts.find(({ server }) => !server.leader) ?? restarts[0]
  if (restart === undefined || !canRestart(restart.server, servers)) return undefined
  const { server, next } = restart
  const successor = servers.find(({ id, voter, healthy }) => id !== server.id && voter && healthy)
  if (server.leader && successor !== undefined) return { do: 'transfer-leadership', to: successor.id }
  return { do: 'secure', server: server.id, next }
}

/**
 * Returns the security state that a server can safely move to. `all` is every server, or undefined if any does not
 * respond.
 */
function nextSecurity(
  { id, security: { now, wanted } }: RespondingServer,
  all: readonly RespondingServer[] | undefined,
): PeerSecurity {
  const others = all?.filter(server => server.id !== id).map(({ security }) => security.now)
  const isTrustedByAll = (key: string): boolean =>
    key !== '' && all?.every(({ security }) => security.now.trusts.includes(key)) === true
  const proves = isTrustedByAll(wanted.proves) ? wanted.proves : now.proves
  const canConnectEncrypted =
    isTrustedByAll(proves) && others?.every(other => now.trusts.includes(other.proves)) === true
  const encrypted = wanted.encrypted && (now.encrypted || canConnectEncrypted)
  const trusts = [...wanted.trusts, ...now.trusts.filter(key => !wanted.trusts.includes(key))]
  // If the server has no key, the keys that etcd was started with are harmless once all servers use plaintext.
  const needsOldKeys =
    wanted.trusts.length === 0
    || others === undefined
    || [...others, { proves }].some(other => other.proves !== '' && !wanted.trusts.includes(other.proves))
  return { proves, encrypted, trusts: needsOldKeys ? trusts : wanted.trusts }
}

/** Whether Raft stays available while this server's etcd restarts. A cluster of one or two servers pauses briefly. */
function canRestart({ id, voter }: SecuredServer, servers: readonly SecuredServer[]): boolean {
  if (!voter) return true
  const voters = servers.filter(server => server.voter)
  const others = voters.filter(server => server.id !== id)
  // An unhealthy server whose agent responds is still restarting, for example from the previous step.
  const isSettled = others.every(({ healthy, security }) => healthy || security === undefined)
  return isSettled && others.filter(({ healthy }) => healthy).length >= Math.min(others.length, quorum(voters.length))
}

const isSame = (one: PeerSecurity, other: PeerSecurity): boolean =>
  one.encrypted === other.encrypted
  && one.trusts.length === other.trusts.length
  && one.trusts.every(key => other.trusts.includes(key))
