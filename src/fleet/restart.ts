import type { AclAuthorizer } from '../model/acl/access.js'
import { allowsReads } from '../model/acl/read-permissions.js'
import { affectsFiles, mayBeEarlierFailure } from './problem-texts.js'
import { hasEveryGroup, type ProblemReport } from './report.js'

/**
 * Returns a message if an agent has loaded a revision, and only needs a restart to run it. An agent builds both parts
 * of its report at once, and has work pending from the moment that `REVISION` changes until the load has been applied.
 * So the problems of a report without pending work are those of the revision on the disk.
 */
export function restartMessage(report: ProblemReport, revision: string, authorizer: AclAuthorizer): string | undefined {
  const { deployment, problems, isTruncated } = report
  if (deployment === undefined || deployment.pending.length > 0 || !hasEveryGroup(report)) return undefined
  const { revisions } = deployment
  const isEmptied = revisions.some(({ running, onDisk }) => onDisk === '' && running !== '')
  if (isEmptied || !revisions.some(({ onDisk }) => onDisk === revision)) return undefined
  // A problem that the caller may not read holds the revision back too.
  const obstacles = problems.filter(({ code, kind }) => affectsFiles(code, kind) && !mayBeEarlierFailure(kind))
  if (obstacles.length === 0 || obstacles.some(({ code }) => code !== 'restart-required')) return undefined
  const settings = obstacles.filter(({ requires }) => allowsReads(authorizer, requires)).map(({ subject }) => subject)
  if (settings.length === 0) return 'the agent needs a restart'
  const isPartial = isTruncated || settings.length < obstacles.length
  return `the agent needs a restart for ${isPartial ? 'settings such as ' : ''}${settings.join(', ')}`
}
