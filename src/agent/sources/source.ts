import type { Declared, DeclaredChange, Diagnostic, Origin, Settings } from '../../config/index.js'

/** The properties of a source. Other code reads these instead of checking which source an entry came from. */
export interface SourceKind {
  /** What declares an entry, for messages: `file`. */
  readonly name: string
  /**
   * A declarative source is authoritative for its entries: they are never persisted, and one that is removed through
   * the API returns with the source's next update.
   */
  readonly isDeclarative: boolean
  /** The agent token that syncs entries without a token of their own. */
  readonly defaultToken: 'default' | 'configFileServiceRegistration'
  /** The config key of the source's own token, if it has one. Its entries then cannot have another. */
  readonly tokenKey?: string
  /** Whether its checks may run programs on this machine. */
  allowsScripts(settings: Settings): boolean
  /** Formats an entry's origin for messages: `conf/web.json:4`. */
  describe(at: Origin | undefined): string
}

export interface EntryOrigin {
  readonly source: SourceKind
  /** The position of its declaration, if it has one. */
  readonly at?: Origin
}

export const originText = ({ source, at }: EntryOrigin): string => source.describe(at)

/** Everything that a source currently declares. Unchanged entries should be the same objects as last time. */
export type Declarations = Pick<Declared, 'services' | 'checks'> & Partial<Pick<Declared, 'access'>>

/**
 * Applies the difference to the source's previous declarations, and returns it.
 * @param wasRead selects the files whose unchanged entries are restored if they are missing; all by default
 */
export type ApplyDeclarations = (
  declared: Declarations,
  wasRead?: (file: string) => boolean,
) => readonly DeclaredChange[]

/** The state of a source that reads from another program. */
export interface SourceStatus {
  /** Its key in `sources`. */
  readonly name: string
  readonly endpoint: string
  /** Why the program is unreachable, and since when in Unix milliseconds. Undefined while it is reachable. */
  readonly failure: { readonly reason: string; readonly since: number } | undefined
  readonly services: number
  /** `at.file` is the origin, such as `docker:web-1`. */
  readonly diagnostics: readonly Diagnostic[]
}

/** Puts services and checks on this agent. A new source implements this and is listed in `createSources`. */
export interface ServiceSource {
  readonly kind: SourceKind
  /**
   * Fetches the initial set before any source starts, so that a restart of the agent does not interrupt its entries.
   * Never rejects, and gives up on a program that hangs. Returns undefined if there is nothing to wait for.
   */
  prepare?(): Promise<void> | undefined
  /** Called after each reload, whether or not the settings changed. */
  reloaded?(): void
  /** Undefined while the source is disabled. */
  status?(): SourceStatus | undefined
  /**
   * Calls `update` with the whole current set, at the start and after each change. Resolves once changes are being
   * watched. What it registers before its first `await` is part of the agent's first sync.
   */
  start(update: ApplyDeclarations): Promise<void>
  /** No update follows once this has resolved. */
  close(): Promise<void>
}
