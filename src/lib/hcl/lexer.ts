import { endOf, SyntaxProblemError, quoted, quotesHint } from '../syntax/syntax-problem.js'
import type { LineMap } from '../syntax/line-map.js'
import { isSpace } from '../syntax/space.js'
import { readHclString, readHeredoc } from './strings.js'

/** An HCL 1 token. `text` is the source text and `value` the parsed value. */
export type HclToken = { readonly at: number; readonly end: number } & (
  | { readonly type: 'punctuation'; readonly text: '{' | '}' | '[' | ']' | '=' | ',' | ':' }
  | { readonly type: 'word'; readonly text: string }
  | { readonly type: 'string'; readonly text: string; readonly value: string }
  | { readonly type: 'number'; readonly text: string; readonly value: number }
  | { readonly type: 'end'; readonly text: 'the end of the file' }
)

const word = /[\p{L}_][\p{L}\p{Nd}_.-]*/uy
const numeric = /-?(?:\d|\.\d)(?:[eE][+-]\d+|[\w.:-])*/y

/** A comment's source text, including its delimiters. */
export interface HclComment {
  readonly at: number
  readonly text: string
}

/** Splits HCL into tokens, one at a time. Throws on invalid input. */
export class HclLexer {
  readonly #text: string
  readonly #lines: LineMap
  readonly #comments: HclComment[] | undefined
  #at = 0
  #ahead: HclToken | undefined
  #consumedEnd = 0

  /** @param comments collects the skipped comments */
  constructor(text: string, lines: LineMap, comments?: HclComment[]) {
    this.#text = text
    this.#lines = lines
    this.#comments = comments
  }

  /** The end offset of the last consumed token. */
  get consumedEnd(): number {
    return this.#consumedEnd
  }

  peek(): HclToken {
    return (this.#ahead ??= this.#read())
  }

  next(): HclToken {
    const token = this.peek()
    this.#ahead = undefined
    this.#consumedEnd = token.end
    return token
  }

  #read(): HclToken {
    const at = skipTrivia(this.#text, this.#at, this.#comments)
    if (at >= this.#text.length)
      return { type: 'end', text: 'the end of the file', at: endOf(this.#text), end: this.#text.length }
    const token = this.#token(at)
    this.#at = token.end
    return token
  }

  #token(at: number): HclToken {
    this.#at = at
    const first = this.#text[at] ?? ''
    switch (first) {
      case '{':
      case '}':
      case '[':
      case ']':
      case '=':
      case ',':
      case ':':
        return { type: 'punctuation', text: first, at, end: at + 1 }
      case '"':
        return this.#string(at)
      case '<':
        return this.#heredoc(at)
      case '/':
      case "'":
        throw this.#stray(at, first)
    }
    const number = this.#match(numeric)
    if (number !== '')
      return { type: 'number', text: number, value: this.#number(number, at), at, end: at + number.length }
    const name = this.#match(word)
    if (name === '') throw this.#stray(at, first)
    return { type: 'word', text: name, at, end: at + name.length }
  }

  #string(at: number): HclToken {
    const { value, end } = readHclString(this.#text, at, this.#lines)
    return { type: 'string', text: this.#text.slice(at, end), value, at, end }
  }

  #heredoc(at: number): HclToken {
    const { value, end } = readHeredoc(this.#text, at, this.#lines)
    return { type: 'string', text: this.#text.slice(at, end), value, at, end }
  }

  #number(text: string, at: number): number {
    const sign = text.startsWith('-') ? -1 : 1
    const digits = sign < 0 ? text.slice(1) : text
    if (/^0[xX][0-9a-fA-F]+$/.test(digits)) return sign * Number(digits)
    // As in C and Go, a leading zero makes a whole number octal.
    if (/^0[0-7]+$/.test(digits)) return sign * parseInt(digits, 8)
    if (/^(?:0|[1-9]\d*|\d+\.\d*|\.\d+)$/.test(digits) || /^(?:\d+\.?\d*|\.\d+)[eE][+-]?\d+$/.test(digits))
      return sign * Number(digits)
    throw new SyntaxProblemError({
      at,
      message: `expected a value, found ${quoted(text)}, which is not a number`,
      hint: quotesHint(this.#text, at, text),
    })
  }

  #stray(at: number, first: string): SyntaxProblemError {
    if (first === '/' && this.#text[at + 1] === '*') {
      const message = `the comment that opens at ${this.#lines.label(at)} is never closed: the file ends here`
      return new SyntaxProblemError({ at: endOf(this.#text), other: at, message, hint: 'close it with */' })
    }
    const found = String.fromCodePoint(this.#text.codePointAt(at) ?? 0)
    const hint =
      first === "'" || /[\u201c\u201d\u201e\u2018\u2019]/.test(found)
        ? 'strings need straight double quotes: "…"'
        : first === ';'
          ? 'attributes are separated by line breaks, not ";"'
          : undefined
    return new SyntaxProblemError({ at, message: `found ${quoted(found)}, which is not valid HCL here`, hint })
  }

  #match(pattern: RegExp): string {
    pattern.lastIndex = this.#at
    return pattern.exec(this.#text)?.[0] ?? ''
  }
}

/** Returns the offset after whitespace and comments. Stops at an unterminated comment. */
function skipTrivia(text: string, from: number, comments: HclComment[] | undefined): number {
  for (let at = from; ;) {
    while (isSpace(text.charCodeAt(at))) at++
    const end = skipComment(text, at)
    if (end === at) return at
    comments?.push({ at, text: text.slice(at, end).trimEnd() })
    at = end
  }
}

/** Returns the offset after the comment at `at`, or `at` if there is none or it is unterminated. */
function skipComment(text: string, at: number): number {
  if (text[at] === '#' || text.startsWith('//', at)) {
    const end = text.indexOf('\n', at)
    return end < 0 ? text.length : end
  }
  if (!text.startsWith('/*', at)) return at
  const end = text.indexOf('*/', at + 2)
  return end < 0 ? at : end + 2
}
