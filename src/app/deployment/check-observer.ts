import type { Agent } from '../../agent/index.js'
import type { Declared } from '../../config/index.js'
import {
  externalGroup,
  templateGroup,
  watchGroup,
  type CheckListing,
  type Observation,
} from '../../model/observed-check.js'
import type { DeclaredTemplates } from '../consumers/declared-templates.js'
import type { DeclaredWatches } from '../consumers/declared-watches.js'
import type { ExternalChecks } from '../../external-nodes/index.js'

export interface CheckObserverDeps {
  readonly agent: Pick<Agent, 'checkChanges' | 'observeChecks' | 'rerunChecks' | 'declared'>
  readonly watches: Pick<DeclaredWatches, 'observe' | 'retry'>
  readonly templates: Pick<DeclaredTemplates, 'observe'>
  readonly externalChecks: Pick<ExternalChecks, 'observe' | 'rerun'> | undefined
}

/** Lists everything whose results show whether a deployment works. */
export class CheckObserver {
  readonly #deps: CheckObserverDeps
  /** By group, the keys of the checks that were taken and still exist. */
  readonly #keys = new Map<string, Set<string>>()
  /** The declarations whose external checks were last taken. */
  #objects: Declared['objects'] | undefined

  constructor(deps: CheckObserverDeps) {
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
