import type { WrittenConfig } from '../../generated/types.js'
import { isBlankText } from './blank-text.js'
import { applyDisplayLimit, omittedSummary } from './diagnostic-limit.js'
import { expand, missingFlagFindings, withFlagHint, type ExpandedConfig, type Expansion } from './expand.js'
import { foreignFileError } from './foreign-file.js'
import { formDiagnostics } from './form-diagnostics.js'
import type { KeyDiagnostic } from './key-diagnostic.js'
import { keyNotes } from './key-notes.js'
import { declaringKeys, dotted, listKeys, partOf, type Path } from './keys.js'
import { listedEntries } from './listed-entries.js'
import { normalize } from './normalize.js'
import { schemaDiagnostics } from './schema-diagnostics.js'
import { parseDocument, type ConfigFormat, type Document } from './syntax/index.js'
import { unusableValue } from './unusable-value.js'
import type { Diagnostic, Origin } from '../types.js'
import { readRules, unknownKeywordWarnings } from '../../policy/index.js'
import { MusterError } from '../../lib/errors.js'

/** Diagnostics for conflicting files alternate between them, but never between more than a few. */
const maxCached = 4

/** A small cache of parsed documents, since lookups in one file are mostly consecutive. */
class RecentDocuments<Holder extends object> {
  #cached: readonly { readonly holder: Holder; readonly document: Document | undefined }[] = []

  /** Returns the cached document of `holder`, or calls `parse`. */
  get(holder: Holder, parse: () => Document | undefined): Document | undefined {
    const known = this.#cached.find(entry => entry.holder === holder)
    if (known !== undefined) return known.document
    const document = parse()
    this.#cached = [{ holder, document }, ...this.#cached.slice(0, maxCached - 1)]
    return document
  }
}

/** A parsed file: its content with canonical keys, and the diagnostics for that file alone. */
export interface ConfigContent {
  readonly file: string
  readonly text: string
  /** False if the file could not be read or parsed, so that its content is unknown. */
  readonly parsed: boolean
  /** Whether no diagnostic so far is an error. */
  readonly ok: boolean
  /** The declarations and settings that failed schema validation, as named by `partOf`. */
  readonly invalidParts: ReadonlySet<string>
  /** See {@link isBlankText}. */
  readonly blank: boolean
  /** Syntax, key and type diagnostics. `entriesOf` validates the declarations. */
  readonly diagnostics: readonly Diagnostic[]
  /** The whole content; `{}` if it could not be parsed. Matches the schemas only if `ok`. */
  readonly written: WrittenConfig
  /** The agent settings that passed schema validation; undefined if there are none. */
  readonly settings: Readonly<Record<string, unknown>> | undefined
  /** The files that its settings name, such as certificates. */
  readonly namedFiles: readonly { readonly path: Path; readonly file: string }[]
  /** The files that `${file:PATH}` has read; undefined without any. */
  readonly referenced?: ExpandedConfig['files'] | undefined
  /** Positions of its declarations, in the order of {@link listedEntries}. */
  readonly origins: readonly Origin[]
  /** Returns the position of the key or value at a normalized path. */
  locate(path: Path, pointsAt?: 'key' | 'value'): Origin
  /** Returns a normalized path in dotted form, as spelled in the file. */
  name(path: Path): string
}

const nothing: readonly never[] = Object.freeze([])
const noInvalidParts: ReadonlySet<string> = new Set()
const orNothing = <Item>(list: readonly Item[]): readonly Item[] => (list.length === 0 ? nothing : list)

/**
 * Parses a file, normalizes its keys, optionally expands its references, and validates it. Never throws.
 * @param isStored whether the text is a last valid version; see {@link unusableValue}
 */
