/** The values available in `${...}` for one lookup. */
export interface InterpolationScope {
  /** `${name.full}`, `${name.prefix}`, `${name.suffix}`, `${agent.segment}`. */
  readonly variables: Readonly<Record<Variable, string>>
  /** `${match(N)}`: group N of the template's regular expression, 0 for the whole match, or '' if there is none. */
  readonly match: (group: number) => string
}

const variables = ['name.full', 'name.prefix', 'name.suffix', 'agent.segment'] as const

export type Variable = (typeof variables)[number]

type Expression = (scope: InterpolationScope) => string

/** A parsed string with `${...}` placeholders. */
export interface Interpolation {
  /** Number of placeholders. */
  readonly placeholderCount: number
  fill(scope: InterpolationScope): string
}

/**
 * Parses a string with `${...}` placeholders, each containing a variable, `match(N)`, a number or a quoted string.
 * `$${` is a literal `${`.
 * @throws Error with the reason and position on a syntax error
 */
export function parseInterpolation(source: string): Interpolation {
  const parts: (string | Expression)[] = []
  let at = 0
  for (;;) {
    const start = source.indexOf('${', at)
    if (start < 0) break
    if (source[start - 1] === '$' && start > at) {
      parts.push(source.slice(at, start - 1), '${')
      at = start + 2
      continue
    }
    const reader = new ExpressionReader(source, start + 2)
    parts.push(source.slice(at, start), reader.expression())
    at = reader.close()
  }
  parts.push(source.slice(at))
  return {
    placeholderCount: parts.filter(part => typeof part !== 'string').length,
    fill: scope => parts.map(part => (typeof part === 'string' ? part : part(scope))).join(''),
  }
}

const controls: Readonly<Record<string, string>> = { n: '\n', t: '\t' }

const space = /\s*/y
const number = /-?\d{1,9}(?![\w.])/y
const quoted = /"(?:[^"\\]|\\["\\nt])*"/y
const name = /[A-Za-z_][\w.-]*/y

class ExpressionReader {
  readonly #source: string
  #at: number

  constructor(source: string, at: number) {
    this.#source = source
    this.#at = at
  }

  expression(): Expression {
    const count = this.#consume(number)
    if (count !== undefined) return () => String(Number(count))
    const literal = this.#consume(quoted)
    if (literal !== undefined) {
      const value = literal.slice(1, -1).replace(/\\(.)/g, (_escape, char: string) => controls[char] ?? char)
      return () => value
    }
    const start = this.#at
    const word = this.#consume(name)
    if (word === undefined) throw this.#unexpected('a variable, match(N), a number or a quoted string')
    if (word === 'match') return this.#match()
    const variable = variables.find(known => known === word)
    if (variable === undefined) {
      const what = this.#peek() === '(' ? 'unknown function called' : 'unknown variable accessed'
      this.#at = start
      throw this.#error(`${what}: ${word}`)
    }
    return scope => scope.variables[variable]
  }

  /** Consumes the closing brace and returns the offset after it. */
  close(): number {
    this.#consume(space)
    if (this.#peek() !== '}') throw this.#unexpected('"}"')
    return this.#at + 1
  }

  #match(): Expression {
    this.#expect('(')
    const group = this.#consume(number)
    if (group === undefined) throw this.#unexpected('the number of a group')
    this.#expect(')')
    return scope => scope.match(Number(group))
  }

  #expect(char: string): void {
    this.#consume(space)
    if (this.#peek() !== char) throw this.#unexpected(`"${char}"`)
    this.#at++
  }

  #peek(): string {
    return this.#source[this.#at] ?? ''
  }

  /** Skips whitespace and consumes a match of `pattern`. */
  #consume(pattern: RegExp): string | undefined {
    space.lastIndex = this.#at
    space.test(this.#source)
    this.#at = space.lastIndex
    pattern.lastIndex = this.#at
    const [found] = pattern.exec(this.#source) ?? []
    if (found !== undefined) this.#at += found.length
    return found
  }

  #unexpected(expected: string): Error {
    const found = String.fromCodePoint(this.#source.codePointAt(this.#at) ?? 0)
    return this.#error(
      `expected ${expected}, ${this.#at >= this.#source.length ? 'found end of string' : `found ${JSON.stringify(found)}`}`,
    )
  }

  #error(what: string): Error {
    return new Error(`character ${this.#at + 1}: ${what}`)
  }
}
