import { isDeclaredNode } from '../catalog/index.js'
import { grouped } from '../lib/data/grouped.js'
import { sameName } from '../lib/text/same-name.js'
import type { AclAuthorizer } from '../model/acl/access.js'
import { unmetTexts, type AgentGroup, type RevisionStatus, type UnverifiedGroup } from '../model/fleet-status.js'
import { AgentGroups } from './agent-groups.js'
import {
  areTemplatesCurrent,
  pendingTexts,
  type DeploymentReport,
  type DirectoryRevision,
  type Finding,
  type Findings,
} from './deployment-report.js'
import type { FleetFacts } from './facts.js'
import { findingText, mayReadFinding, type ShownState } from './finding-texts.js'
import type { HeldReport } from './report-table.js'
import { restartMessage } from './restart.js'
import type { Selection, StatusQuery } from './selection.js'
import { isHealthy } from './services.js'

const texts: ReadonlyMap<string, string> = new Map(Object.entries(pendingTexts))

interface ReportedProblem {
  readonly fields: Pick<AgentGroup, 'Code' | 'Message'>
  readonly mayBeEarlier: boolean
}

const unfinishedCopy = {
  Code: 'copy-unfinished',
  Message: 'a copy has not ended, so the agent may run files of a later revision; if no deployment runs, deploy again',
}

/** Compares the deployment reports of the selected agents with what a query requires. */
export class DeploymentComparison {
  readonly #facts: FleetFacts
  readonly #query: StatusQuery
  readonly #selection: Selection
  readonly #authorizer: AclAuthorizer
  readonly #running: (DirectoryRevision & { readonly node: string })[] = []
  readonly #unmet = new AgentGroups()
  readonly #unverified = new AgentGroups<Omit<UnverifiedGroup, 'Nodes' | 'Since'>>()
  /** The nodes whose reports say which of their failures are the deployment's. In lower case. */
  readonly #withFindings = new Set<string>()
  /** By node: how many milliseconds ago its templates had processed all data. */
  readonly #templateAges = new Map<string, number>()
  /** Of the newest revision that may have changed the data of those templates. */
  #revisionAge = Infinity
  /** The digests of the checks that pass on a live agent. Computed on first use, since few requests need them. */
  #passing: ReadonlySet<string> | undefined
  readonly #latest: ReadonlyMap<string, HeldReport>

  /** @param latest the report of each agent by its node ID, whether or not it is selected */
  constructor(
    facts: FleetFacts,
    latest: ReadonlyMap<string, HeldReport>,
    query: StatusQuery,
    selection: Selection,
    authorizer: AclAuthorizer,
  ) {
    this.#latest = latest
    this.#facts = facts
    this.#query = query
    this.#selection = selection
    this.#authorizer = authorizer
  }

