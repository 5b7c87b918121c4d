import { quoted, TemplateError, type TemplateText } from './errors.js'

export interface TemplateToken {
  /** `open` and `close` are the delimiters; `symbol` is one of `( ) | , = := .` */
  readonly kind: (typeof patterns)[number][0] | 'text' | 'open' | 'close' | 'eof'
  readonly text: string
  readonly at: number
  /** Whether whitespace precedes the token within its action. */
  readonly isSpaced: boolean
}

export interface Delimiters {
  readonly left: string
  readonly right: string
}

const patterns = [
  ['number', /(?:[+-]\.?|\.)?\d(?:[eEpP][+-]|[\w.])*/y],
  ['field', /\.[\w\x80-\xff]+/y],
  ['variable', /\$[\w\x80-\xff]*/y],
  ['word', /[\w\x80-\xff]+/y],
  ['string', /"(?:[^"\\\n]|\\.)*"|`[^`]*`/y],
  ['character', /'(?:[^'\\\n]|\\.)*'/y],
  ['symbol', /:=|[()|,=.]/y],
] as const

const isSpace = (char: string | undefined): boolean => char === ' ' || char === '\n' || char === '\t' || char === '\r'

/** Splits a template into tokens. Applies trim markers and drops comments. @throws TemplateError */
export const tokenize = (source: TemplateText, delimiters: Delimiters): readonly TemplateToken[] =>
  new Lexer(source, delimiters).all()

class Lexer {
  readonly #source: TemplateText
  readonly #bytes: string
  readonly #delimiters: Delimiters
  readonly #tokens: TemplateToken[] = []
  #at = 0

  constructor(source: TemplateText, delimiters: Delimiters) {
    this.#source = source
    this.#bytes = source.bytes
    this.#delimiters = delimiters
  }

  all(): readonly TemplateToken[] {
    const bytes = this.#bytes
    const { left } = this.#delimiters
    for (let open = bytes.indexOf(left); open >= 0; open = bytes.indexOf(left, this.#at)) {
      const inside = open + left.length
      const trims = bytes[inside] === '-' && isSpace(bytes[inside + 1])
      let end = open
      while (trims && end > this.#at && isSpace(bytes[end - 1])) end--
      this.#text(end)
      this.#at = trims ? inside + 2 : inside
      if (bytes.startsWith('/*', this.#at)) this.#comment(open)
      else this.#action(open)
    }
    this.#text(bytes.length)
    this.#push('eof', '', bytes.length)
    return this.#tokens
  }

  #push(kind: TemplateToken['kind'], text: string, at: number, isSpaced = false): void {
    this.#tokens.push({ kind, text, at, isSpaced })
  }

  #text(end: number): void {
    if (end > this.#at) this.#push('text', this.#bytes.slice(this.#at, end), this.#at)
  }

  #comment(open: number): void {
    const end = this.#bytes.indexOf('*/', this.#at + 2)
    this.#at = end + 2
    if (end < 0 || !this.#skipClose())
      throw this.#error(open, 'the comment is not closed', `end it with */${this.#delimiters.right}`)
  }

  #action(open: number): void {
    this.#push('open', this.#delimiters.left, open)
    for (let isSpaced = false; ;) {
      const at = this.#at
      if (this.#skipClose()) {
        this.#push('close', this.#delimiters.right, at + (isSpace(this.#bytes[at]) ? 2 : 0))
        return
      }
      if (at === this.#bytes.length)
        throw this.#error(open, 'the action is not closed', `add ${this.#delimiters.right}`)
      if (isSpace(this.#bytes[at])) this.#at++
      else this.#token(isSpaced)
      isSpaced = isSpace(this.#bytes[at])
    }
  }

  /** Skips the right delimiter if it is next, and after a trim marker also the whitespace that follows. */
  #skipClose(): boolean {
    const bytes = this.#bytes
    const { right } = this.#delimiters
    const trims = isSpace(bytes[this.#at]) && bytes[this.#at + 1] === '-' && bytes.startsWith(right, this.#at + 2)
    if (!trims && !bytes.startsWith(right, this.#at)) return false
    this.#at += right.length + (trims ? 2 : 0)
    while (trims && isSpace(bytes[this.#at])) this.#at++
    return true
  }

  #token(isSpaced: boolean): void {
    for (const [kind, pattern] of patterns) {
      pattern.lastIndex = this.#at
      const [text] = pattern.exec(this.#bytes) ?? []
      if (text === undefined) continue
      this.#push(kind, text, this.#at, isSpaced)
      this.#at += text.length
      return
    }
    const char = this.#bytes.charAt(this.#at)
    if ('"`\''.includes(char)) throw this.#error(this.#at, 'the string is not closed', `add ${char}`)
    const hint =
      char === '-' && this.#tokens.at(-1)?.kind === 'field' && !isSpaced
        ? 'write index MAP "the-key" for a key with a hyphen'
        : `is a ${this.#delimiters.right} or a space missing?`
    throw this.#error(this.#at, `unexpected ${quoted(char)} in an action`, hint)
  }

  #error(at: number, message: string, hint: string): TemplateError {
    return new TemplateError(message, hint).locate(this.#source, at)
  }
}
