import { count } from './count.js'

const maxNames = 3

/** Returns a count with the first names that the caller may see, such as `2 nodes (n1, n2)`. */
export function countWithNames(names: readonly string[], noun: string, isVisible: (name: string) => boolean): string {
  const shown = names.filter(isVisible).sort().slice(0, maxNames)
  const examples = shown.length === 0 ? '' : ` (${shown.join(', ')}${shown.length < names.length ? ', ...' : ''})`
  return count(names.length, noun) + examples
}
