import { loadYaml } from '../../../lib/lazy-packages.js'
import type { Budget } from '../../../lib/go-template/index.js'

/** The lexemes of a text with their offsets, without the lexer's markers and without plain and block scalars. */
function* syntaxOf(text: string): Iterable<readonly [lexeme: string, offset: number]> {
  const { CST, Lexer } = loadYaml()
  let offset = 0
  let previous = ''
  for (const lexeme of new Lexer().lex(text)) {
    if (previous === CST.SCALAR) offset += lexeme.length
    else if (![CST.DOCUMENT, CST.FLOW_END, CST.SCALAR].includes(lexeme)) {
      yield [lexeme, offset]
      offset += lexeme.length
    }
    previous = lexeme
  }
}

/** The quoted scalar or flow collection that begins a text. At the top level, its lines need no indentation. */
function leadingValue(text: string): string {
  let depth = 0
  for (const [lexeme, offset] of syntaxOf(text)) {
    if (lexeme === '[' || lexeme === '{') depth++
    else if (lexeme === ']' || lexeme === '}') depth--
    if (depth === 0) return text.slice(0, offset + lexeme.length)
  }
  return text
}

/** The first quoted scalar or flow collection at or after an offset that spans lines. */
function findMultiline(text: string, from: number): { readonly start: number; readonly value: string } | undefined {
  let end = from
  for (const [lexeme, start] of syntaxOf(text)) {
    if (start < end || !/^["'[{]/.test(lexeme)) continue
    const value = leadingValue(text.slice(start))
    if (value.includes('\n')) return { start, value }
    end = start + value.length
  }
  return undefined
}

/**
 * Indents the continuation lines of quoted scalars and flow collections, which does not change their values. YAML
 * requires that indentation, and Go's parser does not.
 */
export function indentContinuations(source: string, budget: Budget): string {
  let text = source
  for (let from = 0; ;) {
    // The lexer misreads what follows an unindented line, so each search starts over.
    budget.spend(2 * text.length)
    const found = findMultiline(text, from)
    if (found === undefined) return text
    const { start, value } = found
    const width = start - text.lastIndexOf('\n', start)
    const lines = value.split('\n')
    budget.spendBytes(width * lines.length)
    const indented = lines.join(`\n${' '.repeat(width)}`)
    text = text.slice(0, start) + indented + text.slice(start + value.length)
    from = start + indented.length
  }
}
