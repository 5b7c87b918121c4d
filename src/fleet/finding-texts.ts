import type { AclAuthorizer } from '../model/acl/access.js'
import { unmetTexts } from '../model/fleet-status.js'
import type { Finding, FindingState } from './deployment-report.js'

/** Only a server can find that a check has `never-passed` although it passes elsewhere. */
export type ShownState = FindingState | 'never-passed'

const stateTexts: Readonly<Record<ShownState, string>> = {
  'not-run': unmetTexts.notRun,
  'failed': 'failed in its latest run',
  'warning': 'passed before, and now has a warning',
  'awaits-report': 'waits for a report from the application',
  'tag-lost': 'has stopped passing',
  'maintenance': 'has not succeeded, and is in maintenance mode',
  'failed-earlier': 'was already failing',
  'unreported': 'is new, and has had no report yet',
  'never-passed': 'has never passed here, but the same check passes on another node',
}

export const mayReadFinding = ({ service, node }: Finding, authorizer: AclAuthorizer): boolean =>
  (service === '' || authorizer.allows('service', 'read', service))
  && (node === '' || authorizer.allows('node', 'read', node))

function subjectOf(finding: Finding, authorizer: AclAuthorizer): string {
  const { kind, id, service } = finding
  if (id === '' || !mayReadFinding(finding, authorizer)) return 'a check'
  if (kind === 'watch') return `the handler of the watch at ${id}`
  if (kind === 'template') return `a query in the template at ${id}`
  if (kind === 'tag') return `the check of the tag ${JSON.stringify(id)} of service ${JSON.stringify(service)}`
  return `check ${JSON.stringify(id)}`
}

/** A check that the caller may not read is described without its name. */
export const findingText = (finding: Finding, state: ShownState, authorizer: AclAuthorizer): string =>
  `${subjectOf(finding, authorizer)} ${stateTexts[state]}`
