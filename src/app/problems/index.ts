import type { Agent } from '../../agent/index.js'
import type { CheckRunner } from '../../checks/index.js'
import { hasIpv6 } from '../../config/index.js'
import type { DnsServer } from '../../dns/index.js'
import type { HttpServer } from '../../http/index.js'
import type { Problem } from '../../lib/problem.js'
import type { AgentCertificates } from '../cluster/certificates.js'
import type { DeclaredTemplates } from '../declared-templates.js'
import type { StartConfig } from '../lifecycle/read-config.js'
import type { MoveFailures } from '../roles/move-failures.js'
import type { AgentRole, RoleDeps } from '../roles/role.js'
import { addressFamilyProblems } from './address-problems.js'
import { certificateProblems } from './certificate-problems.js'
import { advisoryProblems, aliasProblems, lateCheckProblems, retainedCheckProblems } from './check-problems.js'
import { configProblems, overrideProblems } from './config-problems.js'
import { diskProblems } from './disk-problems.js'
import { dnsProblems } from './dns-problems.js'
import { moveProblems, unusedCatalogProblems } from './move-problems.js'
import type { ProblemSource } from './problem-list.js'
import { reapedServiceProblems, sourceProblems } from './source-problems.js'
import { deniedSyncProblems, syncLagProblems, unsavedProblems } from './sync-problems.js'
import { templateProblems } from './template-problems.js'
import { viewProblems } from './view-problems.js'

interface AgentProblemsDeps extends Pick<
  RoleDeps,
  'settings' | 'identities' | 'rpc' | 'views' | 'previousStore' | 'clock' | 'log'
> {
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
export function agentProblems(deps: AgentProblemsDeps): readonly ProblemSource[] {
  const { agent, settings, clock } = deps
  const addressProblems = (): readonly Problem[] => addressFamilyProblems(settings, deps.rpc.server.ports, hasIpv6)
  for (const { cause, remedy } of addressProblems()) deps.log.child('cluster').error(cause, { remedy })
  const usesConfiguredKey = (): boolean =>
    (deps.identities.agent.keyring?.keys[0].text ?? '') === agent.configuredSettings?.encryption.encrypt
  return [
    configProblems(agent, usesConfiguredKey),
    overrideProblems(agent),
    addressProblems,
    certificateProblems(deps.certificates, () => agent.settings.tls, clock),
    deniedSyncProblems(agent),
    syncLagProblems(agent),
    retainedCheckProblems(agent),
    aliasProblems(agent),
    advisoryProblems(agent),
    lateCheckProblems(deps.runners, settings.nodeName),
    unsavedProblems(deps.config.persistence, settings.dataDir),
    diskProblems(settings.dataDir),
    templateProblems(deps.templates),
    sourceProblems(agent),
    reapedServiceProblems(agent),
    viewProblems(deps.views.all, deps.role.membership, settings.datacenter, clock),
    dnsProblems(deps.dns),
    () => deps.http.problems(),
    () => deps.rpc.server.problems(),
    unusedCatalogProblems(deps.previousStore),
    moveProblems(deps.moveFailures, settings.nodeName),
  ]
}
