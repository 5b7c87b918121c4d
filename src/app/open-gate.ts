import { checkDigest, observeInstances, type Agent } from '../agent/index.js'
import { CheckObserver, GateRunner } from '../deploy/gate/index.js'
import type { TokenAudit } from './acl/token-audit.js'
import type { DeclaredTemplates } from './consumers/declared-templates.js'
import type { DeclaredWatches } from './consumers/declared-watches.js'
import type { AgentRole, RoleDeps } from './roles/role.js'

interface GateComponents {
  readonly agent: Agent
  readonly role: AgentRole
  readonly templates: DeclaredTemplates
  readonly watches: DeclaredWatches
  readonly tokenAudit: TokenAudit | undefined
}

/** Connects the gate of deployments to the components that it observes. */
export function openGate(
  { config, problems, clock, metrics, log }: RoleDeps,
  { agent, role, templates, watches, tokenAudit }: GateComponents,
): GateRunner {
  const externalChecks = role.kind === 'client' ? undefined : role.externalChecks
  const gate = new GateRunner({
    agent,
    role,
    templates,
    tokenAudit,
    observer: new CheckObserver({ agent, watches, templates, externalChecks }),
    instances: () => observeInstances(agent),
    digestOf: id => checkDigest(agent, id),
    problems,
    persistence: config.persistence,
    clock,
    metrics,
    log: log.child('config'),
  })
  problems.deploymentReport = () => {
    // A copy may start as soon as the report has the empty REVISION, so the gate must have recorded that file.
    gate.readDisk()
    return gate.report()
  }
  return gate
}
