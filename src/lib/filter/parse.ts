import { InvalidFilter } from './filter-errors.js'

/** The operation of a comparison; each may be `negated`. */
export type Test = 'equal' | 'in' | 'empty' | 'matches'

export type FilterExpression =
  | { readonly kind: 'and' | 'or'; readonly operands: readonly FilterExpression[] }
  | { readonly kind: 'not'; readonly operand: FilterExpression }
  | FilterComparison

export interface FilterComparison {
  readonly kind: 'comparison'
  /** Path into the item: `Node.Meta["a-b"]` is Node, Meta, a-b. */
  readonly selector: readonly string[]
  readonly test: Test
  readonly negated: boolean
  /** The operand as written; '' for operators without one. */
  readonly value: string
  /** The operator as go-bexpr names it in messages. */
  readonly operator: string
}

/** Maximum expression length: more than anyone writes by hand, but quick to parse. */
const maxExpressionLength = 8192
/** Maximum nesting of parentheses and `not`, to bound the stack. */
const maxDepth = 100

interface Operator {
  readonly pattern: RegExp
  readonly test: Test
  readonly negated: boolean
  readonly name: string
  readonly valueFirst?: true
}

const operators: readonly Operator[] = [
  { pattern: /\s*==\s*/y, test: 'equal', negated: false, name: 'Equal' },
  { pattern: /\s*!=\s*/y, test: 'equal', negated: true, name: 'Not Equal' },
  { pattern: /\s+is\s+empty(?![A-Za-z0-9_/])/y, test: 'empty', negated: false, name: 'Is Empty' },
  { pattern: /\s+is\s+not\s+empty(?![A-Za-z0-9_/])/y, test: 'empty', negated: true, name: 'Is Not Empty' },
  { pattern: /\s+in\s+/y, test: 'in', negated: false, name: 'In', valueFirst: true },
  { pattern: /\s+not\s+in\s+/y, test: 'in', negated: true, name: 'Not In', valueFirst: true },
  { pattern: /\s+contains\s+/y, test: 'in', negated: false, name: 'In' },
  { pattern: /\s+not\s+contains\s+/y, test: 'in', negated: true, name: 'Not In' },
  { pattern: /\s+matches\s+/y, test: 'matches', negated: false, name: 'Matches' },
  { pattern: /\s+not\s+matches\s+/y, test: 'matches', negated: true, name: 'Not Matches' },
]

/**
 * A name, number or string in an expression. A name may be a selector or a bare value, as may a string that looks like
 * a JSON pointer.
 */
interface Operand {
  readonly at: number
  readonly raw: string
  readonly selector: readonly string[] | undefined
}

/**
 * Parses a filter expression in go-bexpr's grammar: comparisons combined with `not`, `and`, `or` (in order of
 * precedence) and parentheses.
 * @throws MusterError FILTER_INVALID with the position, what was expected and what was found
 */
export function parseFilter(text: string): FilterExpression {
  if (text.length > maxExpressionLength)
    throw new InvalidFilter(`the expression is ${text.length} characters long, ${maxExpressionLength} are allowed`)
  return new Parser(text).parseAll()
}

class Parser {
  readonly #text: string
  #at = 0
  #depth = 0

  constructor(text: string) {
    this.#text = text
  }

