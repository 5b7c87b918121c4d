import JSON5 from 'json5'
import { depthLimit, tooDeep, type SyntaxProblem } from '../../../lib/syntax/syntax-problem.js'
import { LineMap, type LineColumn } from '../../../lib/syntax/line-map.js'
import { json5File } from '../../../lib/json/dialects.js'
import { findJsonSyntaxError } from '../../../lib/json/syntax-error-finder.js'
import { skipTrivia, isQuote, skipComment, skipString } from '../../../lib/json/skip.js'
import { isObject } from '../../../lib/data/plain-data.js'
import type { Diagnostic } from '../../types.js'
import { diagnose, diagnoseAll, duplicateKey, protoKeyError, protoKey } from './syntax-diagnostics.js'
import { scanJsonOffsets } from './json-offsets.js'
import { findOffsets, type ValueOffsets } from './value-offsets.js'
import type { Document, ParseResult } from './types.js'

const slash = 47

/** Counts the keys in valid JSON5: one for each colon outside strings and comments. */
function countKeys(text: string): number {
  let keys = 0
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code === 58) keys++
    else if (isQuote(code)) i = skipString(text, i) - 1
    else if (code === slash) i = Math.max(skipComment(text, i) - 1, i)
  }
  return keys
}

/** Returns the offset at which nesting first exceeds `limit`, or -1. */
function offsetBeyondDepth(text: string, limit: number): number {
  let depth = 0
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code === 123 || code === 91) {
      if (++depth > limit) return i
    } else if (code === 125 || code === 93) depth--
    else if (isQuote(code)) i = skipString(text, i) - 1
    else if (code === slash) i = Math.max(skipComment(text, i) - 1, i)
  }
  return -1
}

const separators = /[\u2028\u2029]/

/** Escapes U+2028 and U+2029 inside strings. json5 parses them correctly but prints a warning to the console. */
function withoutSeparators(text: string): string {
  if (!separators.test(text)) return text
  let result = ''
  let from = 0
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (isQuote(code)) {
      const end = skipString(text, i)
      result +=
        text.slice(from, i)
        + text
          .slice(i, end)
          .replace(/(?<!\\)\u2028/g, '\\u2028')
          .replace(/(?<!\\)\u2029/g, '\\u2029')
      from = end
      i = end - 1
    } else if (code === slash) i = Math.max(skipComment(text, i) - 1, i)
  }
  return result + text.slice(from)
}

/** Depth of the cheap first scan: `services`, `services[3]`. */
const shallowLevels = 2

/** Parses JSON or JSON5. Plain JSON uses `JSON.parse`; the slower paths run only when needed. */
export function parseJson(file: string, text: string): ParseResult {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    try {
      value = JSON5.parse<unknown>(withoutSeparators(text))
    } catch (error) {
      return onParseError(file, text, error)
    }
  }
  const lines = new LineMap(text)
  if (!isObject(value)) {
    const found = value === null ? 'null' : Array.isArray(value) ? 'a list' : `a ${typeof value}`
    return failure(file, lines, {
      code: 'not-an-object',
      at: skipTrivia(text, 0),
      message: `a file holds an object, found ${found}`,
      hint: Array.isArray(value) ? 'put the list under its key, such as { "services": [ ... ] }' : 'begin it with "{"',
    })
  }
  const seen = { keys: 0, deep: false, protos: [] }
  inspect(value, 1, seen)
  if (seen.deep) return failure(file, lines, tooDeep(offsetBeyondDepth(text, depthLimit)))
  const document = new JsonDocument(text, value, lines)
  if (seen.protos.length === 0 && seen.keys === countKeys(text)) return { ok: true, document, diagnostics: [] }
  return { ok: true, document, diagnostics: badKeys(file, text, lines, seen.protos) }
}

class JsonDocument implements Document {
  readonly value: Readonly<Record<string, unknown>>
  readonly #text: string
  readonly #lines: LineMap
  #shallow: ValueOffsets | undefined
  #deep: ValueOffsets | undefined

  constructor(text: string, value: Readonly<Record<string, unknown>>, lines: LineMap) {
    this.#text = text
    this.value = value
    this.#lines = lines
  }

  locate(path: readonly (string | number)[], pointsAt: 'key' | 'value' = 'value'): LineColumn {
    if (path.length > shallowLevels) this.#deep ??= scanJsonOffsets(this.#text, depthLimit).root
    const root = this.#deep ?? (this.#shallow ??= scanJsonOffsets(this.#text, shallowLevels).root)
    return this.#lines.position(findOffsets(root, path)[pointsAt])
  }
}

interface Seen {
  keys: number
  deep: boolean
  protos: Record<string, unknown>[]
}

/** Counts the keys of a parsed value, and detects excessive nesting and `__proto__`. */
function inspect(value: object, depth: number, seen: Seen): void {
  if (depth > depthLimit) {
    seen.deep = true
    return
  }
  if (Array.isArray(value)) {
    for (const element of value as unknown[])
      if (typeof element === 'object' && element !== null) inspect(element, depth + 1, seen)
    return
  }
  const object = value as Record<string, unknown>
  for (const key in object) {
    seen.keys++
    if (key === protoKey) seen.protos.push(object)
    const member = object[key]
    if (typeof member === 'object' && member !== null) inspect(member, depth + 1, seen)
  }
}

/** Reports duplicate and `__proto__` keys, and removes the latter from the value. */
function badKeys(
  file: string,
  text: string,
  lines: LineMap,
  protos: readonly Record<string, unknown>[],
): readonly Diagnostic[] {
  for (const holder of protos) Reflect.deleteProperty(holder, protoKey)
  const { root, duplicates } = scanJsonOffsets(text, depthLimit)
  return diagnoseAll(
    file,
    lines,
    [
      ...duplicates.map(({ path, first, second }) => duplicateKey(lines, path, first, second)),
      ...protoKeyErrors(root, []),
    ].sort((a, b) => a.at - b.at),
  )
}

function protoKeyErrors(offsets: ValueOffsets, path: readonly (string | number)[]): SyntaxProblem[] {
  return [...(offsets.members ?? [])].flatMap(([key, member]) => {
    const here = [...path, key]
    return key === protoKey ? [protoKeyError(here, member.key)] : protoKeyErrors(member, here)
  })
}

function onParseError(file: string, text: string, error: unknown): ParseResult {
  const lines = new LineMap(text)
  const problem = findJsonSyntaxError(text, json5File)
  if (problem === 'empty') return { ok: true, document: new JsonDocument(text, {}, lines), diagnostics: [] }
  return failure(
    file,
    lines,
    problem ?? {
      at: offsetOf(text, error),
      message: `not JSON5: ${error instanceof Error ? error.message : String(error)}`,
    },
  )
}

function offsetOf(text: string, error: unknown): number {
  const { lineNumber, columnNumber } = error as { lineNumber?: number; columnNumber?: number }
  let start = 0
  for (let line = 1; line < (lineNumber ?? 1); line++) start = text.indexOf('\n', start) + 1
  return start + (columnNumber ?? 1) - 1
}

const failure = (file: string, lines: LineMap, problem: SyntaxProblem): ParseResult => ({
  ok: false,
  diagnostics: [diagnose(file, lines, problem)],
})
