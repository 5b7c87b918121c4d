import { backslashHint, endOf, quoted, quotesHint, tooDeep, type SyntaxProblem } from '../syntax/syntax-problem.js'
import { LineMap } from '../syntax/line-map.js'
import type { JsonDialect } from './dialects.js'
import { skipComment } from './skip.js'

/**
 * What is expected next. `key` and `element` also allow the end of the container. `member` is a required key after a
 * comma, `next` follows a value, and `done` follows the top-level value.
 */
type State = 'root' | 'key' | 'member' | 'colon' | 'value' | 'element' | 'next' | 'done'

const word = /[^\s,:;{}[\]"'/=#]+/y

/**
 * Finds the first syntax error in a JSON dialect, with what was found, what was expected, and a hint. Returns `empty`
 * for input with only whitespace and comments, and undefined for valid input. Not recursive, so deep nesting is safe.
 */
export function findJsonSyntaxError(text: string, dialect: JsonDialect): SyntaxProblem | 'empty' | undefined {
  const problem = new SyntaxErrorFinder(text, dialect).find()
  return typeof problem !== 'object' || dialect.explains ? problem : { at: problem.at, message: problem.message }
}

class SyntaxErrorFinder {
  readonly #text: string
  readonly #dialect: JsonDialect
  readonly #lines: LineMap
  readonly #open: number[] = []
  #at = 0
  /** Source text of the last key or value. */
  #last = ''

  constructor(text: string, dialect: JsonDialect) {
    this.#text = text
    this.#dialect = dialect
    this.#lines = new LineMap(text)
  }

  find(): SyntaxProblem | 'empty' | undefined {
    for (let state: State = 'root'; ;) {
      const unclosed = this.#trivia()
      if (unclosed !== undefined) return unclosed
      if (this.#at >= this.#text.length) return this.#atEnd(state)
      const next = this.#step(state)
      if (typeof next !== 'string') return next
      state = next
    }
  }

  #step(state: State): State | SyntaxProblem {
    const found = this.#text[this.#at] ?? ''
    switch (state) {
      case 'key':
      case 'member':
        return state === 'key' && found === '}' ? this.#close() : this.#key(state)
      case 'colon':
        if (found !== ':') return this.#noColon(found)
        this.#at++
        return 'value'
      case 'root':
      case 'value':
      case 'element':
        return state === 'element' && found === ']' ? this.#close() : this.#value(state, found)
      case 'next':
        if (found === this.#closer()) return this.#close()
        if (found !== ',') return this.#noComma(found)
        this.#at++
        return this.#afterComma()
      case 'done':
        return this.#trailing(found)
    }
  }

  #afterComma(): State {
    const inObject = this.#closer() === '}'
    if (this.#dialect.hasTrailingCommas) return inObject ? 'key' : 'element'
    return inObject ? 'member' : 'value'
  }

  #trivia(): SyntaxProblem | undefined {
    const { isSpace, hasComments } = this.#dialect
    for (;;) {
      while (this.#at < this.#text.length && isSpace(this.#text.charCodeAt(this.#at))) this.#at++
      if (!hasComments) return undefined
      const end = skipComment(this.#text, this.#at)
      if (end === this.#at) return undefined
      if (end < 0) return this.#unclosed('the comment', this.#at, 'close it with */')
      this.#at = end
    }
  }

  #key(state: 'key' | 'member'): State | SyntaxProblem {
    const { isQuote, bareKey } = this.#dialect
    if (isQuote(this.#text.charCodeAt(this.#at))) return this.#string() ?? 'colon'
    const key = bareKey === undefined ? '' : this.#match(bareKey)
    if (key === '') {
      const found = this.#text[this.#at] ?? ''
      const expected = state === 'key' ? 'a key or "}"' : 'a key'
      return { at: this.#at, message: `expected ${expected}, found ${this.#found()}`, hint: keyHint(found) }
    }
    this.#last = key
    this.#at += key.length
    return 'colon'
  }

  #value(state: State, found: string): State | SyntaxProblem {
    if (found === '{' || found === '[') {
      if (this.#open.length >= this.#dialect.maxDepth) return tooDeep(this.#at)
      this.#open.push(this.#at++)
      return found === '{' ? 'key' : 'element'
    }
    if (this.#dialect.isQuote(found.charCodeAt(0))) {
      const problem = this.#string()
      if (problem !== undefined) return problem
    } else {
      const value = this.#match(word)
      if (!this.#dialect.number.test(value) && value !== 'true' && value !== 'false' && value !== 'null')
        return this.#noValue(state, value)
      this.#last = value
      this.#at += value.length
    }
    return this.#open.length === 0 ? 'done' : 'next'
  }

  /** Skips the string at the current position, or returns its error. */
  #string(): SyntaxProblem | undefined {
    const start = this.#at
    const quote = this.#text[start]
    for (let at = start + 1; at < this.#text.length; at++) {
      const found = this.#text[at]
      if (found === quote) {
        this.#last = this.#text.slice(start, at + 1)
        this.#at = at + 1
        return undefined
      }
      if (found === '\n' || found === '\r') {
        return {
          at,
          other: start,
          message: `the string that opens at ${this.#lines.label(start)} is not closed on its line`,
          hint: `a closing ${quote ?? ''} is missing`,
        }
      }
      if (found === '\\') {
        const escape = this.#match(this.#dialect.escape, at)
        if (escape === '' && at + 1 < this.#text.length) {
          return {
            at,
            message: `${quoted(this.#text.slice(at, at + 2))} is not a valid JSON escape sequence`,
            hint: backslashHint,
          }
        }
        at += (escape.length || 2) - 1
      } else if (!this.#dialect.hasControls && this.#text.charCodeAt(at) < 0x20)
        return { at, message: 'control characters must be escaped in a string' }
    }
    return this.#unclosed('the string', start, `a closing ${quote ?? ''} is missing`)
  }

  #close(): State {
    this.#last = this.#text[this.#at++] ?? ''
    this.#open.pop()
    return this.#open.length === 0 ? 'done' : 'next'
  }

  /** Returns the bracket that closes the innermost container. */
  #closer(): '}' | ']' {
    return this.#text[this.#open.at(-1) ?? 0] === '[' ? ']' : '}'
  }

  #unclosed(what: string, start: number, hint: string): SyntaxProblem {
    const at = endOf(this.#text)
    return {
      at,
      other: start,
      message: `${what} that opens at ${this.#lines.label(start)} is never closed: the ${this.#dialect.inputName} ends here`,
      hint,
    }
  }

  #atEnd(state: State): SyntaxProblem | 'empty' | undefined {
    if (state === 'done') return undefined
    const open = this.#open.at(-1)
    if (open === undefined) return 'empty'
    const brace = this.#text[open] ?? ''
    const missing =
      state === 'colon'
        ? '":" and a value'
        : state === 'value'
          ? 'a value'
          : state === 'member'
            ? 'a key'
            : `"${this.#closer()}"`
    return {
      at: endOf(this.#text),
      other: open,
      message: `expected ${missing}, found the end of the ${this.#dialect.inputName}`,
      hint: `the "${brace}" at ${this.#lines.label(open)} is never closed`,
    }
  }

  #noColon(found: string): SyntaxProblem {
    const hint =
      found === '='
        ? 'write ":" between key and value, not "="'
        : found === '-' || found === '.'
          ? 'put the key in quotes'
          : found === '{'
            ? `write ":" before the "{"`
            : `the ":" after ${quoted(this.#last)} is missing`
    const key = this.#dialect.explains ? ` after the key ${quoted(this.#last)}` : ''
    return { at: this.#at, message: `expected ":"${key}, found ${this.#found()}`, hint }
  }

  #noComma(found: string): SyntaxProblem {
    const open = this.#open.at(-1) ?? 0
    const closer = this.#closer()
    const problem = { at: this.#at, message: `expected "," or "${closer}", found ${this.#found()}` }
    if (found === '}' || found === ']') {
      return {
        ...problem,
        other: open,
        hint: `close the "${this.#text[open] ?? ''}" at ${this.#lines.label(open)} with "${closer}" first`,
      }
    }
    if (found === ';') return { ...problem, hint: 'write "," between members, not ";"' }
    if (found === '#') return { ...problem, hint: 'comments start with //' }
    if (found === ':' || found === '=')
      return { ...problem, hint: closer === ']' ? 'a list holds values; for keys write { }' : undefined }
    return { ...problem, hint: `a comma is missing after ${quoted(this.#last)}` }
  }

  #noValue(state: State, value: string): SyntaxProblem {
    const found = this.#text[this.#at] ?? ''
    const problem = {
      at: this.#at,
      message: `expected ${state === 'root' ? this.#dialect.root : state === 'element' ? 'a value or "]"' : 'a value'}, found ${this.#found()}`,
    }
    if (state === 'root') return { ...problem, hint: rootHint(this.#text.slice(this.#at)) }
    if (value === '' && found !== '/')
      return {
        ...problem,
        hint:
          found === ','
            ? 'remove the extra comma'
            : found === '#'
              ? 'comments start with //'
              : `a value is missing after ${quoted(this.#last)}`,
      }
    const simple = value.toLowerCase()
    if (simple === 'true' || simple === 'false' || simple === 'null')
      return { ...problem, hint: `write ${simple} in lowercase` }
    if (/^0\d+$/.test(value)) return { ...problem, hint: 'numbers cannot have leading zeros' }
    return { ...problem, hint: quotesHint(this.#text, this.#at, value) }
  }

  #trailing(found: string): SyntaxProblem {
    const hint =
      found === '}' || found === ']'
        ? `remove the extra "${found}"`
        : found === '{' || found === ','
          ? 'a file holds one object: put all members into it, or use a file for each'
          : 'remove what follows the closing "}"'
    return { at: this.#at, message: `expected the end of the ${this.#dialect.inputName}, found ${this.#found()}`, hint }
  }

  /** Returns the input at the current position, quoted for a message. */
  #found(): string {
    const character = String.fromCodePoint(this.#text.codePointAt(this.#at) ?? 0)
    if (!this.#dialect.explains) return JSON.stringify(character)
    if (this.#dialect.isQuote(this.#text.charCodeAt(this.#at))) {
      const end = this.#text.indexOf(this.#text[this.#at] ?? '', this.#at + 1)
      return quoted(this.#text.slice(this.#at, end < 0 ? undefined : end + 1))
    }
    return quoted(this.#match(word) || character)
  }

  #match(pattern: RegExp, at = this.#at): string {
    pattern.lastIndex = at
    return pattern.exec(this.#text)?.[0] ?? ''
  }
}

function keyHint(found: string): string | undefined {
  if (found === ',') return 'remove the extra comma'
  if (found === ']') return 'an object closes with "}"'
  if (found === '#') return 'comments start with //'
  return /\d/.test(found) ? 'put the key in quotes' : undefined
}

/** Guesses the language of a text that does not start with "{". */
function rootHint(text: string): string {
  const first = /^[ \t]*([^#\s].*)/m.exec(text)?.[1] ?? ''
  if (text.startsWith('#') && /^(?:[{/]|$)/.test(first)) return 'comments start with //'
  if (/^(?:---|- |[\w-]+:(?:\s|$))/.test(first)) return 'it looks like YAML, which is not supported: write JSON or HCL'
  return /^[a-z_]/i.test(first)
    ? 'it looks like HCL: use the .hcl file extension, or write JSON'
    : 'a file holds one object: begin it with "{"'
}
