import { flagIsSet, type ParsedFlags } from '../../lib/process/flags.js'
import { memoize } from '../../lib/data/memoize.js'
import { SecretValues } from '../../lib/text/secret-values.js'
import { configPaths } from '../agent-flags.js'
import { keysIn } from '../own-keys.js'
import { pathLookup, type PathLookup } from '../path-lookup.js'
import type { Expansion } from '../read/expand.js'
import { flagSettings, type FlagSettings } from '../read/flag-settings.js'
import { emptyFolderAt } from '../read/listing.js'
import type { RevisionFile } from '../read/revision-file.js'
import type { ConfigFormat } from '../read/syntax/index.js'
import type { ConfigInput } from '../source-input.js'
import type { Diagnostic } from '../types.js'
import { parseFragment, type DiskFile } from './read-file.js'
import { unlistedRoot, type Root } from './roots.js'
import type { Environment } from '../resolve/stated.js'

/** What the config paths held at one moment. `scan` returns the next value. */
export interface Disk {
  readonly process: AgentProcess
  readonly roots: readonly Root[]
  /** In merge order: later files take precedence. A file that has not changed is the same object. */
  readonly files: readonly DiskFile[]
  readonly byPath: ReadonlyMap<string, DiskFile>
  /** The values of `-hcl`, which follow the files. */
  readonly fragments: readonly DiskFile[]
  /** The same array until one of the files is written or removed. */
  readonly revisionFiles: readonly RevisionFile[]
  /** The other entries of the directories, by path, each with its warning if it needs one. */
  readonly skipped: ReadonlyMap<string, Diagnostic | undefined>
  /** For the paths that the configuration names. */
  readonly lookup: PathLookup
}

/** What stays the same until the process exits. */
export interface AgentProcess {
  readonly paths: readonly string[]
  /** See `ConfigInput.deployed`. */
  readonly deployed: readonly string[]
  readonly format: ConfigFormat | undefined
  readonly flags: ParsedFlags
  readonly flagSettings: FlagSettings
  readonly environment: Omit<Environment, 'kindOf'> & { readonly partial: boolean }
  readonly expansion: Expansion | undefined
  /** Parsing adds to them. */
  readonly secrets: SecretValues
}

/** Returns the disk before its first scan. */
export function unscannedDisk(input: ConfigInput, secrets = new SecretValues()): Disk {
  const { paths, deployed = [], format, flags, hostname, interfaces, history, expandFrom } = input
  const process: AgentProcess = {
    paths,
    deployed,
    format,
    flags,
    flagSettings: flagSettings(flags),
    environment: {
      hostname,
      interfaces,
      dev: flagIsSet(flags, 'dev'),
      partial: input.partial === true,
      ...(history !== undefined && { history: memoize(history) }),
    },
    expansion: expandFrom && { env: expandFrom, secrets },
    secrets,
  }
  for (const key of keysIn(process.flagSettings.last)) secrets.addKey(key)
  return {
    process,
    roots: paths.map(path => unlistedRoot(path, deployed.includes(path) && !configPaths(flags).includes(path))),
    files: [],
    byPath: new Map(),
    fragments: (flags.values.get('hcl') ?? []).map((text, i) => parseFragment(text, i, process)),
    revisionFiles: [],
    skipped: new Map(),
    lookup: pathLookup(),
  }
}

/** The errors for the config paths themselves. */
export const pathErrors = ({ roots }: Disk): readonly Diagnostic[] => roots.flatMap(root => root.listing.error ?? [])

export function pathWarnings({ process, roots, revisionFiles }: Disk): readonly Diagnostic[] {
  const empty = roots
    .filter(({ listing }) => listing.folder && listing.error === undefined && listing.files.length === 0)
    .filter(({ path }) => !process.deployed.includes(path))
  return [...empty.map(root => emptyFolderAt(root.path)), ...revisionFiles.flatMap(({ warning }) => warning ?? [])]
}

/** Returns the deployed directories if the last copy to them has ended, and otherwise none. */
export function completeDirectories({
  process,
  revisionFiles,
}: Pick<Disk, 'process' | 'revisionFiles'>): readonly string[] {
  const hasEnded = revisionFiles.some(
    ({ directory, revision }) => revision !== '' && process.deployed.includes(directory),
  )
  return hasEnded ? process.deployed : []
}

/** Whether a path stands for a value of `-hcl`. */
export const isFragment = ({ fragments }: Disk, path: string): boolean => fragments.some(one => one.path === path)
