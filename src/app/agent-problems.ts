import type { Agent } from '../agent/index.js'
import type { CheckRunner } from '../checks/index.js'
import { hasIpv6 } from '../config/index.js'
import type { DnsServer } from '../dns/index.js'
import type { HttpServer } from '../http/index.js'
import type { Problem } from '../lib/problem.js'
import type { AgentCertificates } from './cluster/certificates.js'
import { pendingKeyRemedy } from './startup/keyring-file.js'
import type { DeclaredTemplates } from './consumers/declared-templates.js'
import type { StartConfig } from './startup/read-config.js'
import type { MoveFailures } from './roles/move-failures.js'
import type { AgentRole, RoleDeps } from './roles/role.js'
import { addressFamilyProblems, closedPortProblems } from './problems/address-problems.js'
import { certificateProblems } from './problems/certificate-problems.js'
import { advisoryProblems, aliasProblems, lateCheckProblems, retainedCheckProblems } from './problems/check-problems.js'
import { configProblems, overrideProblems } from './problems/config-problems.js'
import { diskProblems } from './problems/disk-problems.js'
import { dnsProblems } from './problems/dns-problems.js'
import { lostRegistrationProblems } from './problems/journal-problems.js'
import { moveProblems, unusedCatalogProblems } from './roles/move-problems.js'
import type { ProblemSource } from './problems/problem-list.js'
import { sourceProblems } from './problems/source-problems.js'
import { deniedSyncProblems, syncLagProblems, unsavedProblems } from './problems/sync-problems.js'
import { templateProblems } from './consumers/template-problems.js'
import { viewProblems } from './problems/view-problems.js'

type AgentProblemsDeps = Pick<RoleDeps, 'settings' | 'identities' | 'rpc' | 'views' | 'previousStore' | 'clock' | 'log'>

interface AgentComponents {
  readonly agent: Agent
  readonly role: Pick<AgentRole, 'membership'>
  /** Grows when the agent creates another runner. */
  readonly runners: readonly CheckRunner[]
  readonly config: StartConfig
  readonly certificates: AgentCertificates
  readonly dns: DnsServer
  readonly http: Pick<HttpServer, 'problems'>
  readonly templates: DeclaredTemplates
  readonly moveFailures: MoveFailures
}

/** Returns the problem sources that every agent has. A role adds its own when it opens. */
export function agentProblems(deps: AgentProblemsDeps, components: AgentComponents): readonly ProblemSource[] {
  const { settings, clock } = deps
  const { agent, role, runners, config, certificates, dns, http, templates, moveFailures } = components
  const addressProblems = (): readonly Problem[] => addressFamilyProblems(settings, deps.rpc.server.ports, hasIpv6)
  for (const { cause, remedy } of addressProblems()) deps.log.child('cluster').error(cause, { remedy })
  const usesConfiguredKey = (): boolean =>
    (deps.identities.agent.keyring?.keys[0].text ?? '') === agent.configuredSettings?.encryption.encrypt
  return [
    configProblems(agent, usesConfiguredKey, () => pendingKeyRemedy(agent.configuredSettings ?? settings)),
    overrideProblems(agent),
    addressProblems,
    () => closedPortProblems(settings, () => role.membership.members()),
    certificateProblems(certificates, () => agent.settings.tls, clock),
    deniedSyncProblems(agent),
    syncLagProblems(agent),
    lostRegistrationProblems(config.persistence),
    retainedCheckProblems(agent),
    aliasProblems(agent),
    advisoryProblems(agent),
    lateCheckProblems(runners, settings.nodeName),
    unsavedProblems(config.persistence, settings.dataDir),
    diskProblems(settings.dataDir),
    templateProblems(templates),
    sourceProblems(agent),
    viewProblems(deps.views.all, role.membership, settings.datacenter, clock),
    dnsProblems(dns),
    () => http.problems(),
    () => deps.rpc.server.problems(),
    unusedCatalogProblems(deps.previousStore),
    moveProblems(moveFailures, settings.nodeName),
  ]
}
