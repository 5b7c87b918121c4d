import { compareText } from '../../lib/text/text-order.js'
import type { Service } from '../types.js'

/** A service name as registered, with the sorted tags of all its instances. */
export interface NamedTags {
  readonly name: string
  readonly tags: ReadonlySet<string>
}

/**
 * The instance count of a name and a count per tag. With one instance, the common case, `tags` is just that instance's
 * list.
 */
interface Usage {
  instances: number
  tags: Map<string, number> | readonly string[]
}

/** Reference counts for service names and tags, to detect additions and removals without a scan. */
export class ServiceNames {
  readonly #uses = new Map<string, Usage>()
  /** Built lazily, since each needs a Set. */
  readonly #listed = new Map<string, NamedTags>()
  /** Names with uppercase letters, by their lowercase form. */
  readonly #mixedCase = new Map<string, readonly string[]>()
  /** Names that changed since the last {@link settle}: whether the name and each affected tag were in use then. */
  readonly #changed = new Map<string, { readonly existed: boolean; readonly tags: Map<string, boolean> }>()
  #list: readonly NamedTags[] | undefined

  /** Returns all names in use, sorted. */
  list(): readonly NamedTags[] {
    this.#list ??= [...this.#uses.keys()].sort(compareText).map(name => this.#namedTags(name))
    return this.#list
  }

  /** Returns the names in use that equal this one, ignoring case. */
  spellings(name: string): readonly string[] {
    const lower = name.toLowerCase()
    return [...(this.#uses.has(lower) ? [lower] : []), ...(this.#mixedCase.get(lower) ?? [])]
  }

  /** Updates the counts for a replaced instance. */
  replace(before: Service | undefined, after: Service | undefined): void {
    for (const service of [before, after]) if (service !== undefined) this.#remember(service)
    if (before !== undefined) this.#count(before, -1)
    if (after !== undefined) this.#count(after, 1)
  }

  /**
   * Returns whether the names or tags changed since the last call. Moving an instance to another node changes neither.
   */
  settle(): boolean {
    let different = false
    for (const [name, { existed, tags }] of this.#changed)
      different ||= existed !== this.#uses.has(name) || [...tags].some(([tag, had]) => had !== this.#hasTag(name, tag))
    this.#changed.clear()
    if (different) this.#list = undefined
    return different
  }

  /** Visits only this instance's tags, since a service may have as many distinct tags as instances. */
  #remember({ name, tags }: Service): void {
    const before = this.#changed.get(name) ?? { existed: this.#uses.has(name), tags: new Map<string, boolean>() }
    this.#changed.set(name, before)
    for (const tag of tags) if (!before.tags.has(tag)) before.tags.set(tag, this.#hasTag(name, tag))
  }

  #hasTag(name: string, tag: string): boolean {
    const tags = this.#uses.get(name)?.tags ?? []
    return tags instanceof Map ? tags.has(tag) : tags.includes(tag)
  }

  #updateSpellings(name: string): void {
    const lower = name.toLowerCase()
    if (lower === name) return
    const names = [
      ...(this.#mixedCase.get(lower) ?? []).filter(other => other !== name),
      ...(this.#uses.has(name) ? [name] : []),
    ]
    if (names.length > 0) this.#mixedCase.set(lower, names)
    else this.#mixedCase.delete(lower)
  }

  #namedTags(name: string): NamedTags {
    let listed = this.#listed.get(name)
    if (listed === undefined) this.#listed.set(name, (listed = { name, tags: new Set(this.#tags(name)) }))
    return listed
  }

  /** Returns the sorted, unique tags, or undefined if the name is not in use. */
  #tags(name: string): readonly string[] | undefined {
    const tags = this.#uses.get(name)?.tags
    return tags instanceof Map ? [...tags.keys()].sort(compareText) : tags && [...new Set(tags)].sort(compareText)
  }

  #count(service: Service, by: 1 | -1): void {
    const { name } = service
    this.#listed.delete(name)
    const use = this.#uses.get(name)
    if (use === undefined) {
      this.#uses.set(name, { instances: 1, tags: service.tags })
      this.#updateSpellings(name)
      return
    }
    use.instances += by
    if (use.instances === 0) {
      this.#uses.delete(name)
      this.#updateSpellings(name)
      return
    }
    if (!(use.tags instanceof Map)) use.tags = new Map([...new Set(use.tags)].map(tag => [tag, 1]))
    for (const tag of new Set(service.tags)) {
      const left = (use.tags.get(tag) ?? 0) + by
      if (left > 0) use.tags.set(tag, left)
      else use.tags.delete(tag)
    }
  }
}
