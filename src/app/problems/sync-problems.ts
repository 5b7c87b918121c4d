import { originText, type Agent, type Persistence } from '../../agent/index.js'
import { denialPermissions, visibleDenials } from '../../http/index.js'
import type { Problem } from '../../lib/problem.js'
import { count } from '../../lib/text/count.js'
import { withoutRedundantChecks } from '../../model/acl/sync-denials.js'
import type { ProblemSource } from './problem-list.js'

/** The sync lag that counts as a problem. A leader election takes less time. */
const maxLagMs = 30_000

/** The entries that the servers deny. A check that is denied for the same reason as its service is left out. */
export const deniedSyncProblems =
  (agent: Agent): ProblemSource =>
  caller => {
    const denials = withoutRedundantChecks(visibleDenials(agent, caller), denial => denial)
    return denials.map((denial): Problem => {
      const { kind, id, origin, permission, reason, fix, tokenKeys } = denial
      const subject = `${kind} ${JSON.stringify(id)}`
      const declared = origin === undefined ? '' : ` (${originText(origin)})`
      const cause = `${subject}${declared} is not synced to the catalog, which requires ${permission}: ${reason}`
      const visibility = () => ({ requires: denialPermissions(denial, agent.settings.nodeName) })
      // The servers register a member's node themselves, so only its metadata is missing.
      const code = kind === 'node' ? 'sync-node-denied' : 'sync-denied'
      return { code, subject, cause, remedy: fix, tokenKeys, visibility }
    })
  }

export const syncLagProblems =
  (agent: Pick<Agent, 'syncLagMs' | 'settings'>): ProblemSource =>
  () =>
    agent.syncLagMs < maxLagMs
      ? []
      : [
          {
            code: 'sync-behind',
            subject: agent.settings.nodeName,
            cause: `changes to its services or checks have waited ${Math.round(agent.syncLagMs / 1000)} s for the catalog`,
            remedy: 'fix the other problems first; the log has the reason after "failed to sync local state"',
          },
        ]

export const unsavedProblems =
  (persistence: Pick<Persistence, 'unsaved'>, dataDir: string): ProblemSource =>
  () =>
    persistence.unsaved() === 0
      ? []
      : [
          {
            code: 'registrations-unsaved',
            subject: dataDir,
            cause: `${count(persistence.unsaved(), 'registration')} cannot be persisted, and would be lost at a restart`,
            remedy: 'free space on that disk, and check that the agent may write to it',
          },
        ]
