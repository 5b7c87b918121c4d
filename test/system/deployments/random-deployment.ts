/** Generates changes to config files, and the steps in which tools deploy them. */

export const kinds = ['service', 'key', 'query', 'node'] as const
const fileNames = ['a.json', 'b.json', 'c.json', 'd.json', 'e.json']

/** `version` appears as a port, value or service name. */
export interface Entry {
  readonly kind: (typeof kinds)[number]
  readonly name: string
  readonly version: number
  readonly file: string
}

/** Files that change together. Undefined deletes one. */
export type Step = Readonly<Record<string, string | undefined>>

export const ways = ['delete and copy', 'file by file', 'all at once'] as const
export type Way = (typeof ways)[number]

export class RandomFiles {
  #serial = 0

  constructor(readonly random: () => number) {}

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)] as Item
  }

  shuffled<Item>(items: readonly Item[]): readonly Item[] {
    return items
      .map(item => ({ item, rank: this.random() }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ item }) => item)
  }

  /** A pause between two steps, in ms. */
  pause(max: number): number {
    return this.pick([0, Math.floor(this.random() * max), max])
  }

  added(count: number): readonly Entry[] {
    return Array.from({ length: count }, () => {
      const kind = kinds[this.#serial % kinds.length] ?? 'service'
      return { kind, name: `${kind}${this.#serial++}`, version: 1, file: this.pick(fileNames) }
    })
  }

  /** Adds, edits, moves and removes entries, and moves all those of one file to another. */
  changed(entries: readonly Entry[]): readonly Entry[] {
    const from = this.pick(fileNames)
    const to = this.pick(fileNames)
    const remaining = entries.flatMap((entry): Entry | [] => {
      if (this.random() < 0.2) return []
      const file = entry.file === from ? to : this.random() < 0.25 ? this.pick(fileNames) : entry.file
      return { ...entry, file, version: entry.version + (this.random() < 0.25 ? 1 : 0) }
    })
    return [...remaining, ...this.added(3)]
  }

  steps(way: Way, before: Step, after: Step): readonly Step[] {
    const oneByOne = (step: Step): readonly Step[] =>
      this.shuffled(Object.entries(step)).map(([name, text]) => ({ [name]: text }))
    const deletions = Object.fromEntries(Object.keys(before).map(name => [name, undefined]))
    if (way === 'delete and copy') return [...this.pick([[deletions], oneByOne(deletions)]), ...oneByOne(after)]
    const changes = Object.entries({ ...deletions, ...after }).filter(([name, text]) => text !== before[name])
    return way === 'all at once' ? [Object.fromEntries(changes)] : oneByOne(Object.fromEntries(changes))
  }

  /** Leaves out a comma in one file, or misspells a key. */
  withTypo(files: Step): Step {
    const name = this.pick(Object.keys(files))
    const text = files[name] ?? ''
    return { ...files, [name]: this.pick([text.replace('],', ']'), text.replace('services', 'srevices')]) }
  }
}

export function filesOf(entries: readonly Entry[]): Step {
  const fileOf = (file: string): string => {
    const of = (kind: Entry['kind']) => entries.filter(entry => entry.file === file && entry.kind === kind)
    return JSON.stringify({
      services: of('service').map(({ name, version }) => ({ name, port: version, check: { ttl: '1h' } })),
      kv: of('key').map(({ name, version }) => ({ key: name, value: `${version}` })),
      prepared_queries: of('query').map(({ name, version }) => ({ name, service: { service: `v${version}` } })),
      nodes: of('node').map(({ name, version }) => ({ name, address: `192.0.2.${version}` })),
    })
  }
  return Object.fromEntries(entries.map(({ file }) => [file, fileOf(file)]))
}

/**
 * The names of the entries that an edit takes out of their file before their new file is written. An edit applies at
 * once, so such a service is absent in between.
 */
export function editedOutFirst(before: readonly Entry[], after: readonly Entry[], steps: readonly Step[]): Set<string> {
  const stepOf = (file: string | undefined): number => steps.findIndex(step => file !== undefined && file in step)
  const early = before.filter(({ name, file }) => {
    const at = stepOf(file)
    return steps[at]?.[file] !== undefined && at < stepOf(after.find(entry => entry.name === name)?.file)
  })
  return new Set(early.map(({ name }) => name))
}

/** Returns what violates the rules in `found`, which has the version of each entry by name. */
export function violations(
  found: ReadonlyMap<string, number>,
  before: readonly Entry[],
  after: readonly Entry[],
  mayBeMissing: ReadonlySet<string> = new Set(),
): readonly string[] {
  const isDeclared = (name: string, version: number): boolean =>
    [...before, ...after].some(entry => entry.name === name && entry.version === version)
  const common = before.filter(({ name }) => after.some(entry => entry.name === name) && !mayBeMissing.has(name))
  return [
    ...common.flatMap(({ name }) => (found.has(name) ? [] : `${name} is missing`)),
    ...[...found].flatMap(([name, version]) => (isDeclared(name, version) ? [] : `${name} has version ${version}`)),
  ]
}
