// Finds the values of secret headers in JSON, JSON5 and HCL source, which may have syntax errors.
import { isSecretName, isSecretRequestHeader } from '../text/secret-words.js'
import type { Span } from '../text/spans.js'

const comment = String.raw`(?:#|//).*|/\*[^]*?(?:\*/|$)`
const quoted = String.raw`"(?:\\[^]|[^"\\\n]){0,65536}"|'(?:\\[^]|[^'\\\n]){0,65536}'`

/** The start of a `header` or `headers` block that is not commented out. */
const blockStart = String.raw`\bheader(?<plural>s?)[\s"':=[]{0,64}\{(?!\{)(?<!^[ \t]{0,80}(?:#|//).{0,200})`
/** No config key has a hyphen, so a list under such a name is a header even if its block is damaged. */
const strayHeader = String.raw`(?<![^\s"'{},#])(?=\w{1,64}-[\w-]{1,64}["']?\s*[:=]\s*\[(?!\s*\{))`
const start = new RegExp(`${blockStart}|${strayHeader}`, 'gim')

const betweenHeaders = new RegExp(String.raw`[\s,]+|${comment}|\}\s*,\s*\{`, 'y')
const headerName = /["']?([\w.!$%&*+^`|~-]+)["']?\s*[:=]\s*/y
const listPart = new RegExp(String.raw`[\s,]+|${quoted}|${comment}`, 'y')
const string = new RegExp(quoted, 'y')
/** Excludes a brace that was typed in place of the first letter of a header's name. */
const closingBrace = /\}(?!-|[\w-]{1,64}\s*[:=]\s*\[)/y
const blockEnd = /\}(?![^\s,}\]])(?!\s*(?:,\s*)?["'[:=])|(?<=[\]"'\s])\}(?=\s*,)|$/g

/** Returns the offset after the match of a sticky pattern, or `at` if there is no match. */
function skip(source: string, pattern: RegExp, at: number): number {
  pattern.lastIndex = at
  return pattern.test(source) ? pattern.lastIndex : at
}

function skipAll(source: string, pattern: RegExp, from: number): number {
  let at = from
  for (let next = skip(source, pattern, at); next > at; next = skip(source, pattern, at)) at = next
  return at
}

/** Reads one header. A damaged header has no known end, so the rest of its block counts as a secret. */
function readHeader(source: string, at: number, isExpected: boolean): { end: number; secret?: Span } {
  headerName.lastIndex = at
  const [head = '', name = ''] = headerName.exec(source) ?? []
  const first = at + head.length
  const isList = source[first] === '['
  const last = isList ? skipAll(source, listPart, first + 1) : skip(source, string, first) - 1
  if (name === '' || (isList ? source[last] !== ']' : last < first)) {
    blockEnd.lastIndex = Math.max(last, at + 1)
    const end = blockEnd.exec(source)?.index ?? source.length
    return { end, secret: [first, end] }
  }
  // An expected header has no list, so a list means that `headers` is a typo for `header`.
  const isSecret = isExpected && !isList ? isSecretName(name) : isSecretRequestHeader(name)
  return { end: last + 1, ...(isSecret && { secret: [first + 1, last] }) }
}

export function headerSpans(source: string): readonly Span[] {
  const spans: Span[] = []
  start.lastIndex = 0
  for (let found = start.exec(source); found !== null; found = start.exec(source)) {
    const isBlock = found[0] !== ''
    let at = start.lastIndex
    do {
      const next = skipAll(source, betweenHeaders, at)
      // A comment in the block may hold a previous value.
      for (const { 0: value, index } of source.slice(at, next).matchAll(/(?<=[:=]).+/g))
        spans.push([at + index, at + index + value.length])
      at = next
      if (at === source.length || skip(source, closingBrace, at) > at) break
      const { end, secret } = readHeader(source, at, Boolean(found.groups?.plural))
      if (secret !== undefined) spans.push(secret)
      at = end
    } while (isBlock)
    start.lastIndex = at
  }
  return spans
}
