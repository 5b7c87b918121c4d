import { withoutSecretValues } from '../../lib/syntax/secret-spans.js'
import { hasNul } from '../../lib/text/decode-text.js'
import { highlightedLine, noHighlight, summary } from './line.js'
import type { ReportInput } from './types.js'

const tabWidth = 8

/**
 * Formats diagnostics for a terminal: one line each, followed by the source line with a caret, and a summary at the
 * end.
 */
export function textReport({ diagnostics, files, sourceOf, highlight = noHighlight }: ReportInput): string {
  const linesOf = memoizeLast((file: string) => {
    const source = sourceOf?.(file) ?? ''
    return hasNul(source) ? [] : withoutSecretValues(source, { values: true }).split(/\r\n|[\n\r]/)
  })
  const lines = diagnostics.flatMap(diagnostic => {
    const { at } = diagnostic
    const source = at === undefined || fileLevelCodes.has(diagnostic.code) ? undefined : linesOf(at.file)?.[at.line - 1]
    const line = highlightedLine(diagnostic, highlight)
    if (at === undefined || source === undefined || source.trim() === '') return [line]
    return [line, ...excerpt(source, at.line, at.column)]
  })
  return `${[...lines, summary(diagnostics, files.length, highlight)].join('\n')}\n`
}

/** Codes that apply to a whole file rather than a line. */
const fileLevelCodes = new Set(['unreadable', 'missing', 'too-large', 'encoding', 'skipped-file', 'more-findings'])

/** Memoizes the last result. Diagnostics are grouped by file, and a file may have many. */
function memoizeLast<Result>(compute: (key: string) => Result): (key: string) => Result {
  let known: { readonly key: string; readonly result: Result } | undefined
  return key => {
    if (known?.key !== key) known = { key, result: compute(key) }
    return known.result
  }
}

/** Maximum width of an excerpt, centered on the caret. */
const maxExcerptWidth = 100

function excerpt(fullLine: string, line: number, at: number): readonly string[] {
  // A line may be as long as the file, so only the part around the caret is shown.
  const from = Math.max(0, at - 1 - maxExcerptWidth)
  const source = fullLine.slice(from, at + maxExcerptWidth)
  const column = at - from
  const before = source.slice(0, column - 1).replaceAll('\t', ' '.repeat(tabWidth))
  const expanded = source.replaceAll('\t', ' '.repeat(tabWidth))
  const start =
    expanded.length <= maxExcerptWidth
      ? 0
      : Math.max(0, Math.min(before.length - maxExcerptWidth / 2, expanded.length - maxExcerptWidth))
  const gutter = ' '.repeat(String(line).length)
  return [
    `  ${line} | ${replaceControlCharacters(expanded.slice(start, start + maxExcerptWidth))}`,
    `  ${gutter} | ${' '.repeat(Math.max(before.length - start, 0))}^`,
  ]
}

/** Replaces each control character with a single placeholder, so that the caret stays aligned. */
const replaceControlCharacters = (text: string): string => text.replaceAll(/\p{Cc}/gu, '\ufffd')