export function readContent(
  file: string,
  text: string,
  format: ConfigFormat,
  expansion?: Expansion,
  { isStored = false } = {},
): ConfigContent {
  const parsed = parseDocument(file, text, format, listKeys)
  if (!parsed.ok) return unreadable(file, text, parsed.diagnostics)
  const { document } = parsed
  const { value: normalized, findings: misspelled, created, originalPath } = normalize(document.value)
  const { value = normalized, findings: unresolved = nothing, files } = expansion ? expand(normalized, expansion) : {}
  const spelling = [...unresolved, ...misspelled]
  const notes = keyNotes(value, created)
  const schema = schemaDiagnostics(value)
  const rules = schema.findings.length > 0 ? misplacedRules(file, text) : undefined
  if (rules !== undefined) return unreadable(file, text, [rules])
  // A value whose reference failed is reported once.
  const invalid = schema.findings
    .filter(({ path }) => !unresolved.some(one => dotted(one.path) === dotted(path)))
    .map(finding => (expansion ? finding : withFlagHint(finding, value)))
  const suspicious = formDiagnostics(value, expansion && normalized).filter(
    ({ code }) => !isStored || code !== unusableValue,
  )
  const missingFlag = expansion ? nothing : missingFlagFindings(text)
  const all = [...missingFlag, ...invalid, ...spelling, ...notes.findings, ...suspicious]
  const { shown: findings, hidden } = applyDisplayLimit(all)
  const invalidParts = new Set([
    ...schema.invalidParts,
    ...[...spelling, ...suspicious].filter(({ severity }) => severity === 'error').map(({ path }) => partOf(path)),
  ])
  const locator: Locator = {
    locate: (path, pointsAt) => originIn(file, document, originalPath(path), pointsAt),
    name: path => dotted(originalPath(path)),
  }
  const blank = isBlankText(text, format)
  const foreign = schema.findings.length > 0 ? foreignFileError(file, value) : undefined
  const diagnostics = foreign
    ? [diagnosticIn(locator, foreign)]
    : [
        ...parsed.diagnostics,
        ...findings.map(finding => diagnosticIn(locator, finding)),
        ...(blank ? [emptyAt(file, text)] : []),
        ...omittedSummary(file, { errors: hidden.errors + schema.hidden, warnings: hidden.warnings }),
      ]
  return new ParsedContent({
    file,
    blank,
    text,
    format,
    originalPath,
    invalidParts: invalidParts.size === 0 ? noInvalidParts : invalidParts,
    diagnostics: orNothing(diagnostics),
    namedFiles: orNothing(notes.files),
    referenced: files?.size === 0 ? undefined : files,
    written: value,
    settings: settingsOf(value, invalidParts),
    origins: listedEntries(value).map(({ path }) => locator.locate(path)),
  })
}

/** Whether a file has comments and nothing else. Unlike an empty file, it is no result of a failed write. */
export const isCommentedOut = ({ blank, text }: Pick<ConfigContent, 'blank' | 'text'>): boolean =>
  blank && text.trim() !== ''

export const isAboutBlankFile = (code: string): boolean => code === 'empty-file' || code === 'commented-out'

/** A blank file removes nothing by itself, because it may still be being written. */
const emptyAt = (file: string, text: string): Diagnostic => ({
  severity: 'warning',
  at: { file, line: 1, column: 1 },
  ...(isCommentedOut({ blank: true, text })
    ? {
        code: 'commented-out',
        message:
          'the file contains only whitespace and comments: it declares nothing, and what it declared before stays until a reload is requested',
        hint: 'if anything stays, run "muster reload"; to end this warning, delete the file or add .disabled to its name',
      }
    : {
        code: 'empty-file',
        message: 'the file is empty: it declares nothing, and what it declared before stays',
        hint: 'to remove its declarations, delete the file, add .disabled to its name, or write {} if it is JSON',
      }),
})

type Locator = Pick<ConfigContent, 'locate' | 'name'>
interface ParsedContentFields extends Omit<ConfigContent, 'parsed' | 'ok' | keyof Locator> {
  readonly format: ConfigFormat
  readonly originalPath: (path: Path) => Path
}

const recent = new RecentDocuments<ConfigContent>()

/**
 * A successfully parsed file. Thousands stay in memory, so it retains no source map. Positions other than those of
 * entries are needed only for diagnostics, and the text is then parsed again.
 */
