import fs from 'node:fs'
import type { WrittenConfig } from '../generated/types.js'
import { isObject } from '../lib/data/plain-data.js'
import { decodeText } from '../lib/text/decode-text.js'
import { completeTemplate } from './complete/complete-template.js'
import { diagnosticIn } from './read/content.js'
import { dotted, listKeys, type Path } from './read/keys.js'
import { formatOf, listPath, type ListedFile } from './read/listing.js'
import { maskDiagnostics } from './read/mask-diagnostics.js'
import { normalize } from './read/normalize.js'
import { schemaDiagnostics } from './read/schema-diagnostics.js'
import { parseDocument } from './read/syntax/index.js'
import type { DeclaredTemplate, Diagnostic, Origin } from './types.js'

/** The content of consul-template's configuration files, for `muster template`. */
export interface TemplateFiles {
  readonly templates: DeclaredTemplate[]
  /** All other values by dotted key, such as `consul.address`, in the order in which they were read. */
  readonly settings: { readonly key: string; readonly value: unknown; readonly at: Origin }[]
  readonly diagnostics: Diagnostic[]
}

/** Reads files and directories. @throws MusterError ENCODING, or the system error */
export function readTemplateFiles(paths: readonly string[]): TemplateFiles {
  const found: TemplateFiles = { templates: [], settings: [], diagnostics: [] }
  for (const given of paths) {
    const isFile = fs.statSync(given, { throwIfNoEntry: false })?.isFile() === true
    const { files, error } = listPath(given, isFile ? (formatOf(given, undefined) ?? 'hcl') : undefined)
    if (error !== undefined) found.diagnostics.push(error)
    for (const file of files) {
      const text = decodeText(fs.readFileSync(file.path), file.path)
      found.diagnostics.push(...maskDiagnostics(readFile(file, text, found), [text]))
    }
  }
  return found
}

function readFile({ path: file, format }: ListedFile, text: string, found: TemplateFiles): readonly Diagnostic[] {
  const parsed = parseDocument(file, text, format, listKeys)
  if (!parsed.ok) return parsed.diagnostics
  const { document } = parsed
  const { template = null, templates = null, ...others } = document.value
  const addSetting = (value: unknown, path: Path): void => {
    if (isObject(value)) for (const [key, inner] of Object.entries(value)) addSetting(inner, [...path, key])
    else found.settings.push({ key: dotted(path), value, at: { file, ...document.locate(path, 'key') } })
  }
  addSetting(others, [])
  const { value, findings: spelling, written } = normalize({ template, templates })
  const places = {
    place: (path: Path, what?: 'key' | 'value'): Origin => ({ file, ...document.locate(written(path), what) }),
    name: (path: Path) => dotted(written(path)),
  }
  const invalid = schemaDiagnostics(value).findings
  const findings = [...spelling, ...invalid]
  for (const [i, item] of (invalid.length > 0 ? [] : ((value as WrittenConfig).templates ?? [])).entries()) {
    const { definition, problems } = completeTemplate(item)
    for (const problem of problems)
      findings.push({ ...problem, what: 'value', path: ['templates', i, ...problem.path] })
    if (definition !== undefined) found.templates.push({ definition, origin: places.place(['templates', i]) })
  }
  return [...parsed.diagnostics, ...findings.map(finding => diagnosticIn(places, finding))]
}
