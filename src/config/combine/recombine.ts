import type { Combined, CombineRules } from './combine.js'
import type { Contribution } from './contribution.js'
import type { DeclaredService } from '../types.js'

/** Maximum replacements over one base map before it is flattened. Few enough to copy on each change. */
const maxReplaced = 100

/**
 * An immutable map that overlays some replaced values on a shared base map, so that one change does not copy thousands
 * of entries.
 */
export class ReplacedMap<Value> implements ReadonlyMap<string, Value> {
  readonly #base: ReadonlyMap<string, Value>
  readonly #replaced: ReadonlyMap<string, Value>

  private constructor(base: ReadonlyMap<string, Value>, replaced: ReadonlyMap<string, Value>) {
    this.#base = base
    this.#replaced = replaced
  }

  /** Returns `map` with new values for some of its existing keys. */
  static of<Value>(
    map: ReadonlyMap<string, Value>,
    replacements: ReadonlyMap<string, Value>,
  ): ReadonlyMap<string, Value> {
    if (replacements.size === 0) return map
    const base = map instanceof ReplacedMap ? (map as ReplacedMap<Value>).#base : map
    const replaced =
      map instanceof ReplacedMap ? new Map([...(map as ReplacedMap<Value>).#replaced, ...replacements]) : replacements
    const result = new ReplacedMap(base, replaced)
    return replaced.size > maxReplaced ? new Map(result) : result
  }

  get size(): number {
    return this.#base.size
  }
  get(key: string): Value | undefined {
    return this.#replaced.has(key) ? this.#replaced.get(key) : this.#base.get(key)
  }
  has(key: string): boolean {
    return this.#base.has(key)
  }
  keys(): MapIterator<string> {
    return this.#base.keys()
  }
  [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.entries()
  }

  *entries(): MapIterator<[string, Value]> {
    for (const entry of this.#base)
      yield this.#replaced.has(entry[0]) ? [entry[0], this.#replaced.get(entry[0]) as Value] : entry
  }

  *values(): MapIterator<Value> {
    for (const [, value] of this.entries()) yield value
  }

  forEach(run: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void): void {
    this.#base.forEach((value, key) => {
      run(this.#replaced.has(key) ? (this.#replaced.get(key) as Value) : value, key, this)
    })
  }
}

export interface Combination extends Combined {
  readonly contributions: readonly Contribution[]
  readonly scriptsAllowed: boolean
  readonly settings?: CombineRules['settings']
}

/** Maximum changed files for an incremental update. Beyond it, everything is combined again. */
const maxChanged = 50

/**
 * Updates the previous result incrementally if the changed files still declare the same IDs, as in nearly every reload.
 * Returns undefined if a full combine is needed.
 */
export function recombine(
  before: Combination | undefined,
  contributions: readonly Contribution[],
  { scriptsAllowed, settings }: Pick<CombineRules, 'scriptsAllowed' | 'settings'>,
): Combined | undefined {
  if (
    before?.contributions.length !== contributions.length
    || before.problems.length > 0
    || before.scriptsAllowed !== scriptsAllowed
    || (before.settings !== settings && before.declared.objects.size > 0)
  )
    return undefined
  const changed: Contribution[] = []
  for (let i = 0; i < contributions.length; i++) {
    const current = contributions[i]
    const old = before.contributions[i]
    if (current === old) continue
    if (current === undefined || old === undefined || changed.length === maxChanged || !claimsSameIds(old, current))
      return undefined
    changed.push(current)
  }
  const services = new Map<string, DeclaredService>()
  for (const contribution of changed)
    for (const { declared, claim } of contribution.services) services.set(claim.id, declared)
  const { declared, problems, checkFile } = before
  return {
    declared: {
      services: ReplacedMap.of(declared.services, services),
      checks: declared.checks,
      watches: declared.watches,
      templates: declared.templates,
      objects: declared.objects,
    },
    problems,
    checkFile,
  }
}

/**
 * Whether two versions of a file claim the same IDs in the same order, and neither has watches, templates, objects,
 * top-level checks or scripts, which need further validation.
 */
function claimsSameIds(a: Contribution, b: Contribution): boolean {
  if (a.file !== b.file || a.entries.watches.length + b.entries.watches.length > 0) return false
  if (a.templates.length + b.templates.length + a.objects.length + b.objects.length > 0) return false
  if (a.checks.length + b.checks.length > 0 || a.services.length !== b.services.length) return false
  return a.services.every((service, i) => {
    const other = b.services[i]
    return (
      service.claim.id === other?.claim.id
      && service.checks.length === other.checks.length
      && service.checks.every(
        (check, k) => check.id === other.checks[k]?.id && !check.script && other.checks[k]?.script === false,
      )
    )
  })
}
