import type { ReadPermission } from '../lib/problem.js'
import { readDeploymentReport } from './deployment-report.js'
import { affectsFiles } from './problem-texts.js'
import { boolean, ifValid, list, number, object, oneOf, orElse, string, type Decoded } from '../lib/json/decoders.js'

export const maxReportedProblems = 20
/** Of the problems of a report, as JSON. */
const maxReportBytes = 4096

/** Longer than any machine runs, and short enough for a valid date. */
const maxAge = 2 ** 42

/** A permission that this release does not know is granted only to a token that can grant itself any. */
const permission = orElse(
  object({
    resource: oneOf('node', 'service', 'key', 'query', 'acl', 'secrets'),
    name: string,
    isPrefix: ifValid(oneOf(true)),
  }),
  { resource: 'secrets', name: '' },
)

/** A problem without its cause and remedy, which may quote a file. */
const problemSummary = object({
  /** An agent of a later release may report a code that this one does not know. */
  code: string,
  kind: ifValid(string),
  isError: orElse(boolean, true),
  subject: string,
  /** For how many milliseconds the agent has had it. Unlike a time, this does not depend on the agent's clock. */
  age: (value: unknown) => Math.min(Math.max(0, number(value)), maxAge),
  // More than this cannot fit, so the problem is left out.
  requires: list<ReadPermission>(permission, maxReportBytes / 16),
  otherwise: ifValid(string),
})
export type ProblemSummary = Decoded<typeof problemSummary>

const problemReport = object({
  problems: list(problemSummary, maxReportedProblems + 1),
  /** Whether the agent has more problems than fit. */
  isTruncated: orElse(boolean, false),
  /** Undefined while the agent starts. */
  deployment: readDeploymentReport,
})
export type ProblemReport = Decoded<typeof problemReport>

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
  const report = ifValid(problemReport)(value)
  return report && { ...report, ...boundedReport(report.problems, report.isTruncated) }
}
