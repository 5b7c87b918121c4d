/** A policy rule for an exact name, for a prefix, or (`name` undefined) for a resource without names. */
export interface PlainRule {
  readonly resource: string
  readonly match: 'exact' | 'prefix'
  readonly name: string | undefined
  readonly policy: Level
}

export type Level = 'deny' | 'write' | 'list' | 'read'

/** Serializes rules as JSON. Each name of a resource appears once. */
export function rulesText(rules: readonly PlainRule[]): string {
  const blocks: Record<string, unknown> = {}
  for (const { resource, match, name, policy } of rules) {
    if (name === undefined) blocks[resource] = policy
    else {
      const word = match === 'prefix' ? `${resource}_prefix` : resource
      blocks[word] = { ...(blocks[word] as object | undefined), [name]: { policy } }
    }
  }
  return JSON.stringify(blocks)
}

/** A naive implementation of the documented ACL semantics, with default deny. */
export class Reference {
  readonly #rules: readonly PlainRule[]

  /** @param rules the rules of all policies of a token */
  constructor(rules: readonly PlainRule[]) {
    this.#rules = rules
  }

  /** Uses the exact rule, otherwise the longest prefix. Rules for the same name are merged first. */
  allows(resource: string, access: string, name?: string): boolean {
    const about = this.#rules.filter(rule => rule.resource === resource)
    if (name === undefined) return includes(merged(about), access)
    const exact = about.filter(rule => rule.match === 'exact' && rule.name === name)
    return includes(exact.length > 0 ? merged(exact) : this.#byPrefix(resource, name), access)
  }

  /** A recursive delete requires write in the matching prefix rule and in every rule below the prefix. */
  deletesTree(prefix: string): boolean {
    const below = this.#rules.filter(({ resource, name }) => resource === 'key' && name?.startsWith(prefix) === true)
    const segments = new Set(below.map(({ match, name }) => `${match} ${name}`))
    return (
      includes(this.#byPrefix('key', prefix), 'write')
      && [...segments].every(one =>
        includes(merged(below.filter(({ match, name }) => `${match} ${name}` === one)), 'write'),
      )
    )
  }

  #byPrefix(resource: string, name: string): Level | undefined {
    const about = this.#rules.filter(rule => rule.resource === resource && rule.match === 'prefix')
    for (let length = name.length; length >= 0; length--) {
      const rules = about.filter(rule => rule.name === name.slice(0, length))
      if (rules.length > 0) return merged(rules)
    }
    return undefined
  }
}

const merged = (rules: readonly PlainRule[]): Level | undefined =>
  (['deny', 'write', 'list', 'read'] as const).find(level => rules.some(({ policy }) => policy === level))

/** Write implies list, and list implies read. */
const includes = (level: Level | undefined, access: string): boolean =>
  level === 'write' || (level === 'list' && access !== 'write') || (level === 'read' && access === 'read')
