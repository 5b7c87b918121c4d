import type { AclAuthorizer } from '../model/acl/access.js'
import type { AgentGroup, FleetStatus } from '../model/fleet-status.js'
import { agentsStatus } from './agents.js'
import type { FleetFacts } from './facts.js'
import { noMatch, select, wholeFleet } from './selection.js'
import { backupsStatus, serversStatus } from './servers.js'
import { servicesStatus } from './services.js'
import { summaryOf } from './summary.js'

/** Of the entries of each list. */
const maxListed = 1000

const staleCatalog: AgentGroup = { Code: 'stale', Message: 'no leader confirms that the catalog is current', Nodes: [] }

/** Returns the status of the datacenter, or of the part that a query selects, as far as a caller may see it. */
export async function fleetStatus(
  facts: FleetFacts,
  authorizer: AclAuthorizer,
  query = wholeFleet,
): Promise<FleetStatus> {
  const selection = await select(facts, authorizer, query)
  const Servers = serversStatus(facts, authorizer)
  const { agents: Agents, problems, deployment } = await agentsStatus(facts, authorizer, query, selection)
  const { revisions, unmet, unverified } = deployment
  const { ignoresEarlierFailures = false } = query
  const { services: Services, critical } = await servicesStatus(facts, authorizer, selection, maxListed)
  // The instances of a service may all be on external nodes.
  const isAgentless = selection.isNarrowed && selection.unmatched.length + Agents.Alive + Agents.Failed === 0
  const conditions = [
    selection.unmatched,
    isAgentless && query.revision !== undefined ? noMatch('the selected instances have no agent') : [],
    facts.isStale === true || (selection.isNarrowed && Servers.FailureTolerance < 0) ? staleCatalog : [],
    unmet,
    query.isSettled ? critical(node => !ignoresEarlierFailures || !deployment.isBlameKnown(node)) : [],
  ].flat()
  const affected = Services.Down + Services.Degraded + Services.Maintenance
  const parts = {
    Time: new Date(facts.now).toISOString(),
    Servers,
    Agents,
    Revisions: revisions.slice(0, maxListed),
    Unmet: conditions.slice(0, maxListed),
    Unverified: unverified.slice(0, maxListed),
    Problems: problems.slice(0, maxListed),
    Services,
    Backups: backupsStatus(facts, authorizer),
    Truncated: Math.max(problems.length, affected, revisions.length, conditions.length, unverified.length) > maxListed,
    Filtered: !authorizer.allowsAll('node', 'read') || !authorizer.allowsAll('service', 'read'),
  }
  const isFailing =
    conditions.length + Agents.Failed + Agents.Differing > 0
    || (Services.Down > 0 && !ignoresEarlierFailures)
    || Servers.Unhealthy.some(({ Node }) => selection.hasNode(Node))
    || problems.some(({ Severity }) => Severity === 'error')
  const canSeeServices = authorizer.allowsSome('node', 'read') && authorizer.allowsSome('service', 'read')
  const isUnknown = Agents.Unknown.length > 0 || (Agents.Reporting === 0 && !isAgentless) || !canSeeServices
  const State = isFailing ? 'failing' : isUnknown ? 'unknown' : 'ok'
  return { State, Summary: summaryOf(parts, query), ...parts }
}
