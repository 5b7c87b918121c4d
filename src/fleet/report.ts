import { fieldsOf } from '../lib/data/plain-data.js'
import type { ProblemVisibility, ReadPermission } from '../lib/problem.js'
import { readDeploymentReport, type DeploymentReport } from './deployment-report.js'
import { affectsFiles } from './problem-texts.js'

export const maxReportedProblems = 20
/** Of the problems of a report, as JSON. */
const maxReportBytes = 4096

/** A problem without its cause and remedy, which may quote a file. */
export interface ProblemSummary extends ProblemVisibility {
  /** An agent of a later release may report a code that this one does not know. */
  readonly code: string
  readonly kind?: string | undefined
  readonly isError: boolean
  readonly subject: string
  /** For how many milliseconds the agent has had it. Unlike a time, this does not depend on the agent's clock. */
  readonly age: number
}

export interface ProblemReport {
  readonly problems: readonly ProblemSummary[]
  /** Whether the agent has more problems than fit. */
  readonly isTruncated: boolean
  /** Undefined while the agent starts. */
  readonly deployment?: DeploymentReport | undefined
}

const resources: readonly unknown[] = ['node', 'service', 'key', 'query', 'acl', 'secrets']
/** Longer than any machine runs, and short enough for a valid date. */
const maxAge = 2 ** 42

/** A report lists one problem of each of these groups before the second problem of any. */
export const turnGroupOf = ({ code, kind }: Pick<ProblemSummary, 'code' | 'kind'>): string =>
  `${code} ${affectsFiles(code, kind)}`

/** Whether the report has a problem of each group that the agent has. */
export const hasEveryGroup = ({ problems, isTruncated }: ProblemReport): boolean =>
  !isTruncated || new Set(problems.map(turnGroupOf)).size < problems.length

/** Returns the problems that fit into a report. */
export function boundedReport(all: readonly ProblemSummary[], isTruncated: boolean): ProblemReport {
  let bytes = 0
  const problems = all
    .slice(0, maxReportedProblems)
    .filter(problem => (bytes += Buffer.byteLength(JSON.stringify(problem))) <= maxReportBytes)
  return { problems, isTruncated: isTruncated || problems.length < all.length }
}

/** Validates the report of another agent. Returns undefined if there is none, or if it is invalid. */
export function readProblemReport(value: unknown): ProblemReport | undefined {
  const { problems, isTruncated, deployment } = fieldsOf(value)
  if (!Array.isArray(problems)) return undefined
  const summaries = problems.slice(0, maxReportedProblems + 1).map(readSummary)
  if (!summaries.every(summary => summary !== undefined)) return undefined
  return {
    ...boundedReport(summaries, isTruncated === true),
    ...(deployment !== undefined && { deployment: readDeploymentReport(deployment) }),
  }
}

function readSummary(value: unknown): ProblemSummary | undefined {
  const { code, kind, isError, subject, age, requires, otherwise } = fieldsOf(value)
  if (typeof code !== 'string' || typeof subject !== 'string' || typeof age !== 'number' || !Array.isArray(requires))
    return undefined
  return {
    code,
    kind: typeof kind === 'string' ? kind : undefined,
    isError: isError !== false,
    subject,
    age: Math.min(Math.max(0, age), maxAge),
    // More than this cannot fit, so the problem is left out.
    requires: requires.slice(0, maxReportBytes / 16).map(readPermission),
    otherwise: typeof otherwise === 'string' ? otherwise : undefined,
  }
}

/** A permission that this release does not know is granted only to a token that can grant itself any. */
function readPermission(value: unknown): ReadPermission {
  const { resource, name, isPrefix } = fieldsOf(value)
  if (!resources.includes(resource) || typeof name !== 'string') return { resource: 'secrets', name: '' }
  return { resource: resource as ReadPermission['resource'], name, ...(isPrefix === true && { isPrefix }) }
}
