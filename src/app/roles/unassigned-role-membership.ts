import type { Catalog } from '../../catalog/index.js'
import {
  asServer,
  clientTags,
  decorateMembership,
  heartbeat,
  isPermanentRejection,
  joinAddresses,
  memberMethods,
  serverMethods,
  ServerPool,
  type AgentInfo,
  type Membership,
  type ServerInfo,
} from '../../cluster/index.js'
import type { Timer } from '../../lib/async/clock.js'
import { hostPort } from '../../lib/net/host-port.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { persistClientRole } from '../startup/role-file.js'
import type { RoleDeps } from './role.js'
import { assertNoDataLoss } from '../../setup/index.js'
import { selfServer } from '../cluster/self-info.js'

type UnassignedRoleDeps = RoleDeps & { readonly catalog: Catalog }

/** Time for the `join` response to be sent before the agent restarts. */
const responseDelayMs = 100

const leaveTimeoutMs = 5000

/** A join that waits for the restart as a client agent. */
interface PendingJoin {
  readonly count: number
  readonly self: AgentInfo
  readonly pool: ServerPool
  readonly restartTimer: Timer
}

/**
 * Membership of an agent with no configured role. It is a single server until it receives a join request; it then
 * becomes a client agent, unless data in its catalog would be lost.
 */
export function unassignedRoleMembership(inner: Membership, deps: UnassignedRoleDeps): Membership {
  let joined: PendingJoin | undefined
  return decorateMembership(inner, {
    join: async (addresses, wan) => {
      const others = wan ? [] : addresses.filter(address => !isOwnAddress(address, deps))
      if (others.length === 0) return inner.join(addresses, wan)
      joined = await becomeMember(addresses, deps)
      return joined.count
    },
    leave: async () => {
      // Between a join and the restart, the servers already count this agent as a member.
      joined?.restartTimer.cancel()
      await joined?.pool
        .call(
          memberMethods.leave.name,
          { id: deps.nodeId, info: joined.self },
          { timeout: leaveTimeoutMs, mayRetry: true },
        )
        .catch((error: unknown) => {
          deps.log.warn('no server was notified of the leave; this agent will count as failed', {
            error: errorMessage(error),
          })
        })
      await inner.leave()
    },
  })
}

function isOwnAddress(address: string, { settings, rpc }: UnassignedRoleDeps): boolean {
  const { advertiseAddr, bindAddr } = settings
  return [advertiseAddr, bindAddr].some(own => address === own || address === hostPort(own, rpc.server.ports.lan))
}

async function becomeMember(addresses: readonly string[], deps: UnassignedRoleDeps): Promise<PendingJoin> {
  const { settings, nodeId, rpc, clock, log, catalog, restart } = deps
  assertNoDataLoss(catalog, settings.nodeName)
  assertCanStartAsClient(deps)
  if (rpc.server.ports.lan === 0) {
    throw new MusterError('CLUSTER_JOIN_FAILED', 'this agent has no cluster port: another process is using it', {
      hint: 'start it with another -bind address, or another ports.serf_lan',
    })
  }
  const server = selfServer(settings, nodeId, rpc.server)
  const self: AgentInfo = { ...server, server: false, ports: { ...server.ports, raft: 0, wan: 0 } }
  const contacted: string[] = []
  const servers: ServerInfo[] = []
  const joined = await joinAddresses(addresses, {
    port: settings.ports.serfLan,
    handshake: async address => {
      const hello = { from: self, known: [] }
      const response = await serverMethods.hello.call(rpc.agentRpc, address, hello, { anyCluster: true })
      const { datacenter, self: other, servers: known } = response
      if (datacenter !== settings.datacenter)
        throw new MusterError(
          'CLUSTER_WRONG_DATACENTER',
          `Member '${other.name}' part of wrong datacenter '${datacenter}'`,
        )
      contacted.push(address)
      servers.push(...known, ...asServer(other))
    },
  })
  const others = servers.filter(({ id, datacenter }) => id !== self.id && datacenter === self.datacenter)
  const pool = new ServerPool({ agentId: self.id, initial: others, rpc: rpc.client, clock, random: deps.random, log })
  await announce(self, pool, deps)
  persistClientRole(settings.dataDir, contacted)
  log.info('join requested; restarting as a client agent', { addresses: contacted })
  return { count: joined, self, pool, restartTimer: clock.after(responseDelayMs, restart) }
}

function assertCanStartAsClient({ config }: UnassignedRoleDeps): void {
  const { settings, diagnostics } = config.preview({ role: 'client' })
  if (settings !== undefined) return
  const { message = '', hint = '' } = diagnostics.find(({ severity }) => severity === 'error') ?? {}
  throw new MusterError('CLUSTER_JOIN_FAILED', `the configuration is not valid for a client agent: ${message}`, {
    hint,
  })
}

/**
 * Registers this agent as a member before `join` returns, because the caller typically lists the members next. A
 * cluster without a leader admits the agent after its restart instead. If a server rejects the agent, the promise
 * rejects and the agent keeps its role.
 */
async function announce(self: AgentInfo, pool: ServerPool, { log }: UnassignedRoleDeps): Promise<void> {
  try {
    await heartbeat(pool, { info: self, tags: clientTags(self) })
  } catch (error) {
    if (error instanceof MusterError && isPermanentRejection(error)) throw error
    log.warn('no server has accepted this agent as a member yet', { error: errorMessage(error) })
  }
}
