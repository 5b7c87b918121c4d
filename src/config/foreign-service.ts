// Services that are declared outside of config files, such as in a container's labels, with the rules of a file.
import { tryParseJson, type Fields } from '../lib/data/plain-data.js'
import { parseBool } from '../lib/text/parse-bool.js'
import { completeService, type WrittenService } from './complete/index.js'
import type { DefinitionLimits } from './complete/problem.js'
import { readContent } from './read/content.js'
import { dotted, nodeAt } from './read/keys.js'
import { maskDiagnostics } from './read/mask-diagnostics.js'
import { parseDocument } from './read/syntax/index.js'
import type { Diagnostic, ServiceDefinition } from './types.js'

/** Parses a service definition in JSON5. `value` is undefined if there is a syntax error. */
export function parseServiceText(text: string): { value: Fields | undefined; diagnostics: readonly Diagnostic[] } {
  const parsed = parseDocument('', text, 'json')
  const isValid = parsed.ok && !parsed.diagnostics.some(({ severity }) => severity === 'error')
  return {
    value: isValid ? parsed.document.value : undefined,
    diagnostics: maskDiagnostics(parsed.diagnostics, [text]),
  }
}

/** Converts a string to the type of a key. One that does not fit is left for validation to report. */
export function serviceValueFromText(path: readonly string[], text: string): unknown {
  const node = nodeAt(['service', ...path])
  if (node === undefined) return text
  if (node.kind !== 'scalar') return tryParseJson(text) ?? (node.kind === 'list' ? [text] : text)
  if (node.types.includes('boolean')) return parseBool(text) ?? text
  return node.types.includes('integer') && /^-?\d+$/.test(text) ? Number(text) : text
}

/**
 * Validates and completes a service. `definition` is undefined if any diagnostic is an error.
 * @param adapt edits the service once it has canonical keys and matches the schema
 * @param maxDiagnostics errors come first; masking each one is costly
 */
export function defineService(
  value: Fields,
  adapt: (written: WrittenService) => WrittenService,
  limits: DefinitionLimits,
  maxDiagnostics: number,
): { definition: ServiceDefinition | undefined; diagnostics: readonly Diagnostic[] } {
  const text = JSON.stringify({ service: value })
  const { ok, written, diagnostics } = readContent('', text, 'json')
  const { definition, problems = [] } =
    ok && written.service !== undefined ? completeService(adapt(written.service), limits) : {}
  const found = problems.map(({ path, ...rest }) => ({ ...rest, key: dotted(['service', ...path]) }))
  const all = [...diagnostics, ...found].sort((a, b) => a.severity.localeCompare(b.severity))
  return { definition, diagnostics: maskDiagnostics(all.slice(0, maxDiagnostics), [text]) }
}
