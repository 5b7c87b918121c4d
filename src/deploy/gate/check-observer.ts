import type { Declared } from '../../config/index.js'
import {
  externalGroup,
  templateGroup,
  watchGroup,
  type CheckListing,
  type Observation,
  type ObservedCheck,
} from '../../model/observed-check.js'

interface CheckSource {
  /** Undefined before the start and after the stop. */
  observe(): readonly ObservedCheck[] | undefined
}

/** `Changes` is the agent's record of which checks may have changed. */
interface CheckObserverDeps<Changes> {
  readonly agent: {
    readonly declared: Declared
    readonly checkChanges: { readonly current: Changes; clear(): void }
    observeChecks(changes: Changes): CheckListing | undefined
    rerunChecks(): void
  }
  readonly watches: CheckSource & { retry(isSelected: (key: string) => boolean): void }
  readonly templates: CheckSource
  /** Undefined on a client agent. */
  readonly externalChecks: { observe(declared: Declared): readonly ObservedCheck[]; rerun(): void } | undefined
}

/** Lists everything whose results show whether a deployment works. */
export class CheckObserver<Changes = unknown> {
  readonly #deps: CheckObserverDeps<Changes>
  /** By group, the keys of the checks that were taken and still exist. */
  readonly #keys = new Map<string, Set<string>>()
  /** The declarations whose external checks were last taken. */
  #objects: Declared['objects'] | undefined

  constructor(deps: CheckObserverDeps<Changes>) {
    this.#deps = deps
  }

  /**
   * Returns what may have changed since the last {@link take}, or undefined while the checks do not run.
   * @param includesExternal whether the results of external checks are needed. They do not announce their changes, so
   * all of them must be listed.
   */
  peek(includesExternal: boolean): Observation | undefined {
    const listing = this.#list(includesExternal)
    return listing && this.#observationOf(listing)
  }

  /** Like {@link peek}, but the next observation leaves these changes out. */
  take(includesExternal: boolean): Observation | undefined {
    const { agent } = this.#deps
    const listing = this.#list(includesExternal)
    if (listing === undefined) return undefined
    const observation = this.#observationOf(listing)
    agent.checkChanges.clear()
    this.#objects = agent.declared.objects
    const { checks, groups } = listing
    if (groups === 'all') this.#keys.clear()
    else for (const group of groups) this.#keys.delete(group)
    for (const { group, key } of checks) this.#keys.set(group, (this.#keys.get(group) ?? new Set<string>()).add(key))
    return observation
  }

  /** Runs the checks again within the next seconds, and the suspect handlers of watches that have failed. */
  rerun(isSuspect: (key: string) => boolean): void {
    const { agent, watches, externalChecks } = this.#deps
    agent.rerunChecks()
    externalChecks?.rerun()
    watches.retry(isSuspect)
  }

  #list(includesExternal: boolean): CheckListing | undefined {
    const { agent, watches, templates, externalChecks } = this.#deps
    const ofWatches = watches.observe()
    const ofTemplates = templates.observe()
    if (ofWatches === undefined || ofTemplates === undefined) return undefined
    const ofAgent = agent.observeChecks(agent.checkChanges.current)
    if (ofAgent === undefined) return undefined
    const listsExternal = includesExternal || ofAgent.groups === 'all' || agent.declared.objects !== this.#objects
    const external = listsExternal ? externalChecks?.observe(agent.declared) : undefined
    const otherGroups = [watchGroup, templateGroup, ...(external === undefined ? [] : [externalGroup])]
    return {
      checks: [...ofAgent.checks, ...ofWatches, ...ofTemplates, ...(external ?? [])],
      groups: ofAgent.groups === 'all' ? 'all' : [...ofAgent.groups, ...otherGroups],
    }
  }

  #observationOf({ checks, groups }: CheckListing): Observation {
    if (groups === 'all') return { checks, removed: 'others' }
    const listed = new Set(checks.map(({ key }) => key))
    const previous = groups.flatMap(group => [...(this.#keys.get(group) ?? [])])
    return { checks, removed: previous.filter(key => !listed.has(key)) }
  }
}
