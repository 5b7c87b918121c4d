export { readProblemReport, type ProblemReport } from './report.js'
export { ReportTable, type HeldReport, type ServerReports } from './report-table.js'
export { instanceCounts, servicesByHealth } from './services.js'
export type { FleetFacts } from './facts.js'
export { fleetStatus } from './status.js'
export { ProblemSummarizer } from './summarizer.js'
export { affectsFiles, earlierToken, mayBeEarlierFailure } from './problem-texts.js'
export type { StatusQuery } from './selection.js'
export {
  areTemplatesCurrent,
  findingKindOf,
  maxDeploymentEntries,
  maxPassingDigests,
  readRevisions,
  revisionChange,
  type DeploymentReport,
  type DirectoryRevision,
  type Finding,
  type Findings,
  type FindingState,
  type PendingCode,
} from './deployment-report.js'
