import { depthLimit, SyntaxProblemError, quoted, quotesHint, tooDeep } from '../syntax/syntax-problem.js'
import { HclLexer, type HclComment, type HclToken } from './lexer.js'
import type { LineMap } from '../syntax/line-map.js'

/** A key or label and its offset. */
export interface HclKey {
  readonly text: string
  readonly at: number
}

/**
 * `key = value`, `key { ... }` or `key "label" { ... }`; `assigned` is true for the first form (and for JSON's `"key":
 * value`).
 */
export interface HclItem {
  readonly key: HclKey
  readonly labels: readonly HclKey[]
  readonly assigned: boolean
  readonly value: HclValue
  readonly end: number
}

/** A value and its offset. `null` comes from JSON input only. */
export type HclValue = { readonly at: number } & (
  | { readonly type: 'string'; readonly value: string }
  | { readonly type: 'number'; readonly value: number }
  | { readonly type: 'boolean'; readonly value: boolean }
  | { readonly type: 'null'; readonly value: null }
  | { readonly type: 'list'; readonly elements: readonly HclValue[] }
  | { readonly type: 'object'; readonly items: readonly HclItem[] }
)

/**
 * Parses HCL 1, including its JSON form (input that starts with a brace), into items as written: in order, with block
 * labels, and nothing merged. Unlike the reference parser, it rejects a missing comma in JSON and a double comma
 * anywhere, so that no setting is silently lost. Throws at the first syntax error.
 * @param comments collects the comments, in order
 */
export const parseHclItems = (text: string, lines: LineMap, comments?: HclComment[]): readonly HclItem[] =>
  new HclParser(text, lines, comments).file()

class HclParser {
  readonly #lexer: HclLexer
  readonly #lines: LineMap
  readonly #text: string
  /** Whether JSON rules apply: `:` between key and value, commas between members. */
  #json = false
  #depth = 0

  constructor(text: string, lines: LineMap, comments: HclComment[] | undefined) {
    this.#lexer = new HclLexer(text.startsWith('\ufeff') ? ` ${text.slice(1)}` : text, lines, comments)
    this.#lines = lines
    this.#text = text
  }

  file(): HclItem[] {
    const first = this.#lexer.peek()
    if (!is(first, '{')) return this.#items(undefined)
    this.#json = true
    this.#lexer.next()
    const items = this.#items(first)
    const rest = this.#lexer.peek()
    if (rest.type === 'end') return items
    throw syntaxError(
      rest,
      'expected the end of the file',
      is(rest, '}') ? 'remove the extra "}"' : 'remove what follows the closing "}"',
    )
  }

