// Decides which files of a fleet each host gets: `common`, those of its roles, and its own.
import { posix } from 'node:path'
import { isConfigFile, revisionFileName, type Diagnostic } from '../../config/index.js'
import { grouped } from '../../lib/data/grouped.js'
import { memoize } from '../../lib/data/memoize.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { compareText } from '../../lib/text/text-order.js'
import { hasWildcard, matchesWildcard } from '../../lib/text/wildcard.js'
import { fleetFileName } from '../../model/fleet-file.js'
import { unusable, type FileSource, type SourceFile } from './file-source.js'
import { readFleetFile, type FleetFile } from './fleet-file.js'
import { noFiles, treeOf, type HostFiles, type Tree } from './host-files.js'

/** As in DNS, the case of a name does not matter. */
export const matchesHost = (pattern: string, host: string): boolean =>
  matchesWildcard(pattern.toLowerCase(), host.toLowerCase())

/** False if the machines are unknown. */
export const matchesNone = (pattern: string, machines: readonly string[] | undefined): boolean =>
  machines?.some(host => matchesHost(pattern, host)) === false

const misspellings: ReadonlyMap<string, string> = new Map([
  ['deploy.json', fleetFileName],
  ['role', 'roles'],
  ['host', 'hosts'],
])

interface Parts {
  readonly file: FleetFile | undefined
  readonly hostDirectories: readonly string[]
  readonly roleDirectories: readonly string[]
  /** The keys of {@link misspellings} that exist. */
  readonly misnamed: readonly string[]
}

export class Layout {
  /** Of the fleet, within its source. */
  readonly directory: string
  readonly file: FleetFile | undefined
  /** In alphabetical order. */
  readonly hostDirectories: readonly string[]
  readonly #parts: Parts
  readonly #roles: readonly (readonly [name: string, patterns: readonly string[]])[]
  /** By the name in lower case. */
  readonly #spellings: ReadonlyMap<string, string>
  readonly #source: FileSource

  /**
   * Resolves with undefined if the directory has neither `deploy.json5` nor `common`.
   * @throws UnusableFiles
   */
  static async read(source: FileSource, directory: string): Promise<Layout | undefined> {
    const written = await source.fileAt(posix.join(directory, fleetFileName))
    if (written === undefined && (await source.namesIn(posix.join(directory, 'common'))) === undefined) return undefined
    const file = written && readFleetFile(written)
    const hostDirectories = await subdirectories(source, posix.join(directory, 'hosts'))
    const same = [...grouped(hostDirectories, name => name.toLowerCase()).values()].find(names => names.length > 1)
    if (same !== undefined)
      throw unusable(
        posix.join(directory, 'hosts'),
        `has ${same.join(' and ')} for the same node`,
        'delete one of them',
      )
    const roleDirectories = file === undefined ? [] : await subdirectories(source, posix.join(directory, 'roles'))
    const misnamed = []
    for (const name of misspellings.keys()) {
      const path = posix.join(directory, name)
      const found = name.includes('.') ? await source.fileAt(path) : file && (await source.namesIn(path))
      if (found !== undefined) misnamed.push(name)
    }
    return new Layout(source, directory, { file, hostDirectories, roleDirectories, misnamed })
  }

  private constructor(source: FileSource, directory: string, parts: Parts) {
    const { file, hostDirectories } = parts
    this.#parts = parts
    this.#source = source
    this.directory = directory
    this.file = file
    this.hostDirectories = hostDirectories
    this.#roles = Object.entries(file?.roles ?? {})
    this.#spellings = new Map(hostDirectories.map(name => [name.toLowerCase(), name]))
  }

