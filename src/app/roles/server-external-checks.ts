import type { AgentInfo, Catalog } from '../../catalog/index.js'
import type { ClusterMembership } from '../../cluster/index.js'
import type { Declarations } from '../../declared/index.js'
import type { StallClock } from '../../lib/async/stall-clock.js'
import { hostPort } from '../../lib/net/host-port.js'
import { sameName } from '../../lib/text/same-name.js'
import { ExternalChecks } from '../../external-nodes/index.js'
import type { RoleDeps } from './role.js'

interface ServerComponents {
  readonly catalog: Catalog
  readonly declarations: Declarations
  readonly stalls: StallClock
  readonly membership: () => ClusterMembership
}

/** Returns the server that runs the leader tasks, unless it is this one or unknown. */
export function otherLeader(catalog: Catalog, membership: ClusterMembership, self: string): AgentInfo | undefined {
  const leader = membership.taskLeaderAddress
  return catalog.members
    .servers()
    .find(
      ({ state, info }) =>
        state !== 'left' && hostPort(info.address, info.ports.lan) === leader && !sameName(info.id, self),
    )?.info
}

export function openExternalChecks(
  { settings, nodeId, clock, random, certificates, proxies, secrets, beforeFailure, log, problems, closers }: RoleDeps,
  { catalog, declarations, stalls, membership }: ServerComponents,
): ExternalChecks {
  const checks = new ExternalChecks(
    {
      catalog,
      clock,
      random,
      tls: certificates.checks,
      proxies,
      secrets,
      beforeFailure,
      stalls,
      log: log.child('checks'),
      definitions: () => declarations.checkDefinitions,
      isLeader: () => membership().isTaskLeader,
      otherLeader: () => otherLeader(catalog, membership(), nodeId),
    },
    settings,
  )
  problems.add(caller => checks.problems(caller))
  closers.add('checks of external nodes', () => checks.stop())
  return checks
}
