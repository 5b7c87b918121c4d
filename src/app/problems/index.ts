import type { Agent } from '../../agent/index.js'
import type { DnsServer } from '../../dns/index.js'
import type { HttpServer } from '../../http/index.js'
import type { AgentCertificates } from '../cluster/certificates.js'
import type { DeclaredTemplates } from '../declared-templates.js'
import type { StartConfig } from '../lifecycle/read-config.js'
import type { MoveFailures } from '../roles/move-failures.js'
import type { RoleDeps } from '../roles/role.js'
import { certificateProblems } from './certificate-problems.js'
import { configProblems } from './config-problems.js'
import { diskProblems } from './disk-problems.js'
import { dnsProblems } from './dns-problems.js'
import { moveProblems, unusedCatalogProblems } from './move-problems.js'
import type { ProblemSource } from './problem-list.js'
import { reapedServiceProblems, sourceProblems } from './source-problems.js'
import { deniedSyncProblems, syncLagProblems, unsavedProblems } from './sync-problems.js'
import { templateProblems } from './template-problems.js'
import { viewProblems } from './view-problems.js'

interface AgentProblemsDeps extends Pick<RoleDeps, 'settings' | 'views' | 'previousStore' | 'clock'> {
  readonly agent: Agent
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
  return [
    configProblems(agent),
    certificateProblems(deps.certificates, () => agent.settings.tls, clock),
    deniedSyncProblems(agent),
    syncLagProblems(agent),
    unsavedProblems(deps.config.persistence, settings.dataDir),
    diskProblems(settings.dataDir),
    templateProblems(deps.templates),
    sourceProblems(agent),
    reapedServiceProblems(agent),
    viewProblems(deps.views.all, settings.datacenter, clock),
    dnsProblems(deps.dns),
    () => deps.http.problems(),
    unusedCatalogProblems(deps.previousStore),
    moveProblems(deps.moveFailures, settings.nodeName),
  ]
}