  /**
   * The hosts that can be known without a cluster: each directory, and each name or pattern of a role. A pattern stands
   * for the hosts that it matches. One that covers another pattern, as `*` does, adds only files to those hosts.
   */
  get writtenHosts(): readonly string[] {
    const patterns = [...new Set(this.#roles.flatMap(([, all]) => all.map(pattern => pattern.toLowerCase())))]
    const isCovering = (pattern: string): boolean =>
      patterns.some(other => other !== pattern && hasWildcard(other) && matchesHost(pattern, other))
    const hosts = [...this.hostDirectories, ...patterns.filter(one => !isCovering(one) && !this.#spellings.has(one))]
    return hosts.length === 0 ? ['*'] : hosts.sort(compareText)
  }

  rolesOf(host: string): readonly string[] {
    return this.#roles.filter(([, all]) => all.some(pattern => matchesHost(pattern, host))).map(([name]) => name)
  }

  /** The host names and patterns that `deploy.json5` lists for a role. */
  patternsOf(role: string): readonly string[] {
    return this.#roles.find(([name]) => name === role)?.[1] ?? []
  }

  /** Resolves with the same trees for hosts with the same roles. @throws UnusableFiles */
  async filesOf(host: string): Promise<HostFiles> {
    const common = await this.#commonOf(this.rolesOf(host).join('/'))
    const directory = this.#spellings.get(host.toLowerCase())
    return { common, own: directory === undefined ? noFiles.own : await this.#ownOf(directory) }
  }

  /**
   * Returns a warning for each misspelled name, and for each role, directory and pattern without a counterpart.
   * @param machines undefined if they are unknown
   */
  warnings(machines: readonly string[] | undefined): readonly Diagnostic[] {
    const { roleDirectories, misnamed } = this.#parts
    const names = this.#roles.map(([name]) => name)
    const at = { file: posix.join(this.directory, fleetFileName), line: 1, column: 1 }
    const warning = (message: string, name: string, candidates: readonly string[], remedy: string): Diagnostic => {
      const near = nearest(name, candidates)
      return { severity: 'warning', code: 'fleet-layout', at, message, hint: near ? didYouMean(near) : remedy }
    }
    const unused = roleDirectories.filter(name => !names.includes(name))
    const empty = names.filter(name => !roleDirectories.includes(name))
    const unmatched = this.#roles.flatMap(([name, patterns]) =>
      patterns.filter(one => matchesNone(one, machines)).map(one => [name, one] as const),
    )
    return [
      ...misnamed.map(name =>
        warning(`${name} is not read`, name, [], `if it is meant for muster, rename it to ${misspellings.get(name)}`),
      ),
      ...empty.map(name => warning(`the role ${name} has no files`, name, unused, `add them to roles/${name}`)),
      ...unused.map(name => warning(`no host gets roles/${name}`, name, empty, 'list its hosts in "roles"')),
      ...unmatched.map(([name, pattern]) =>
        warning(
          `no host matches "${pattern}" of the role ${name}`,
          pattern,
          machines ?? [],
          'compare it with "muster members"',
        ),
      ),
    ]
  }

  /** @param roles their names, separated by slashes */
  readonly #commonOf = memoize(async (roles: string): Promise<Tree> => {
    const files = new Map(await this.#entriesIn('common'))
    for (const role of roles.split('/').filter(name => name !== ''))
      for (const [path, file] of await this.#entriesIn(`roles/${role}`)) {
        const other = files.get(path)
        if (other === undefined) files.set(path, file)
        else if (!isForRepository(path)) throw collision(file, other)
      }
    for (const [path, file] of files)
      for (let above = posix.dirname(path); above !== '.'; above = posix.dirname(above)) {
        const other = files.get(above)
        if (other !== undefined) throw collision(file, other)
      }
    return treeOf(files)
  })

  /** A deployment writes its own `REVISION`. */
  readonly #ownOf = memoize(async (directory: string): Promise<Tree> =>
    treeOf((await this.#entriesIn(`hosts/${directory}`)).filter(([path]) => path !== revisionFileName)),
  )

  readonly #entriesIn = memoize(async (name: string): Promise<readonly (readonly [string, SourceFile])[]> => {
    const directory = posix.join(this.directory, name)
    const files = (await this.#source.filesIn(directory)) ?? []
    return files.map(file => [file.source.slice(directory.length + 1), file])
  })
}

async function subdirectories(source: FileSource, directory: string): Promise<readonly string[]> {
  const entries = [...((await source.namesIn(directory)) ?? [])].filter(([name]) => !name.startsWith('.'))
  const [stray] = entries.find(([name, isDirectory]) => !isDirectory && isConfigFile(name)) ?? []
  if (stray !== undefined)
    throw unusable(`${directory}/${stray}`, 'would reach no machine', `move it into common or ${directory}/NAME`)
  return entries
    .filter(([, isDirectory]) => isDirectory)
    .map(([name]) => name)
    .sort(compareText)
}

/** Each directory may have these, and no machine needs them. */
const isForRepository = (path: string): boolean =>
  /(?:^|\/)(?:readme(?:\.(?:md|txt|rst|adoc))?|\.git\w+|\.keep)$/i.test(path)

const collision = (file: SourceFile, other: SourceFile): Error =>
  unusable(
    file.source,
    `collides with ${JSON.stringify(other.source)}, because the files of a host's roles are merged into common`,
    'rename one of them',
  )
