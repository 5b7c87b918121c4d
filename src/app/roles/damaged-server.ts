import {
  decideRemotely,
  decorateMembership,
  MemberListCache,
  nodeAgent,
  ServerPool,
  type Membership,
  type ServerInfo,
} from '../../cluster/index.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { openRemoteCatalog } from './remote-catalog.js'
import type { RoleDeps, DamagedServerRole, ServerRole } from './role.js'

const refreshIntervalMs = 2000

const unready = {
  writable: false,
  serving: false,
  reason: "this server's copy of the data is damaged, so it forwards requests to the other servers",
  hint: 'follow the remedy of the problem etcd-data-differs, which "muster doctor" prints',
  reachable: [],
} as const

/**
 * The role of a server whose copy of the data is damaged. It stays a member and a voter, but its own machine gets the
 * catalog from the other servers, as a client agent does.
 */
export async function damagedServerRole(deps: RoleDeps, server: ServerRole): Promise<DamagedServerRole> {
  const { nodeId, tokens, clock, random, log, closers } = deps
  // With the proof of a server, every call would have all permissions, whatever its token.
  const rpc = { ...deps.rpc, client: deps.rpc.asClientAgent }
  const otherServers = (): readonly ServerInfo[] => server.membership.servers().filter(({ id }) => id !== nodeId)
  const pool = new ServerPool({
    agentId: nodeId,
    initial: otherServers(),
    rpc: rpc.client,
    token: () => tokens.agent,
    clock,
    random,
    log: log.child('cluster'),
  })
  const { role } = await openRemoteCatalog({ ...deps, rpc }, pool)
  const members = openMemberList(deps, pool, server.membership)
  const membership = decorateMembership(server.membership, { members: () => members.members })
  const decide = decideRemotely(pool)
  return {
    ...server,
    ...role,
    kind: 'damaged-server',
    membership,
    readiness: { readiness: () => Promise.resolve(unready), lostContact: () => server.readiness.lostContact() },
    forward: {
      ...role.forward,
      owner: node => nodeAgent({ client: rpc.client, agentRpc: rpc.agentRpc, membership, decide }, node),
      ...(server.forward.decisions && { decisions: server.forward.decisions }),
    },
    start: async () => {
      pool.selector.start()
      const refreshing = untilClosed(async closed => {
        while (!closed.aborted) {
          pool.replace(otherServers(), pool.timings.leaseMs)
          await members.refresh()
          await pause(clock, refreshIntervalMs, closed)
        }
      })
      closers.add('other servers', () => {
        refreshing.close()
        pool.selector.close()
      })
      await server.start()
    },
  }
}

/** The list is requested with the proof of a server, because a server needs no agent token. */
function openMemberList({ nodeId, rpc, clock, random }: RoleDeps, pool: ServerPool, own: Membership): MemberListCache {
  const self = own.members().find(({ id }) => id === nodeId)
  if (self === undefined) throw new TypeError('a server always lists itself')
  const call: ServerPool['call'] = (method, body) => rpc.client.call(pool.selector.addresses()[0] ?? '', method, body)
  return new MemberListCache({ pool: { call, isDown: false }, clock, random, self: () => self })
}
