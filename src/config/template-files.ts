import fs from 'node:fs'
import type { WrittenConfig } from '../generated/types.js'
import { isObject } from '../lib/data/plain-data.js'
import { errorMessage } from '../lib/errors.js'
import { decodeText } from '../lib/text/decode-text.js'
import { completeTemplate } from './complete/complete-template.js'
import { withoutNamedFiles } from './named-files.js'
import { pathLookup } from './path-lookup.js'
import { diagnosticIn } from './read/content.js'
import { formDiagnostics } from './read/form-diagnostics.js'
import { dotted, listKeys, type Path } from './read/keys.js'
import { formatOf } from './read/listing.js'
import { maskDiagnostics } from './read/mask-diagnostics.js'
import { normalize } from './read/normalize.js'
import { schemaDiagnostics } from './read/schema-diagnostics.js'
import { parseDocument, sizeLimit } from './read/syntax/index.js'
import { listTemplateConfig, skipped, type TemplateConfigFile } from './template-listing.js'
import type { DeclaredTemplate, Diagnostic, Origin } from './types.js'

/** The content of consul-template's configuration files, for `muster template`. */
export interface TemplateFiles {
  /** The files that declare or set something. */
  readonly files: readonly string[]
  readonly templates: DeclaredTemplate[]
  /** All other values by dotted key in lower case, such as `consul.address`, in the order in which they were read. */
  readonly settings: { readonly key: string; readonly value: unknown; readonly at: Origin }[]
  readonly diagnostics: Diagnostic[]
}

interface Options {
  /** Files whose errors are fatal, whatever their names. */
  readonly required: readonly string[]
  /** Configuration text that follows the files. */
  readonly inline: string
  readonly validate: (setting: TemplateFiles['settings'][number]) => Diagnostic | undefined
}

/**
 * Reads files and directories. A file that is not required is skipped with a warning if it is invalid, or if it
 * declares the destination of a template in a required one.
 * @throws MusterError ENCODING, or the system error
 */
export function readTemplateFiles(paths: readonly string[], options: Options): TemplateFiles {
  const diagnostics: Diagnostic[] = []
  const read = paths
    .flatMap(rawPath => listTemplateConfig(rawPath, diagnostics))
    .map(file => ({ ...file, content: contentOf(file, options) }))
  if (options.inline !== '')
    read.push({ path: '', isRequired: true, content: parse('CT_LOCAL_CONFIG', options.inline, options) })
  const destinationsOf = (content: TemplateFiles | string): readonly string[] =>
    typeof content === 'string' ? [] : content.templates.map(({ definition }) => definition.destination)
  const claimed = new Set(read.flatMap(({ isRequired, content }) => (isRequired ? destinationsOf(content) : [])))
  const used = read.flatMap(({ path, isRequired, content }) => {
    const clash = isRequired ? undefined : destinationsOf(content).find(one => claimed.has(one))
    if (typeof content !== 'string' && clash === undefined) return [content]
    diagnostics.push(skipped(path, typeof content === 'string' ? content : `another file declares ${clash ?? ''}`))
    return []
  })
  const templates = used.flatMap(content => content.templates)
  const named = templates.map(({ definition: { source, destination, check, command } }) => ({
    file: '',
    written: { templates: [{ source, destination, check: [...check], command: [...command] }] },
  }))
  return {
    files: used.flatMap(({ files, templates, settings }) => (templates.length + settings.length > 0 ? files : [])),
    templates,
    settings: used.flatMap(({ settings }) => settings),
    diagnostics: [
      ...withoutNamedFiles(diagnostics, () => named, pathLookup()),
      ...used.flatMap(content => content.diagnostics),
    ],
  }
}

/** Returns the reason if the file is to be skipped. */
function contentOf({ path, isRequired }: TemplateConfigFile, options: Options): TemplateFiles | string {
  const read = (): TemplateFiles => parse(path, decodeText(fs.readFileSync(path), path), options)
  if (isRequired || options.required.includes(path)) return read()
  try {
    if (fs.statSync(path).size > sizeLimit) return 'it is too large for a configuration file'
    const content = read()
    const error = content.diagnostics.find(({ severity }) => severity === 'error')
    // The message may quote the file, which can be anything, such as a key.
    return error === undefined
      ? content
      : `it is not a valid configuration (${error.code} in line ${error.at?.line ?? 1}; "-config ${path}" shows more)`
  } catch (error) {
    return errorMessage(error)
  }
}

function parse(file: string, text: string, { validate }: Options): TemplateFiles {
  const found: TemplateFiles = { files: [file], templates: [], settings: [], diagnostics: [] }
  const diagnostics = [...readInto(found, file, text)]
  for (const setting of found.settings) {
    const problem = validate(setting)
    if (problem !== undefined) diagnostics.push({ ...problem, at: setting.at, key: setting.key })
  }
  return { ...found, diagnostics: [...maskDiagnostics(diagnostics, [text])] }
}

function readInto(found: TemplateFiles, file: string, text: string): readonly Diagnostic[] {
  // consul-template goes by the content alone. A JSON5 file may begin with a comment.
  const isJson = /^\s*\{/.test(text) || (formatOf(file, undefined) === 'json' && /^\s*\/[/*]/.test(text))
  const isTemplate = (key: Path[number] = ''): boolean => /^templates?$/i.test(String(key))
  const parsed = parseDocument(file, text, isJson ? 'json' : 'hcl', path =>
    isTemplate(path[0]) ? listKeys(path) : 'unknown',
  )
  if (!parsed.ok) return parsed.diagnostics
  const { document } = parsed
  const entries = Object.entries(document.value)
  const addSetting = (value: unknown, path: Path): void => {
    const key = dotted(path.filter(step => typeof step === 'string')).toLowerCase()
    // Of a repeated block, the last one counts.
    if (Array.isArray(value) && isObject(value.at(-1))) addSetting(value.at(-1), [...path, value.length - 1])
    else if (isObject(value)) for (const [name, inner] of Object.entries(value)) addSetting(inner, [...path, name])
    else if (value !== null) found.settings.push({ key, value, at: { file, ...document.locate(path, 'key') } })
  }
  for (const [key, value] of entries) if (!isTemplate(key)) addSetting(value, [key])
  const {
    value,
    findings: spelling,
    originalPath,
  } = normalize(Object.fromEntries(entries.filter(([key]) => isTemplate(key))))
  const locator = {
    locate: (path: Path, pointsAt?: 'key' | 'value'): Origin => ({
      file,
      ...document.locate(originalPath(path), pointsAt),
    }),
    name: (path: Path) => dotted(originalPath(path)),
  }
  const invalid = schemaDiagnostics(value).findings
  const findings = [...spelling, ...invalid, ...formDiagnostics(value)]
  for (const [i, item] of (invalid.length > 0 ? [] : ((value as WrittenConfig).templates ?? [])).entries()) {
    const { definition, problems } = completeTemplate(item)
    for (const problem of problems)
      findings.push({ ...problem, pointsAt: 'value', path: ['templates', i, ...problem.path] })
    if (definition !== undefined) found.templates.push({ definition, origin: locator.locate(['templates', i]) })
  }
  return [...parsed.diagnostics, ...findings.map(finding => diagnosticIn(locator, finding))]
}
