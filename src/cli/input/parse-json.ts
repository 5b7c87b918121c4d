import { parseExactly } from '../../lib/data/big-numbers.js'
import { jsonBody } from '../../lib/json/dialects.js'
import { findJsonSyntaxError } from '../../lib/json/syntax-error-finder.js'
import { LineMap } from '../../lib/syntax/line-map.js'

/**
 * Parses JSON that a user supplied, by default with {@link parseExactly}.
 * @throws SyntaxError with the line and column. Unlike V8's, it does not quote the text, which may hold secrets.
 */
export function parseUserJson(text: string, parse: (text: string) => unknown = parseExactly): unknown {
  try {
    return parse(text)
  } catch (cause) {
    const syntaxError = findJsonSyntaxError(text, { ...jsonBody, inputName: 'input' })
    if (syntaxError === undefined) throw cause
    if (syntaxError === 'empty') throw new SyntaxError('the input is empty', { cause })
    const { line, column } = new LineMap(text).position(syntaxError.at)
    throw new SyntaxError(`line ${line}, column ${column}: ${syntaxError.message}`, { cause })
  }
}
