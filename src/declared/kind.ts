import type { Catalog, CatalogCommand, Topic } from '../catalog/index.js'
import type { Declared, DeclaredObject, LoadedFile, ObjectDefinition, Settings } from '../config/index.js'
import type { Clock } from '../lib/async/clock.js'
import type { ProblemCode } from '../lib/problem.js'
import type { Logger } from '../lib/telemetry/index.js'
import type { DeclaredSection } from '../model/catalog/declared.js'

/**
 * How long no file must change before the files count as final. Until then, a deployment may still be deleting, copying
 * or writing them. This allows for a pause of three seconds in a deployment, plus the second that polling can take to
 * notice the next change.
 */
export const quietMs = 4000

/** A declared object, or one that is no longer declared. */
export interface Subject {
  /** Such as `key` or `policy`. */
  readonly kind: string
  readonly name: string
  /** Such as `conf/kv.json:4`. */
  readonly location: string
}

/** `hash` is equal on servers that declare the object alike. */
export interface DeclaredEntry extends Subject {
  readonly hash: bigint
}

/** One difference between the files and the catalog. */
export interface Change extends Subject {
  /** `record` changes only where the object is said to be declared. */
  readonly op: 'create' | 'update' | 'delete' | 'record'
  /** The ID of the object's origin, unless it is `name`. */
  readonly id?: string
  /** Resolves to whether the object itself changed. Plans no write if there is no difference. */
  readonly command: CatalogCommand<boolean>
  /** The update overwrites what was written through the API. */
  readonly isTakeover?: boolean
  /** The deletion ends only the declaration, and leaves the object to the API. */
  readonly isRelease?: boolean
  /** The change is reported instead of applied, because it may restore something that other servers lack. */
  readonly isHeld?: boolean
}

/** Why an object in the catalog may not match its declaration, or does not work. Never quotes a value. */
export interface Failure extends Subject {
  readonly code: Extract<ProblemCode, `declared-${string}` | 'acl-unapplied'>
  readonly cause: string
  readonly remedy: string
}

/**
 * The servers that have not failed and lack this server's files. While there are such servers, retired objects are not
 * created again.
 */
export interface Dissent {
  readonly servers: readonly string[]
  readonly digests: readonly string[]
  /**
   * Whether one of these servers declares something else, or has removed all its declarations. False if none of them
   * ever had such files.
   */
  readonly isConflict: boolean
  /** Whether this server has been in conflict ever since it started, for example because it runs from an old image. */
  readonly isUnconfirmed: boolean
}

/** One kind of object that servers declare in files. */
export interface DeclaredKind {
  readonly section: DeclaredSection
  /** For the log, such as `a key`. */
  readonly noun: string
  /** A caller must be able to read an object of this resource to see its name. */
  readonly resource: 'acl' | 'key' | 'query' | 'node'
  /** The leader applies its own files at once, whatever the other servers declare. */
  readonly followsLeader?: true
  /** For messages: what happens while the files of the servers differ. Omit it if changes simply wait. */
  readonly effectOfConflict?: string
  /** Accepts the declarations of a load, and resolves once the files that they name have been read. Never rejects. */
  update(load: DeclaredLoad): Promise<void> | void
  /** Equal on servers that declare the same, wherever their files are. '' if nothing is declared. */
  digest(): string
  /** What {@link digest} covers, in any order. */
  entries(): readonly DeclaredEntry[]
  /**
   * The changes that make the catalog equal the declarations that {@link digest} describes, in stages. The changes of a
   * stage must not depend on each other. Only a kind that follows the leader is given `dissent`.
   */
  difference(dissent?: Dissent): readonly (readonly Change[])[]
  /** The hashes of what the declared objects in the catalog grant, for the history. */
  permissions?(): readonly bigint[]
  /** The topics that advance when the difference may have changed. */
  topics(): readonly Topic[]
  failures?(): readonly Failure[]
  /** Whether the declarations name a directory that has never been loaded into the catalog. */
  isUnloaded?(): boolean
  close?(): void
}

export interface DeclaredLoad {
  readonly declared: Pick<Declared, 'access' | 'objects' | 'configFiles'>
  readonly settings: Settings
  readonly files: readonly Pick<LoadedFile, 'path' | 'state' | 'hasLostContent' | 'subjects'>[]
  /** Requested by a user, so the files that declarations name must be read again. */
  readonly isExplicit: boolean
  /** `REVISION` has changed, so those files must be read again too. */
  readonly isNewRevision?: boolean
  /** No file has changed: the load only applies removals that had to wait. */
  readonly isDelayed?: boolean | undefined
}

export interface KindDeps {
  readonly catalog: Catalog
  /** Node ID of this server. */
  readonly server: string
  readonly clock: Clock
  readonly log: Logger
  /** To be called when the declarations have changed. */
  readonly onChange: () => void
}

type ObjectOf<Kind> = DeclaredObject<Extract<ObjectDefinition, { kind: Kind }>>

export const objectsOf = <Kind extends ObjectDefinition['kind']>(
  { declared }: DeclaredLoad,
  ...kinds: readonly Kind[]
): readonly ObjectOf<Kind>[] =>
  [...declared.objects.values()].filter((one): one is ObjectOf<Kind> =>
    kinds.some(kind => kind === one.definition.kind),
  )

/** The declarations of a file that has not changed are the same objects in each load. */
export const sameItems = <Item>(a: readonly Item[], b: readonly Item[]): boolean =>
  a.length === b.length && a.every((item, i) => item === b[i])
