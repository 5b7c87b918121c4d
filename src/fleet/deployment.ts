import { grouped } from '../lib/data/grouped.js'
import type { AclAuthorizer } from '../model/acl/access.js'
import type { AgentGroup, RevisionStatus } from '../model/fleet-status.js'
import { AgentGroups } from './agent-groups.js'
import { pendingTexts, type DeploymentReport, type DirectoryRevision, type UnprovenCheck } from './deployment-report.js'
import type { Selection, StatusQuery } from './selection.js'

const texts: ReadonlyMap<string, string> = new Map(Object.entries(pendingTexts))

/** Compares the deployment reports of the selected agents with what a query requires. */
export class DeploymentComparison {
  readonly #query: StatusQuery
  readonly #selection: Selection
  readonly #authorizer: AclAuthorizer
  readonly #running: (DirectoryRevision & { readonly node: string })[] = []
  readonly #unmet = new AgentGroups()

  constructor(query: StatusQuery, selection: Selection, authorizer: AclAuthorizer) {
    this.#query = query
    this.#selection = selection
    this.#authorizer = authorizer
  }

  /** @param fileProblem the first reason why the agent does not run what its files say */
  add(node: string, { revisions, pending, checks }: DeploymentReport, fileProblem: string | undefined): void {
    const { revision, isSettled } = this.#query
    for (const one of revisions) if (one.running !== '') this.#running.push({ ...one, node })
    if (revision === undefined && !isSettled) return
    const [step] = pending.map(code => texts.get(code) ?? code)
    const difference = revisionDifference(revisions, revision)
    if (difference !== undefined) {
      const Message = [difference, fileProblem ?? step ?? []].flat().join('; ')
      this.#unmet.add({ Code: 'revision', Message }, node)
    }
    if (!isSettled) return
    if (step !== undefined && difference === undefined) this.#unmet.add({ Code: 'pending', Message: step }, node)
    for (const check of checks)
      if (check.service === '' || this.#selection.hasService(check.service))
        this.#unmet.add({ Code: 'check', Message: this.#checkText(check) }, node)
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
    return this.#unmet.list()
  }

  /** A check that the caller may not read counts too, since the deployment would otherwise seem to have worked. */
  #checkText({ id, service, hasRun }: UnprovenCheck): string {
    const isNamed = id !== '' && (service === '' || this.#authorizer.allows('service', 'read', service))
    return `${isNamed ? `check ${JSON.stringify(id)}` : 'a check'} ${hasRun ? 'failed in its latest run' : 'has not run yet'}`
  }
}

/** Returns undefined if every directory runs the revision on its disk, and one of them runs the wanted revision. */
function revisionDifference(revisions: readonly DirectoryRevision[], wanted: string | undefined): string | undefined {
  const isRunning = wanted === undefined || revisions.some(({ running }) => running === wanted)
  if (isRunning && revisions.every(({ running, onDisk }) => running === onDisk)) return undefined
  if (revisions.length === 0) return 'no config directory has a REVISION file'
  const parts = revisions.map(({ directory, running, onDisk }) => {
    const runs = `runs ${running || 'no revision'}${revisions.length > 1 ? ` in ${directory}` : ''}`
    if (onDisk === '') return `${runs}, and REVISION is missing, empty or invalid`
    return onDisk === running || onDisk === wanted ? runs : `${runs}, but has ${onDisk} on disk`
  })
  return parts.join('; ')
}
