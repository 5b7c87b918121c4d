import type { DeclaredAclKind, DeclaredAclObject } from '../policy/index.js'
import type { CheckDefinition } from '../checks/schema/index.js'
import type { NodeData } from '../model/catalog/node-fields.js'
import type { ServiceData } from '../model/catalog/service-fields.js'
import type { QueryData } from '../model/queries/query.js'

/**
 * A position in a file. `file` is the path as the user gave it (directory plus file name); line and column are 1-based.
 */
export interface Origin {
  readonly file: string
  readonly line: number
  readonly column: number
}

/** A config error or warning. Shared by `validate`, startup, reload, the log, the HTTP API and the exit code. */
export interface Diagnostic {
  readonly severity: 'error' | 'warning'
  /** Stable and kebab-case: `unknown-key`, `bad-duration`, `duplicate-id`, `syntax`. */
  readonly code: string
  /** Absent only for diagnostics about the command line. */
  readonly at?: Origin
  /** Dotted path of the key, `service.checks[0].interval`, where there is one. */
  readonly key?: string
  /** What was found and what is allowed, in one sentence. */
  readonly message: string
  /** What to do, e.g. `Did you mean "http"?` */
  readonly hint?: string
  /** The other position, for duplicates and conflicts. */
  readonly other?: Origin
  /** For `more-findings`: how many diagnostics of the file were omitted. */
  readonly more?: { readonly errors: number; readonly warnings: number }
}

export type { CheckDefinition, ContainerHealth } from '../checks/schema/index.js'

/** A service ready to register, with defaults applied. The order of `checks` determines their numbered IDs. */
export interface ServiceDefinition extends Omit<ServiceData, 'node'> {
  readonly meta: Readonly<Record<string, string>>
  readonly token: string
  readonly checks: readonly CheckDefinition[]
  readonly tagChecks?: readonly TagCheck[]
  /** The ID of the container that declares the service. */
  readonly container?: string
}

/** An entry of `tags_from_checks`: the service has `tag` while `check` passes. */
export interface TagCheck {
  readonly tag: string
  readonly check: CheckDefinition
}

/** A definition and its position in a file. */
export interface Declaration<Definition> {
  readonly definition: Definition
  readonly origin: Origin
}

export type DeclaredService = Declaration<ServiceDefinition>
export type DeclaredCheck = Declaration<CheckDefinition>
export type DeclaredTemplate = Declaration<TemplateDefinition>
export type DeclaredAccessEntry = Declaration<DeclaredAclObject>
export type DeclaredObject<Definition extends ObjectDefinition = ObjectDefinition> = Declaration<Definition>

/** A watch declared in a config file, validated but not interpreted here. `written` uses the schema's keys. */
export interface DeclaredWatch {
  readonly written: Readonly<Record<string, unknown>>
  readonly origin: Origin
}

/** Which environment variables a command gets. The lists hold globs. */
export interface EnvRules {
  /** Whether it inherits none. */
  readonly isPristine: boolean
  readonly allowlist: readonly string[]
  readonly denylist: readonly string[]
  /** `NAME=VALUE` */
  readonly custom: readonly string[]
}

/** In milliseconds. */
export interface TemplateWait {
  readonly min: number
  readonly max: number
}

/** A template with defaults applied and paths made absolute. Empty strings and lists mean "not set". */
export interface TemplateDefinition {
  readonly source: string
  readonly contents: string
  readonly destination: string
  readonly createsDirectories: boolean
  readonly mode: number | undefined
  readonly user: string
  readonly group: string
  readonly backup: boolean
  /** A program and its arguments, in which `checkedFile` is replaced with the path of the new file. */
  readonly check: readonly string[]
  readonly command: readonly string[]
  /** In milliseconds. With 0, the command runs in the background. */
  readonly commandTimeout: number
  readonly commandEnv: EnvRules
  readonly wait: TemplateWait | undefined
  readonly token: string
  readonly leftDelimiter: string
  readonly rightDelimiter: string
  readonly errorOnMissingKey: boolean
  readonly errorFatal: boolean | undefined
  readonly functionDenylist: readonly string[]
  readonly sandboxPath: string
}