  /**
   * Adds the report of a selected agent.
   * @param fileProblem the first reason why the agent does not run what its files say
   */
  add(node: string, { report, age }: HeldReport, fileProblem: string | undefined): void {
    if (report.deployment === undefined) return
    const { revisions, pending, own, revisionAge = Infinity, templateLag } = report.deployment
    const { revision, isSettled } = this.#query
    for (const one of revisions) if (one.running !== '') this.#running.push({ ...one, node })
    if (revision === undefined && !isSettled) {
      if (revisions.some(({ running, onDisk }) => running !== '' && onDisk === ''))
        this.#unverified.add(unfinishedCopy, node)
      return
    }
    const [step] = pending.map(code => texts.get(code) ?? code)
    const difference = revisionDifference(revisions, revision)
    if (difference !== undefined) {
      const Message = [difference, fileProblem ?? step ?? []].flat().join('; ')
      this.#unmet.add({ Code: 'revision', Message }, node)
    }
    const restart = revision === undefined ? undefined : restartMessage(report, revision, this.#authorizer)
    if (restart !== undefined) this.#unmet.add({ Code: 'restart', Message: restart }, node)
    if (!isSettled) return
    if (step !== undefined && difference === undefined) this.#unmet.add({ Code: 'pending', Message: step }, node)
    this.#addFindings(node, own)
    this.#withFindings.add(node.toLowerCase())
    this.#revisionAge = Math.min(this.#revisionAge, age + revisionAge)
    if (templateLag !== undefined && difference === undefined) this.#templateAges.set(node, age + templateLag)
  }

  /**
   * Returns the problems of an agent that count. If the query ignores earlier failures, it lists the others as
   * unverified. One that the deployment has caused also has a suspect finding.
   */
  withoutEarlierFailures<Problem extends ReportedProblem>(
    node: string,
    problems: readonly Problem[],
  ): readonly Problem[] {
    if (this.#query.ignoresEarlierFailures !== true) return problems
    for (const { fields, mayBeEarlier } of problems)
      if (mayBeEarlier) this.#unverified.add({ Code: fields.Code, Message: fields.Message }, node)
    return problems.filter(({ mayBeEarlier }) => !mayBeEarlier)
  }

  /** Adds what a server reports about the declared data, whether or not that server is selected. */
  addServer(node: string, { external, revisionAge = Infinity }: DeploymentReport, age: number): void {
    if (!this.#query.isSettled) return
    this.#revisionAge = Math.min(this.#revisionAge, age + revisionAge)
    const declared = this.#selection.declaredNodes
    if (external === undefined || declared.length === 0) return
    this.#addFindings(node, external)
    for (const name of declared) this.#withFindings.add(name.toLowerCase())
  }

  /** Whether it is known that the deployment has not caused a failure on this node, unless {@link unmet} says so. */
  isBlameKnown(node: string): boolean {
    const { catalog } = this.#facts
    const hasFiles = catalog.members.named(node).length > 0 || isDeclaredNode(catalog, node)
    return !hasFiles || this.#withFindings.has(node.toLowerCase())
  }

  /** The most frequent first. */
  get revisions(): readonly RevisionStatus[] {
    return [...grouped(this.#running, ({ running }) => running)]
      .flatMap(([Revision, all]) =>
        [...grouped(all, ({ directory }) => directory)].map(([Directory, agents]) => ({
          Revision,
          Directory,
          Nodes: agents.map(({ node }) => node),
        })),
      )
      .sort((a, b) => b.Nodes.length - a.Nodes.length)
  }

  get unmet(): readonly AgentGroup[] {
    const isBehind = ([, age]: readonly [string, number]): boolean => !areTemplatesCurrent(age, this.#revisionAge)
    const Nodes = [...this.#templateAges].filter(isBehind).map(([node]) => node)
    const templates = Nodes.length === 0 ? [] : [{ Code: 'pending', Message: pendingTexts.template, Nodes }]
    return [...this.#unmet.list(), ...templates]
  }

  get unverified(): readonly UnverifiedGroup[] {
    return this.#unverified.list()
  }

  /** A check that the caller may not read counts too, since the deployment would otherwise seem to have worked. */
  #addFindings(reporter: string, { suspects, unverified }: Findings): void {
    const isSelected = ({ service, node }: Finding): boolean =>
      (service === '' || this.#selection.hasService(service)) && (node === '' || this.#selection.hasNode(node))
    const authorizer = this.#authorizer
    const nodeOf = ({ node }: Finding): string =>
      node !== '' && authorizer.allows('node', 'read', node) ? node : reporter
    const addUnverified = (finding: Finding, Code: ShownState): void => {
      const hasService = finding.service !== '' && mayReadFinding(finding, authorizer)
      const Message = findingText(finding, Code, authorizer)
      this.#unverified.add({ Code, Message, ...(hasService && { Service: finding.service }) }, nodeOf(finding))
    }
    for (const finding of suspects.filter(isSelected)) {
      if (this.#isTagServed(finding)) addUnverified(finding, finding.state)
      else if (this.#passesElsewhere(finding)) addUnverified(finding, 'never-passed')
      else
        this.#unmet.add(
          { Code: finding.kind, Message: findingText(finding, finding.state, authorizer) },
          nodeOf(finding),
        )
    }
    for (const finding of unverified.filter(isSelected)) addUnverified(finding, finding.state)
  }

  /** The reporter itself has no healthy instance of that service, or its finding would have no digest. */
  #passesElsewhere({ digest }: Finding): boolean {
    if (digest === undefined) return false
    this.#passing ??= new Set(
      this.#facts.catalog.members
        .all()
        .filter(({ state }) => state === 'alive')
        .flatMap(({ info }) => this.#latest.get(info.id)?.report.deployment?.passing ?? []),
    )
    return this.#passing.has(digest)
  }

  /** Another instance may have taken over the role that a lost tag denotes. */
  #isTagServed({ state, service, id }: Finding): boolean {
    const { catalog, onlyPassing } = this.#facts
    if (state !== 'tag-lost') return false
    return catalog.health
      .instances(service)
      .some(instance => isHealthy(instance, onlyPassing) && instance.service.tags.some(tag => sameName(tag, id)))
  }
}

/** Returns undefined if every directory runs the revision on its disk, and one of them runs the wanted revision. */
function revisionDifference(revisions: readonly DirectoryRevision[], wanted: string | undefined): string | undefined {
  const isRunning = wanted === undefined || revisions.some(({ running }) => running === wanted)
  if (isRunning && revisions.every(({ running, onDisk }) => running === onDisk)) return undefined
  if (revisions.length === 0) return 'no config directory has a REVISION file'
  const parts = revisions.map(({ directory, running, onDisk }) => {
    const runs = `runs ${running || 'no revision'}${revisions.length > 1 ? ` in ${directory}` : ''}`
    if (onDisk === '') return `${runs}, and ${unmetTexts.emptyRevision}`
    return onDisk === running || onDisk === wanted ? runs : `${runs}, but has ${onDisk} on disk`
  })
  return parts.join('; ')
}
