import { openAutoJoin } from '../cluster/auto-join.js'
import { removeForeignKeyring } from '../startup/keyring-file.js'
import { replaceIdentity } from '../cluster/new-node-id.js'
import { openProbeKey } from '../cluster/probe-key.js'
import type { AgentRole, RoleDeps } from './role.js'
import { Enroller, withEnrollmentFailure, withoutCluster } from '../../setup/index.js'

export type EnrollingRole = AgentRole & Pick<Enroller, 'enroll'>

/** Lets an agent of any role enroll. While its enrollment is pending, it runs its checks and reports why it waits. */
export function withEnrollment(role: AgentRole, deps: RoleDeps): EnrollingRole {
  const enroller = openEnroller(role, deps)
  const isPending = deps.settings.enrollment === 'pending'
  return {
    ...role,
    ...(isPending && { membership: withoutCluster(role.membership) }),
    readiness: withEnrollmentFailure(role.readiness, enroller, isPending),
    enroll: enroller.enroll,
    start: async () => {
      if (!isPending) await role.start()
      enroller.start()
    },
  }
}

export function openEnroller(role: AgentRole, deps: RoleDeps): Enroller {
  const { config, settings, nodeId, restart, identities, rpc, tokens, clock, random, log, problems, closers } = deps
  const { addresses, autoJoin } = openAutoJoin(deps, 'lan')
  const enroller = new Enroller({
    settings,
    nodeId,
    config,
    configuredTargets: { addresses: [...settings.cluster.startJoin, ...addresses], autoJoin },
    files: {
      probeKey: () => openProbeKey(deps),
      replaceNodeId: id => replaceIdentity(settings.dataDir, nodeId, config.persistence, id),
      removeForeignKeyring: key => {
        removeForeignKeyring(settings, key)
      },
    },
    identity: identities.agent,
    rpcServer: rpc.server,
    tokens,
    catalog: role.catalog,
    membership: role.membership,
    callers: role.callers,
    restart,
    clock,
    random,
    log,
  })
  problems.add(() => enroller.problems())
  closers.own('enrollment', enroller)
  return enroller
}
