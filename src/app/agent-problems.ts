import { hasIpv6 } from '../config/index.js'
import type { Problem } from '../lib/problem.js'
import { pendingKeyRemedy } from './startup/keyring-file.js'
import type { DeclaredTemplates } from './consumers/declared-templates.js'
import type { RoleDeps } from './roles/role.js'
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
import type { ServedParts } from './serve-own-health.js'
import type { CheckRunner } from '../checks/index.js'

interface AgentComponents extends ServedParts {
  /** Grows when the agent creates another runner. */
  readonly runners: readonly CheckRunner[]
  readonly templates: DeclaredTemplates
}

/** Returns the problem sources that every agent has. A role adds its own when it opens. */
export function agentProblems(deps: RoleDeps, components: AgentComponents): readonly ProblemSource[] {
  const { config, settings, certificates, moveFailures, clock } = deps
  const { agent, role, runners, dns, http, templates } = components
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
