import type { Agent } from '../agent/index.js'
import { unknownTokenProblems } from './acl/unknown-token-problems.js'
import type { AgentRole, RoleDeps } from './roles/role.js'
import { TokenAudit } from './acl/token-audit.js'
import { tokenUses } from './acl/token-uses.js'

/** Returns undefined if ACLs are disabled. */
export function openTokenAudit(
  { tokens, problems, closers, clock, random, log }: RoleDeps,
  { tokenLookup: lookup }: AgentRole,
  agent: Agent,
): TokenAudit | undefined {
  if (lookup === undefined) return undefined
  const audit = new TokenAudit({ uses: () => tokenUses(agent, tokens), lookup, clock, random, log: log.child('acl') })
  problems.addFurther(unknownTokenProblems(audit))
  closers.own('token audit', audit)
  return audit
}
