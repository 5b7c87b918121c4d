import type { MemberRecord } from '../catalog/index.js'
import { yieldIfDue } from '../lib/async/in-slices.js'
import { grouped } from '../lib/data/grouped.js'
import type { AclAuthorizer } from '../model/acl/access.js'
import { allowsReads } from '../model/acl/read-permissions.js'
import type { AgentsStatus, FleetProblem } from '../model/fleet-status.js'
import { AgentGroups } from './agent-groups.js'
import { DeploymentComparison } from './deployment.js'
import { absentSince, canSeeAgent, type FleetFacts } from './facts.js'
import { affectsFiles, mayBeEarlierFailure, problemText } from './problem-texts.js'
import type { HeldReport } from './report-table.js'
import type { Selection, StatusQuery } from './selection.js'

/** Why the problems of an agent are unknown. */
const unknownTexts = {
  'failed': 'failed',
  'silent': 'not in contact with a server',
  'restarting': 'restarting',
  'denied': 'unknown, because the token lacks agent:read',
  'no-report': 'no recent report',
  'no-revisions': 'unknown, because the agent has not reported on its deployment yet',
  'node-denied': 'its instances are unknown, because the token lacks node:read',
}

interface AgentsResult {
  readonly agents: AgentsStatus
  /** The most important first. */
  readonly problems: readonly FleetProblem[]
  readonly deployment: DeploymentComparison
}

const rank = ({ AffectsFiles, Severity }: FleetProblem): number =>
  2 * Number(AffectsFiles) + Number(Severity === 'error')

/** Evaluates the reports of the selected agents that the caller may see. */
export async function agentsStatus(
  facts: FleetFacts,
  authorizer: AclAuthorizer,
  query: StatusQuery,
  selection: Selection,
): Promise<AgentsResult> {
  // An agent that has moved to another server has a report on both.
  const all = [...facts.responses.values()].flatMap(response => response.reports)
  const latest = new Map(all.sort((a, b) => b.age - a.age).map(held => [held.id, held]))
  const listed = facts.catalog.members
    .all()
    .filter(({ info }) => selection.hasNode(info.name) && canSeeAgent(authorizer, info.name))
  const members = listed.filter(({ state }) => state !== 'left')
  const names = new Set(members.map(({ info }) => info.name))
  const unknown = new AgentGroups()
  const problems = new AgentGroups<Omit<FleetProblem, 'Nodes' | 'Since'>>()
  const deployment = new DeploymentComparison(facts, latest, query, selection, authorizer)
  const counts = { Reporting: 0, Differing: 0 }
  for (const member of members) {
    await yieldIfDue()
    const { id, name } = member.info
    const held = latest.get(id)
    const absence = whyUnusable(member, authorizer)
    // A server that has lost its etcd counts as failed, but its own response is current.
    const isCurrent = absence === undefined || (facts.responses.has(id) && authorizer.allows('agent', 'read', name))
    const reported = held !== undefined && isCurrent ? visibleProblems(held, authorizer) : []
    const visible = deployment.withoutEarlierFailures(name, reported)
    // An age from before 1970 gives no valid time.
    for (const { age, fields } of visible) problems.add(fields, name, age > facts.now ? undefined : facts.now - age)
    const reason = absence ?? (held && whyIncomplete(held, query, authorizer.allows('node', 'read', name)))
    if (reason !== undefined || held === undefined) {
      const Code = reason ?? 'no-report'
      unknown.add({ Code, Message: unknownTexts[Code] }, name, absentSince(facts, member))
      continue
    }
    counts.Reporting++
    const fileProblem = visible.find(({ fields }) => fields.AffectsFiles)?.fields
    if (fileProblem !== undefined) counts.Differing++
    deployment.add(name, held, fileProblem?.Message)
  }
  addServers(deployment, facts, latest, authorizer)
  const alive = members.filter(({ state }) => state !== 'failed')
  return {
    agents: {
      Alive: alive.length,
      Failed: members.length - alive.length,
      Left: listed.flatMap(({ info, state }) => (state === 'left' && !names.has(info.name) ? info.name : [])),
      ...counts,
      Versions: versionsOf(alive),
      Unknown: unknown.list(),
    },
    problems: problems.list().sort((a, b) => rank(b) - rank(a) || b.Nodes.length - a.Nodes.length),
    deployment,
  }
}

function addServers(
  deployment: DeploymentComparison,
  { catalog }: FleetFacts,
  reports: ReadonlyMap<string, HeldReport>,
  authorizer: AclAuthorizer,
): void {
  for (const { info } of catalog.members.servers()) {
    const held = reports.get(info.id)
    const name = canSeeAgent(authorizer, info.name) ? info.name : 'a server'
    if (held?.report.deployment !== undefined) deployment.addServer(name, held.report.deployment, held.age)
  }
}

const versionsOf = (members: readonly MemberRecord[]): AgentsStatus['Versions'] =>
  [...grouped(members, ({ info }) => info.build)]
    .map(([Version, { length: Count }]) => ({ Version, Count }))
    .sort((a, b) => b.Count - a.Count)

/** Why a report cannot show what a query requires. */
function whyIncomplete({ report }: HeldReport, { revision, isSettled }: StatusQuery, mayReadNode: boolean) {
  if (report.deployment === undefined && (isSettled || revision !== undefined)) return 'no-revisions'
  return isSettled && !mayReadNode ? 'node-denied' : undefined
}

function whyUnusable({ info, state, absence }: MemberRecord, authorizer: AclAuthorizer) {
  if (state === 'failed') return state
  return absence?.reason ?? (authorizer.allows('agent', 'read', info.name) ? undefined : 'denied')
}

function visibleProblems({ age: reportAge, report }: HeldReport, authorizer: AclAuthorizer) {
  const problems = report.problems.flatMap(({ code, kind, isError, subject, age, requires, otherwise }) => {
    const shown = allowsReads(authorizer, requires) ? subject : otherwise
    if (shown === undefined) return []
    const Severity = isError ? ('error' as const) : ('warning' as const)
    const fields = {
      Code: code,
      Severity,
      AffectsFiles: affectsFiles(code, kind),
      Message: problemText(code, shown, shown === subject ? kind : undefined),
    }
    // Applications fill the quota, and a deployment must still be able to deliver the fix.
    return { fields, age: reportAge + age, mayBeEarlier: code === 'etcd-full' || mayBeEarlierFailure(kind) }
  })
  return report.isTruncated ? [...problems, truncation] : problems
}

/** Its age is unknown. */
const truncation = {
  fields: {
    Code: 'report-truncated',
    Severity: 'warning',
    AffectsFiles: false,
    Message: 'it has more problems than a report holds',
  },
  age: -Infinity,
  mayBeEarlier: false,
} as const
