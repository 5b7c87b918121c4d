import { sep } from 'node:path'
import { HclLexer } from '../../../lib/hcl/lexer.js'
import { isQuote, skipComment, skipString } from '../../../lib/json/skip.js'
import { LineMap } from '../../../lib/syntax/line-map.js'
import { backslashHint } from '../../../lib/syntax/syntax-problem.js'
import type { Diagnostic } from '../../types.js'
import { maxShown } from '../diagnostic-limit.js'
import { diagnose } from './syntax-diagnostics.js'
import type { ConfigFormat } from './types.js'

// The patterns end at the backslash. They read a quoted string in which each `\\` has been replaced with `||`.
/** `C:\temp` anywhere, or `\t` in a string that starts as `C:\`, `.\` or `\\` does. */
const inPath = /["' =:][a-z]:\\(?=\w[\w.-]{2})|^.(?:(?:[a-z]:|\.\.?|(?=\|\|))(?:\|\|[\w .|()-]*)?)\\(?=[a-z]\w)/i
/** JSON5 reads `\m` as `m`. */
const dropped = /\\(?![bfnrtvux0"'/\r\n\u2028\u2029])/
/** These are intended, also in a path: many serializers escape every character beyond ASCII. */
const unicodeEscapes = { json: /\\u[\da-fA-F]{4}/g, hcl: /\\u[\da-fA-F]{4}|\\U[\da-fA-F]{8}/g }

/**
 * Reports the strings of a valid file in which a backslash was probably not meant as an escape. They are errors only on
 * Windows, where they change paths.
 */
export function singleBackslashes(
  file: string,
  text: string,
  format: ConfigFormat,
  separator: string = sep,
): Diagnostic[] {
  if (!text.includes('\\')) return []
  const lines = new LineMap(text)
  const found: Diagnostic[] = []
  for (const [start, written] of format === 'json' ? jsonStrings(text) : hclStrings(text, lines)) {
    const masked = written
      .replaceAll('|', '!')
      .replaceAll('\\\\', '||')
      .replace(unicodeEscapes[format], escape => '_'.repeat(escape.length))
    const match = inPath.exec(masked) ?? (format === 'json' ? dropped.exec(masked) : null)
    if (match === null) continue
    const at = start + match.index + match[0].length - 1
    const message = 'this backslash starts an escape sequence, and will be missing from the value'
    const diagnostic = diagnose(file, lines, { code: 'single-backslash', at, message, hint: backslashHint })
    if (found.push({ ...diagnostic, severity: separator === '/' ? 'warning' : 'error' }) === maxShown) break
  }
  return found
}

function* jsonStrings(text: string): Generator<[number, string]> {
  for (let at = 0; at < text.length;) {
    const isString = isQuote(text.charCodeAt(at))
    const end = isString ? skipString(text, at) : Math.max(skipComment(text, at), at + 1)
    if (isString) yield [at, text.slice(at, end)]
    at = end
  }
}

/** Heredocs and `${...}` have no escapes. */
function* hclStrings(text: string, lines: LineMap): Generator<[number, string]> {
  const lexer = new HclLexer(text, lines)
  for (let token = lexer.next(); token.type !== 'end'; token = lexer.next())
    if (token.text.startsWith('"')) yield [token.at, token.text.replace(/\$\{[^}]*/g, part => '$'.repeat(part.length))]
}
