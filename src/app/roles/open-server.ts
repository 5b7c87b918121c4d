// The entry point of the code that only servers load. A static import of a server's role from code that every agent
// loads would cost each client agent memory.
import type { Membership } from '../../cluster/index.js'
import { etcdVersion } from '../../store/etcd/supervisor/index.js'
import type { Store } from '../../store/index.js'
import { openDamageMark } from './damage-mark.js'
import { damagedServerRole } from './damaged-server.js'
import { externalEtcdBackend } from './external-etcd-server.js'
import { acceptSecondServer, logIfEtcdMissing } from './move-to-etcd.js'
import { raftBackend } from './raft-server.js'
import type { AgentRole, RoleDeps } from './role.js'
import { serverRole } from './server-role.js'
import { singleServerBackend } from './single-server.js'
import { unassignedRoleMembership } from './unassigned-role-membership.js'

export { ClusterInit } from '../../setup/index.js'
export { guardEmptyStart } from '../startup/empty-start.js'
export { openSingleServerStore } from './single-server.js'

/** Opens the role of a single server if it has a store, or else that of a cluster server. */
export async function openRole(deps: RoleDeps, singleServerStore: Store | undefined): Promise<AgentRole> {
  if (singleServerStore !== undefined) return serverRole(deps, await singleServerBackend(deps, singleServerStore))
  if (deps.settings.engine === 'external') return serverRole(deps, externalEtcdBackend(deps))
  // Fail early if the etcd executable is missing, rather than after the servers have agreed to bootstrap.
  await etcdVersion(deps.settings.etcd.program)
  const damage = openDamageMark(deps)
  const role = serverRole(deps, raftBackend(deps, damage))
  return damage.isDamaged ? damagedServerRole(deps, role) : role
}

/** Returns the role's membership, extended with the joins that restart the agent in another role. */
export function openMembership({ membership, catalog }: AgentRole, deps: RoleDeps): Membership {
  const { server, engine, hasNoRole } = deps.settings
  if (server && engine !== 'etcd') acceptSecondServer({ ...deps, catalog })
  logIfEtcdMissing(deps)
  return hasNoRole ? unassignedRoleMembership(membership, { ...deps, catalog }) : membership
}