interface KeyOptions {
  readonly flags: number
  /** Written only while absent, and writable through the API. */
  readonly isInitial: boolean
}

/** `name` is the key. `file` is an absolute path. */
export interface KeyDefinition extends KeyOptions {
  readonly kind: 'key'
  readonly name: string
  readonly content: { readonly value: string } | { readonly file: string }
}

/** `name` is the prefix: '', or a string that ends in a slash. `directory` is an absolute path. */
export interface PrefixDefinition extends KeyOptions {
  readonly kind: 'prefix'
  readonly name: string
  readonly directory: string
}

export interface QueryDefinition {
  readonly kind: 'query'
  readonly name: string
  readonly query: QueryData
}

/** A machine without an agent. `checks` includes those of its services. */
export interface NodeDefinition {
  readonly kind: 'node'
  readonly name: string
  readonly node: NodeData
  readonly services: readonly ServiceData[]
  readonly checks: readonly CheckDefinition[]
  /** The paths, within the declaration, of the checks that start a program. */
  readonly scriptPaths: readonly (readonly (string | number)[])[]
}

/** Something that servers declare for the whole datacenter, other than an ACL object. */
export type ObjectDefinition = KeyDefinition | PrefixDefinition | QueryDefinition | NodeDefinition

/** Everything that the config files declare, by ID. */
export interface Declared extends DeclaredEntries {
  /** ACL objects by kind and name, e.g. `policy/web`. */
  readonly access: ReadonlyMap<string, DeclaredAccessEntry>
  readonly configFiles: ConfigFiles
}

/** Where declarations come from. None of these files may become a key. */
export interface ConfigFiles {
  /** The files and directories on the command line, and `-config-format`. */
  readonly paths: readonly string[]
  readonly format?: 'json' | 'hcl' | undefined
  /** Those of `paths` that a deployment has filled completely. A file that they lack was deleted on purpose. */
  readonly complete?: readonly string[]
  /** The files of private keys and secrets that the config files name. */
  readonly secretFiles: readonly string[]
}

/** The declarations that each file makes independently. */
export interface DeclaredEntries {
  readonly services: ReadonlyMap<string, DeclaredService>
  readonly checks: ReadonlyMap<string, DeclaredCheck>
  readonly watches: readonly DeclaredWatch[]
  /** By destination. */
  readonly templates: ReadonlyMap<string, DeclaredTemplate>
  /** By kind and name, e.g. `key/app/flag`. */
  readonly objects: ReadonlyMap<string, DeclaredObject>
}

/** One difference between two {@link Declared}, as `muster plan` prints it and a reload applies it. */
export type DeclaredChange =
  | ChangeOf<'service', DeclaredService>
  | ChangeOf<'check', DeclaredCheck>
  | ChangeOf<'template', DeclaredTemplate>
  | ChangeOf<'watch', DeclaredWatch>
  | ChangeOf<DeclaredAclKind, DeclaredAccessEntry>
  | ChangeOf<ObjectDefinition['kind'], DeclaredObject>

export type ChangeOf<Kind, Entry> =
  | {
      readonly kind: Kind
      readonly op: 'add' | 'change'
      readonly id: string
      readonly declared: Entry
      readonly before?: Entry
      /** The file has not changed, but the agent lacked the entry or had it from the API. */
      readonly isRestored?: true
    }
  | { readonly kind: Kind; readonly op: 'remove'; readonly id: string; readonly before: Entry }

/** A changed setting that takes effect only after a restart. */
export interface NeedsRestart {
  readonly key: string
  readonly running: unknown
  readonly written: unknown
  readonly at?: Origin
}

/** What changes from one configuration to the next. */
export interface ConfigPlan {
  readonly changes: readonly DeclaredChange[]
  /** Dotted keys of the changed settings that apply at once. */
  readonly settings: readonly string[]
  readonly needsRestart: readonly NeedsRestart[]
  readonly diagnostics: readonly Diagnostic[]
}
