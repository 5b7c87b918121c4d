import type { Agent } from '../../agent/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { AgentCertificates } from '../cluster/certificates.js'
import type { RateLimitedViews } from '../cluster/rate-limited-views.js'
import type { DeclaredTemplates } from '../declared-templates.js'
import type { StartConfig } from '../lifecycle/read-config.js'
import { certificateProblems } from './certificate-problems.js'
import { configProblems } from './config-problems.js'
import type { ProblemSource } from './problem-list.js'
import { sourceProblems } from './source-problems.js'
import { deniedSyncProblems, syncLagProblems, unsavedProblems } from './sync-problems.js'
import { templateProblems } from './template-problems.js'
import { viewProblems } from './view-problems.js'

interface AgentParts {
  readonly agent: Agent
  readonly config: StartConfig
  readonly certificates: AgentCertificates
  readonly templates: DeclaredTemplates
  readonly views: RateLimitedViews
  readonly clock: Clock
}

/** The sources that every agent has. A role adds its own when it opens. */
export const agentProblems = ({
  agent,
  config,
  certificates,
  templates,
  views,
  clock,
}: AgentParts): ProblemSource[] => [
  configProblems(agent),
  certificateProblems(certificates, () => agent.settings.tls, clock),
  deniedSyncProblems(agent),
  syncLagProblems(agent),
  unsavedProblems(config.persistence, config.settings.dataDir),
  templateProblems(templates),
  sourceProblems(agent),
  viewProblems(views.all, config.settings.datacenter, clock),
]