class ParsedContent implements ConfigContent {
  readonly parsed = true
  readonly file: string
  readonly text: string
  readonly ok: boolean
  readonly invalidParts: ConfigContent['invalidParts']
  readonly blank: boolean
  readonly diagnostics: ConfigContent['diagnostics']
  readonly written: WrittenConfig
  readonly settings: ConfigContent['settings']
  readonly namedFiles: ConfigContent['namedFiles']
  readonly referenced: ConfigContent['referenced']
  readonly origins: readonly Origin[]
  readonly #format: ConfigFormat
  readonly #originalPath: (path: Path) => Path

  constructor(fields: ParsedContentFields) {
    this.file = fields.file
    this.text = fields.text
    this.blank = fields.blank
    this.ok = !fields.diagnostics.some(diagnostic => diagnostic.severity === 'error')
    this.invalidParts = fields.invalidParts
    this.diagnostics = fields.diagnostics
    this.written = fields.written
    this.settings = fields.settings
    this.namedFiles = fields.namedFiles
    this.referenced = fields.referenced
    this.origins = fields.origins
    this.#format = fields.format
    this.#originalPath = fields.originalPath
  }

  locate(path: Path, pointsAt?: 'key' | 'value'): Origin {
    const document = recent.get(this, () => {
      const parsed = parseDocument(this.file, this.text, this.#format, listKeys)
      return parsed.ok ? parsed.document : undefined
    })
    return originIn(this.file, document, this.#originalPath(path), pointsAt)
  }

  name(path: Path): string {
    return dotted(this.#originalPath(path))
  }
}

function originIn(
  file: string,
  document: Document | undefined,
  path: Path,
  pointsAt: 'key' | 'value' = 'value',
): Origin {
  const { line, column } = document?.locate(path, pointsAt) ?? { line: 1, column: 1 }
  return { file, line, column }
}

/** Returns the content of a file that could not be read or parsed. */
export function unreadable(file: string, text: string, diagnostics: readonly Diagnostic[]): ConfigContent {
  return new UnreadableContent(file, text, diagnostics)
}

const nothingWritten: WrittenConfig = Object.freeze({})

/** Every tracked file starts with one of these, so it shares all the fields it can. */
class UnreadableContent implements ConfigContent {
  readonly parsed = false
  readonly ok = false
  readonly invalidParts = noInvalidParts
  readonly blank = false
  readonly written = nothingWritten
  readonly settings = undefined
  readonly namedFiles = nothing
  readonly origins = nothing

  constructor(
    readonly file: string,
    readonly text: string,
    readonly diagnostics: readonly Diagnostic[],
  ) {}

  locate(): Origin {
    return { file: this.file, line: 1, column: 1 }
  }
  name(path: Path): string {
    return dotted(path)
  }
}

/** Adds the position and the key as spelled in the file to a diagnostic. */
export function diagnosticIn(
  locator: Locator,
  { path, pointsAt, severity, code, message, hint }: KeyDiagnostic,
): Diagnostic {
  return {
    severity,
    code,
    at: locator.locate(path, pointsAt),
    key: locator.name(path),
    message,
    ...(hint === undefined ? {} : { hint }),
  }
}

function settingsOf(
  value: Readonly<Record<string, unknown>>,
  invalidParts: ReadonlySet<string>,
): Readonly<Record<string, unknown>> | undefined {
  let settings: Record<string, unknown> | undefined
  for (const key in value) {
    if (declaringKeys.has(key) || invalidParts.has(key)) continue
    ;(settings ??= {})[key] = value[key]
  }
  return settings
}

/** The error for a file that holds ACL rules instead of configuration; undefined for any other file. */
function misplacedRules(file: string, text: string): Diagnostic | undefined {
  if (!/"(?:read|write|list|deny)"/.test(text) || !isRules(text)) return undefined
  return {
    severity: 'error',
    code: 'acl-rules',
    at: { file, line: 1, column: 1 },
    message: 'the file looks like ACL rules, not like configuration',
    hint: 'move it out of the configuration and run "muster acl policy create -name=NAME -rules=@FILE"',
  }
}

function isRules(text: string): boolean {
  try {
    return readRules(text).length > 0 && unknownKeywordWarnings(text).length === 0
  } catch (error) {
    if (error instanceof MusterError) return false
    throw error
  }
}