  /** Parses items up to the brace that closes `open`, or to the end of the file. */
  #items(open: HclToken | undefined): HclItem[] {
    const items: HclItem[] = []
    for (;;) {
      const token = this.#lexer.peek()
      if (open === undefined ? token.type === 'end' : is(token, '}')) {
        this.#lexer.next()
        return items
      }
      if (token.type === 'end' && open !== undefined) throw this.#unclosed(token, open, '}')
      items.push(this.#item(open))
      if (open !== undefined) this.#separator(open)
      else if (is(this.#lexer.peek(), ',')) this.#lexer.next()
    }
  }

  /** A comma between object members is optional in HCL and required in JSON. */
  #separator(open: HclToken): void {
    const token = this.#lexer.peek()
    if (is(token, ',')) this.#lexer.next()
    else if (this.#json && !is(token, '}')) {
      if (token.type === 'end') throw this.#unclosed(token, open, '}')
      const wrong = is(token, ']')
        ? `close the "{" at ${this.#lines.label(open.at)} with "}" first`
        : 'a comma is missing before it'
      throw syntaxError(token, 'expected "," or "}"', wrong, open.at)
    }
  }

  #item(open: HclToken | undefined): HclItem {
    const first = this.#lexer.next()
    if (first.type !== 'word' && first.type !== 'string')
      throw syntaxError(first, open === undefined ? 'expected a key' : 'expected a key or "}"', keyHint(first, open))
    const key = asKey(first)
    const labels: HclKey[] = []
    for (;;) {
      const token = this.#lexer.peek()
      if (is(token, '{') && !this.#json) {
        this.#depth += labels.length
        const value = this.#value(key.text)
        this.#depth -= labels.length
        return { key, labels, assigned: false, value, end: this.#lexer.consumedEnd }
      }
      if (labels.length === 0 && is(token, this.#json ? ':' : '=')) {
        this.#lexer.next()
        const value = this.#value(key.text, token)
        return { key, labels, assigned: true, value, end: this.#lexer.consumedEnd }
      }
      if (this.#json || (token.type !== 'word' && token.type !== 'string') || this.#otherLine(first, token))
        throw this.#noValue(key, labels, token)
      if (labels.length >= depthLimit) throw new SyntaxProblemError(tooDeep(token.at))
      labels.push(asKey(this.#lexer.next()))
    }
  }

  #value(key: string, separator?: HclToken): HclValue {
    const token = this.#lexer.next()
    const at = token.at
    switch (token.type) {
      case 'string':
        return { type: 'string', value: token.value, at }
      case 'number':
        return { type: 'number', value: token.value, at }
      case 'word':
        if (token.text === 'true' || token.text === 'false')
          return { type: 'boolean', value: token.text === 'true', at }
        if (this.#json && token.text === 'null') return { type: 'null', value: null, at }
        break
      case 'punctuation':
        if (token.text === '{') return { type: 'object', items: this.#nested(token, () => this.#items(token)), at }
        if (token.text === '[')
          return { type: 'list', elements: this.#nested(token, () => this.#elements(token, key)), at }
        break
      case 'end':
        break
    }
    const missing = token.type !== 'word' || (separator !== undefined && this.#otherLine(separator, token))
    throw syntaxError(
      token,
      `expected a value for "${key}"`,
      missing ? `the value of "${key}" is missing` : wordHint(this.#text, token),
    )
  }

  #elements(open: HclToken, key: string): HclValue[] {
    const elements: HclValue[] = []
    for (;;) {
      const token = this.#lexer.peek()
      if (is(token, ']')) break
      if (token.type === 'end') throw this.#unclosed(token, open, ']')
      if (token.type === 'punctuation' && token.text !== '{' && token.text !== '[') {
        const hint = is(token, ',') ? 'remove the extra comma' : listHint(token, this.#lines.label(open.at))
        throw syntaxError(token, 'expected a value or "]"', hint, open.at)
      }
      elements.push(this.#value(key))
      const following = this.#lexer.peek()
      if (is(following, ',')) this.#lexer.next()
      else if (following.type === 'end') throw this.#unclosed(following, open, ']')
      else if (!is(following, ']'))
        throw syntaxError(following, 'expected "," or "]"', listHint(following, this.#lines.label(open.at)), open.at)
    }
    this.#lexer.next()
    return elements
  }

  #nested<T>(open: HclToken, read: () => T): T {
    if (++this.#depth > depthLimit) throw new SyntaxProblemError(tooDeep(open.at))
    const value = read()
    this.#depth--
    return value
  }

  #otherLine(a: HclToken, b: HclToken): boolean {
    return this.#lines.position(a.at).line !== this.#lines.position(b.at).line
  }

  #unclosed(token: HclToken, open: HclToken, closer: string): SyntaxProblemError {
    return syntaxError(
      token,
      `expected "${closer}"`,
      `the "${open.text}" at ${this.#lines.label(open.at)} is never closed`,
      open.at,
    )
  }

  #noValue(key: HclKey, labels: readonly HclKey[], token: HclToken): SyntaxProblemError {
    if (this.#json) {
      return syntaxError(
        token,
        `expected ":" after the key ${quoted(key.text)}`,
        is(token, '=') ? 'write ":" between key and value, not "="' : `the ":" after ${quoted(key.text)} is missing`,
      )
    }
    if (labels.length > 0) {
      const hint = `put "=" after ${key.text} for a value, or "{" after its label for a block`
      return syntaxError(token, `expected "{" after ${key.text} "${labels.map(label => label.text).join('" "')}"`, hint)
    }
    const hint = is(token, ':')
      ? 'write "=" between key and value, not ":"'
      : `write ${key.text} = value, or ${key.text} { }`
    return syntaxError(token, `expected "=" or "{" after ${quoted(key.text)}`, hint)
  }
}

const is = (token: HclToken, text: string): boolean => token.type === 'punctuation' && token.text === text

const asKey = (token: HclToken): HclKey => ({ text: token.type === 'string' ? token.value : token.text, at: token.at })

function syntaxError(token: HclToken, expected: string, hint?: string, other?: number): SyntaxProblemError {
  return new SyntaxProblemError({
    at: token.at,
    message: `${expected}, found ${token.type === 'end' ? token.text : quoted(token.text)}`,
    hint,
    other,
  })
}

function keyHint(token: HclToken, open: HclToken | undefined): string | undefined {
  if (is(token, ',')) return 'remove the extra comma'
  if (is(token, '}')) return 'remove the extra "}"'
  if (is(token, ']')) return open === undefined ? 'remove the extra "]"' : 'an object closes with "}"'
  return is(token, '=') || is(token, ':') ? 'a key is missing before it' : undefined
}

const listHint = (token: HclToken, open: string): string =>
  is(token, '}')
    ? `close the "[" at ${open} with "]" first`
    : is(token, '=') || is(token, ':')
      ? 'a list holds values; for keys write { }'
      : 'a comma is missing before it'

function wordHint(text: string, { text: word, at }: HclToken): string {
  const simple = word.toLowerCase()
  if (simple === 'null') return 'HCL has no null: remove the key'
  return simple === 'true' || simple === 'false' ? `write ${simple} in lowercase` : quotesHint(text, at, word)
}
