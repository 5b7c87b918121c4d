import { Agent, watchCatalogNode } from '../agent/index.js'
import { type AgentRole, type RoleDeps, hasOwnCatalog } from './roles/role.js'
import type { Membership } from '../cluster/index.js'
import { createCheckRunner, type CheckRunner } from '../checks/index.js'

/** Creates the agent, which has this node's services and checks. `runners` grows when it creates another runner. */
export function openAgent(
  deps: RoleDeps,
  role: AgentRole,
  membership: Membership,
): { readonly agent: Agent; readonly runners: readonly CheckRunner[] } {
  const { config, settings, nodeId, tokens, certificates, proxies, beforeFailure, clock, random, log, metrics } = deps
  const { catalog, callers } = role
  const runners: CheckRunner[] = []
  const agent = new Agent({
    settings,
    nodeId,
    bootId: deps.machine.bootId,
    initial: config.initial,
    source: config.source,
    configPaths: config.paths,
    readsAnyName: config.format !== undefined,
    watchNode: hasOwnCatalog(role) ? watchCatalogNode(catalog) : role.watchNode,
    acl: callers && { callerOf: secret => callers.of(secret), catalog: hasOwnCatalog(role) ? catalog : undefined },
    target: role.syncTarget,
    isStoreFailing: hasOwnCatalog(role) ? role.isStoreFailing : undefined,
    tokens,
    membership,
    createRunner: runnerDeps => {
      const tls = certificates.checks
      const runner = createCheckRunner({ ...runnerDeps, tls, proxies, beforeFailure, log: log.child('checks') })
      runners.push(runner)
      return runner
    },
    persistence: config.persistence,
    clock,
    random,
    log,
    metrics,
    readNamedFiles: (next, origin) => certificates.update(next, origin),
    stop: deps.stop,
  })
  config.setKnownServices(() => agent.knownServices())
  return { agent, runners }
}
