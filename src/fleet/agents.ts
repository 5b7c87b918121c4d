import type { MemberRecord } from '../catalog/index.js'
import { isBefore05 } from '../compat/before-0-5.js'
import { nextTurn } from '../lib/async/next-turn.js'
import { grouped } from '../lib/data/grouped.js'
import type { AclAuthorizer } from '../model/acl/access.js'
import { allowsReads } from '../model/acl/read-permissions.js'
import type { AgentGroup, AgentsStatus, FleetProblem } from '../model/fleet-status.js'
import { absentSince, canSeeAgent, timeText, type FleetFacts } from './facts.js'
import { affectsFiles, problemText } from './problem-texts.js'
import type { HeldReport } from './report-table.js'

const agentsPerTurn = 500

/** Why the problems of an agent are unknown. */
const unknownTexts = {
  'failed': 'failed',
  'silent': 'not in contact with a server',
  'restarting': 'restarting',
  'denied': 'unknown, because the token lacks agent:read',
  'old-release': 'unknown, because releases before 0.5.0 do not report',
  'old-server': 'no report; servers before 0.5.0 do not receive reports',
  'no-report': 'no recent report',
}

/** Collects the agents of which the same is true. */
class AgentGroups<Fields extends Pick<AgentGroup, 'Code' | 'Message'>> {
  readonly #groups = new Map<string, { readonly fields: Fields; readonly nodes: Set<string>; since: number }>()

  add(fields: Fields, node: string, since = Infinity): void {
    const key = Object.values(fields).join('\0')
    const group = this.#groups.get(key) ?? { fields, nodes: new Set(), since }
    this.#groups.set(key, group)
    group.nodes.add(node)
    group.since = Math.min(group.since, since)
  }

  list(): (Fields & AgentGroup)[] {
    return [...this.#groups.values()].map(({ fields, nodes, since }) => ({
      ...fields,
      Nodes: [...nodes],
      Since: timeText(since),
    }))
  }
}

/** Returns the agents that the caller may see, and their problems, the most important first. */
export async function agentsStatus(
  facts: FleetFacts,
  authorizer: AclAuthorizer,
): Promise<{ readonly agents: AgentsStatus; readonly problems: readonly FleetProblem[] }> {
  // An agent that has moved to another server has a report on both.
  const all = [...facts.responses.values()].flatMap(response => response?.reports ?? [])
  const latest = new Map(all.sort((a, b) => b.age - a.age).map(held => [held.id, held]))
  const listed = facts.catalog.members.all().filter(({ info }) => canSeeAgent(authorizer, info.name))
  const members = listed.filter(({ state }) => state !== 'left')
  const names = new Set(members.map(({ info }) => info.name))
  const unknown = new AgentGroups()
  const problems = new AgentGroups<Omit<FleetProblem, 'Nodes' | 'Since'>>()
  const counts = { Reporting: 0, Differing: 0 }
  for (const [index, member] of members.entries()) {
    if (index % agentsPerTurn === agentsPerTurn - 1) await nextTurn()
    const { id, name } = member.info
    const held = latest.get(id)
    const reason = whyUnusable(member, authorizer)
    if (reason !== undefined || held === undefined) {
      const Code = reason ?? whyMissing(facts, member)
      unknown.add({ Code, Message: unknownTexts[Code] }, name, absentSince(facts, member))
      continue
    }
    const visible = visibleProblems(held, authorizer)
    for (const { age, ...fields } of visible) problems.add(fields, name, facts.now - age)
    counts.Reporting++
    if (visible.some(({ AffectsFiles }) => AffectsFiles)) counts.Differing++
  }
  const alive = members.filter(({ state }) => state !== 'failed')
  const Versions = [...grouped(alive, ({ info }) => info.build)]
    .map(([Version, { length: Count }]) => ({ Version, Count }))
    .sort((a, b) => b.Count - a.Count)
  const rank = ({ AffectsFiles, Severity }: FleetProblem): number =>
    2 * Number(AffectsFiles) + Number(Severity === 'error')
  return {
    agents: {
      Alive: alive.length,
      Failed: members.length - alive.length,
      Left: listed.flatMap(({ info, state }) => (state === 'left' && !names.has(info.name) ? info.name : [])),
      ...counts,
      Versions,
      Unknown: unknown.list(),
    },
    problems: problems.list().sort((a, b) => rank(b) - rank(a) || b.Nodes.length - a.Nodes.length),
  }
}

function whyUnusable({ info, state, absence }: MemberRecord, authorizer: AclAuthorizer) {
  if (state === 'failed') return state
  return absence?.reason ?? (authorizer.allows('agent', 'read', info.name) ? undefined : 'denied')
}

function whyMissing({ responses }: FleetFacts, { info }: MemberRecord): keyof typeof unknownTexts {
  if (isBefore05(info.build)) return 'old-release'
  return !info.server && [...responses.values()].includes(undefined) ? 'old-server' : 'no-report'
}

function visibleProblems({ age: reportAge, report }: HeldReport, authorizer: AclAuthorizer) {
  const problems = report.problems.flatMap(({ code, kind, isError, subject, age, requires, otherwise }) => {
    const shown = allowsReads(authorizer, requires) ? subject : otherwise
    if (shown === undefined) return []
    const Severity = isError ? ('error' as const) : ('warning' as const)
    return {
      Code: code,
      Severity,
      AffectsFiles: affectsFiles(code, kind),
      Message: problemText(code, shown, shown === subject ? kind : undefined),
      age: reportAge + age,
    }
  })
  return report.isTruncated ? [...problems, truncation] : problems
}

/** Its age is unknown. */
const truncation = {
  Code: 'report-truncated',
  Severity: 'warning',
  AffectsFiles: false,
  Message: 'it has more problems than a report holds',
  age: -Infinity,
} as const
