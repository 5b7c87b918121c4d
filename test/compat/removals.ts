// Decides whether the changelog names the lines of surface.txt that a build no longer offers.

/** How the changelog names an item: by itself, or together with the command, route or key that has it. */
type Name = readonly [item: string, owner?: string]

/** `a`, `a[].b` and `a[].b.c` for `a[].b.c`. */
function prefixesOf(path: string): readonly string[] {
  const keys = path.split('.')
  return keys.map((_, at) =>
    keys
      .slice(0, at + 1)
      .join('.')
      .replace(/(\[\])+$/, ''),
  )
}

/** The route without its parameters, or the command without its flags. */
const ownerOf = (source: string): string =>
  /^[A-Z]+ \//.test(source) ? source.replace(/ ?\?.*/, '') : `muster ${source.replace(/ -.*/, '')}`

function within(source: string, items: readonly string[]): readonly Name[] {
  const owner = ownerOf(source)
  return [[owner], ...items.filter(item => item !== '').map((item): Name => [item, owner])]
}

const alone = (items: readonly string[]): readonly Name[] => items.map(item => [item])

/** The first pattern that matches a line applies. Its function gets the groups. */
const kinds: readonly (readonly [RegExp, (first: string, second: string) => readonly Name[]])[] = [
  [/^command (.+): accepts arguments$/, command => within(command, ['ARGUMENTS'])],
  [/^(?:flag|route) (.+) ([-?]\S+)/, (source, option) => within(source, [option])],
  [/^(?:command|route) (.+)/, source => within(source, [])],
  [/^(?:exit|header) (.+): (.+)/, (source, item) => within(source, [item])],
  [/^json (.+?): \$(?:\[\])*\.?(\S*)/, (source, field) => within(source, prefixesOf(field))],
  [/^config (?:agent\.)?(\S+) = (.+)/, (key, value) => [...alone(prefixesOf(key)), [value, key]]],
  [/^(?:config|export) (?:agent\.)?(\S+)/, path => alone(prefixesOf(path))],
  [/^gauge consul\.(?:HOST\.)?(.+)/, name => [[name, 'Gauges']]],
  [/^(?:metric \w+|prometheus|problem|call) (.+)/, name => [[name]]],
]

/** The names of everything that contains a line's item, from the outside in, and last the name of the item. */
function namesOf(line: string): readonly Name[] {
  for (const [pattern, toNames] of kinds) {
    const [match, first = '', second = ''] = pattern.exec(line) ?? []
    if (match !== undefined) return toNames(first, second)
  }
  return [[line]]
}

/** The code in the first sentence of each entry that starts with "Removed" and is newer than a release. */
function removalsSince(version: string, changelog: string): readonly (readonly string[])[] {
  const end = changelog.search(new RegExp(`^## ${version.replaceAll('.', '\\.')}\\s`, 'm'))
  if (end < 0) throw new Error(`the changelog has no section for ${version}`)
  const sentences = changelog.slice(0, end).match(/^- \**Removed .*?(?:\.\** |$)/gm) ?? []
  return sentences.map(sentence => [...sentence.matchAll(/`([^`]+)`/g)].map(([, code = '']) => code))
}

interface Comparison {
  /** The version of the previous release, and the lines of its surface. */
  readonly version: string
  readonly released: readonly string[]
  readonly offered: ReadonlySet<string>
  readonly changelog: string
}

/**
 * Returns the entries that the changelog lacks. A removal is named by the outermost thing that is gone, so the name of
 * a command also covers its flags, and the name of an object covers its fields.
 */
export function missingEntries({ version, released, offered, changelog }: Comparison): readonly string[] {
  const remaining = new Set([...offered].flatMap(namesOf).map(String))
  const removals = removalsSince(version, changelog)
  const itemsByOwner = new Map<string | undefined, Set<string>>()
  for (const line of released.filter(line => !offered.has(line))) {
    const names = namesOf(line)
    // If every name remains, the item has changed its type.
    const [item, owner] = names.find(name => !remaining.has(String(name))) ?? names.at(-1) ?? [line]
    const isNamed = removals.some(code => code.includes(item) && (owner === undefined || code.includes(owner)))
    if (!isNamed) itemsByOwner.set(owner, (itemsByOwner.get(owner) ?? new Set<string>()).add(item))
  }
  return [...itemsByOwner].map(([owner, items]) => {
    const list = [...items].map(item => `\`${item}\``).join(', ')
    return owner === undefined ? `- Removed ${list}.` : `- Removed ${list} from \`${owner}\`.`
  })
}
