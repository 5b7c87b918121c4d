import type { AclAuthorizer } from '../model/acl/access.js'
import type { FleetStatus } from '../model/fleet-status.js'
import { agentsStatus } from './agents.js'
import type { FleetFacts } from './facts.js'
import { backupsStatus, serversStatus } from './servers.js'
import { servicesStatus } from './services.js'
import { summaryOf } from './summary.js'

/** Of different problems, and of services. */
const maxListed = 1000

/** Returns the status of the datacenter as far as a caller may see it. */
export async function fleetStatus(facts: FleetFacts, authorizer: AclAuthorizer): Promise<FleetStatus> {
  const Servers = serversStatus(facts, authorizer)
  const { agents: Agents, problems } = await agentsStatus(facts, authorizer)
  const Services = await servicesStatus(facts, authorizer, maxListed)
  const parts = {
    Time: new Date(facts.now).toISOString(),
    Servers,
    Agents,
    Problems: problems.slice(0, maxListed),
    Services,
    Backups: backupsStatus(facts, authorizer),
    Truncated: Math.max(problems.length, Services.Down + Services.Degraded + Services.Maintenance) > maxListed,
    Filtered: !authorizer.allowsAll('node', 'read') || !authorizer.allowsAll('service', 'read'),
  }
  const isFailing =
    Servers.Unhealthy.length + Agents.Failed + Agents.Differing + Services.Down > 0
    || problems.some(({ Severity }) => Severity === 'error')
  const canSeeServices = authorizer.allowsSome('node', 'read') && authorizer.allowsSome('service', 'read')
  const isUnknown = Agents.Unknown.length > 0 || Agents.Reporting === 0 || !canSeeServices
  return { State: isFailing ? 'failing' : isUnknown ? 'unknown' : 'ok', Summary: summaryOf(parts), ...parts }
}
