import type { Declared, Diagnostic, Origin } from '../../config/index.js'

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
  /** Formats an entry's origin for messages: `conf/web.json:4`. */
  describe(at: Origin | undefined): string
}

export interface EntryOrigin {
  readonly source: SourceKind
  /** The position of its declaration, if it has one. */
  readonly at?: Origin
  /** Set for a check that has outlasted its declaration: where it was declared. */
  readonly inheritedFrom?: string
  /** The ID that a retained check was defined with. If another service has taken it, the check runs under another. */
  readonly originalId?: string
}

/** A service or a check. */
export interface Entry<Definition> {
  readonly definition: Definition
  readonly origin: EntryOrigin
}

export const originText = ({ source, at }: EntryOrigin): string => source.describe(at)

/** Everything that a source currently declares. Unchanged entries should be the same objects as last time. */
export interface Declarations extends Pick<Declared, 'services' | 'checks'> {
  /** One for each service that was left out. */
  readonly conflicts?: readonly Diagnostic[]
}

/**
 * Returns who else has an ID that a source wants for a service. `isOverride` means that a client has taken the ID from
 * that source.
 */
export type OwnerOf = (
  kind: 'service' | 'check',
  id: string,
  serviceId: string,
) => { readonly origin: EntryOrigin; readonly isOverride: boolean } | undefined

/** Selects the declarations that apply again even if unchanged, as after a reload. That ends their overrides. */
export type IsRenewed = (origin: EntryOrigin) => boolean

/** The state of a source that reads from another program. */
export interface SourceStatus {
  /** Its key in `sources`. */
  readonly name: string
  readonly endpoint: string
  /**
   * Why the program is unreachable, and since when in Unix milliseconds. Undefined while it is reachable. With
   * `isDenied`, the agent's user may not connect.
   */
  readonly failure: { readonly reason: string; readonly isDenied: boolean; readonly since: number } | undefined
  readonly services: number
  /** `at.file` is the origin, such as `docker:web-1`. */
  readonly diagnostics: readonly Diagnostic[]
}

/** Declares the services of another program. A new source implements this and is listed in `createSources`. */
export interface ServiceSource {
  readonly kind: SourceKind
  /**
   * Fetches the initial set, so that a restart of the agent does not interrupt its entries. Never rejects, and gives up
   * on a program that hangs. Returns undefined if there is nothing to wait for.
   */
  prepare(): Promise<void> | undefined
  /** From now on, calls `reconcile` whenever {@link declare} would return something else. */
  start(reconcile: (isRenewed: IsRenewed) => void): void
  /**
   * Returns the whole current set, without the services whose IDs have another owner. Changes nothing. Every check in
   * the set runs, so the source must reject a service with a script check unless `enable_script_checks` is on.
   */
  declare(ownerOf: OwnerOf): Declarations
  /** Called with the result of {@link declare} that the agent has applied. */
  applied(declarations: Declarations): void
  /** Called after each reload, whether or not the settings changed. It calls this `reconcile` before it returns. */
  reloaded(reconcile: (isRenewed: IsRenewed) => void): void
  /** Undefined while the source is disabled. */
  status(): SourceStatus | undefined
  close(): Promise<void>
}