  parseAll(): FilterExpression {
    const expression = this.#joined('or')
    this.#space()
    if (this.#at < this.#text.length) throw this.#expected('"and", "or" or the end')
    return expression
  }

  #joined(word: 'or' | 'and'): FilterExpression {
    const next = (): FilterExpression => (word === 'or' ? this.#joined('and') : this.#term())
    const first = next()
    const operands = [first]
    const pattern = word === 'or' ? /\s*or(?![A-Za-z0-9_/.[])/y : /\s*and(?![A-Za-z0-9_/.[])/y
    while (this.#consume(pattern) !== undefined) operands.push(next())
    return operands.length === 1 ? first : { kind: word, operands }
  }

  #term(): FilterExpression {
    this.#space()
    if (this.#consume(/not(?=[\s(])\s*/y) !== undefined)
      return this.#nested(() => ({ kind: 'not', operand: this.#term() }))
    if (this.#consume(/\(/y) === undefined) return this.#comparison()
    return this.#nested(() => {
      const inner = this.#joined('or')
      if (this.#consume(/\s*\)/y) === undefined) throw this.#expected('"and", "or" or ")"')
      return inner
    })
  }

  #nested(read: () => FilterExpression): FilterExpression {
    if (++this.#depth > maxDepth) throw new InvalidFilter(`the expression is nested more than ${maxDepth} deep`)
    const expression = read()
    this.#depth--
    return expression
  }

  #comparison(): FilterExpression {
    const left = this.#operand('a selector or a value')
    const operator = operators.find(({ pattern }) => this.#consume(pattern) !== undefined)
    if (operator === undefined) {
      throw this.#expected(
        '"==", "!=", "in", "not in", "contains", "not contains", "matches", "not matches", "is empty" or "is not empty"',
      )
    }
    const { test, negated, name } = operator
    const comparison = (selector: Operand, value: string): FilterComparison => {
      if (selector.selector === undefined) throw this.#expected('a selector', selector.at)
      return { kind: 'comparison', selector: selector.selector, test, negated, value, operator: name }
    }
    if (test === 'empty') return comparison(left, '')
    const right = this.#operand(operator.valueFirst ? 'a selector' : 'a value')
    return operator.valueFirst ? comparison(right, left.raw) : comparison(left, right.raw)
  }

  #operand(what: string): Operand {
    const at = this.#at
    const text = this.#string()
    if (text !== undefined) return { at, raw: text, selector: pointerPath(text) }
    const number = this.#consume(/-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?/y)
    if (number !== undefined) {
      if (!/^(?:[\s)]|$)/.test(this.#text.slice(this.#at, this.#at + 1)))
        throw new InvalidFilter(`at character ${at + 1}: invalid number; put it in quotes if it is a string`)
      return { at, raw: number, selector: undefined }
    }
    const selector = this.#selector()
    if (selector === undefined) throw this.#expected(what)
    return { at, raw: selector.join('.'), selector }
  }

  #selector(): readonly string[] | undefined {
    const first = this.#consume(/[A-Za-z][A-Za-z0-9_/]*/y)
    if (first === undefined) return undefined
    const path = [first]
    for (;;) {
      const name = this.#consume(/\.(?:[A-Za-z][A-Za-z0-9_/]*|[0-9]+)/y)
      if (name !== undefined) {
        path.push(name.slice(1))
      } else if (this.#consume(/\[\s*/y) !== undefined) {
        const index = this.#string()
        if (index === undefined) throw this.#expected('a quoted string')
        if (this.#consume(/\s*\]/y) === undefined) throw this.#expected('"]"')
        path.push(index)
      } else {
        return path
      }
    }
  }

  /** Parses a double-quoted string with Go's escapes, or a raw string in backticks. */
  #string(): string | undefined {
    const at = this.#at
    const raw = this.#consume(/`[^`]*`/y)
    if (raw !== undefined) return raw.slice(1, -1)
    const quoted = this.#consume(/"(?:[^"\\]|\\[^])*"/y)
    if (quoted !== undefined) return unquote(quoted.slice(1, -1), at)
    if (this.#text[at] === '"' || this.#text[at] === '`')
      throw new InvalidFilter(`at character ${at + 1}: unterminated string literal`)
    return undefined
  }

  #consume(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at
    const matched = pattern.exec(this.#text)?.[0]
    if (matched !== undefined) this.#at += matched.length
    return matched
  }

  #space(): void {
    this.#consume(/\s*/y)
  }

  #expected(what: string, at?: number): InvalidFilter {
    if (at === undefined) this.#space()
    const position = at ?? this.#at
    const found = position >= this.#text.length ? 'the end' : JSON.stringify(this.#text.slice(position, position + 20))
    return new InvalidFilter(`at character ${position + 1}: expected ${what}, found ${found}`)
  }
}

/** Returns the path of a JSON pointer, the alternative selector syntax; undefined for any other string. */
const pointerPath = (text: string): readonly string[] | undefined =>
  /^(?:\/[\p{L}\p{N}\-_.~|]+)+$/u.test(text)
    ? text
        .slice(1)
        .split('/')
        .map(part => part.replaceAll('~1', '/').replaceAll('~0', '~'))
    : undefined

const escapes: Readonly<Record<string, string>> = {
  'a': '\u0007',
  'b': '\b',
  'f': '\f',
  'n': '\n',
  'r': '\r',
  't': '\t',
  'v': '\v',
  '\\': '\\',
  '"': '"',
}

function unquote(body: string, at: number): string {
  return body.replace(
    /\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([0-7]{3})|([^]))/g,
    (sequence: string, hex?: string, short?: string, long?: string, octal?: string, letter?: string) => {
      const digits = hex ?? short ?? long
      const codePoint =
        digits !== undefined ? parseInt(digits, 16) : octal !== undefined ? parseInt(octal, 8) : undefined
      const char =
        codePoint === undefined
          ? escapes[letter ?? '']
          : codePoint <= 0x10ffff
            ? String.fromCodePoint(codePoint)
            : undefined
      if (char === undefined) {
        throw new InvalidFilter(
          `at character ${at + 1}: invalid escape ${sequence} in a string`,
          'write \\\\ for a backslash, or put the string in backticks',
        )
      }
      return char
    },
  )
}
