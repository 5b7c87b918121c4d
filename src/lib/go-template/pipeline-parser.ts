import { quoted, suggest, TemplateError, type TemplateText } from './errors.js'
import type { TemplateToken } from './lexer.js'
import { character, number, unquote } from './literals.js'
import type { PipelineCommand, Operand, Pipeline, Term } from './nodes.js'
import type { Value } from './values.js'

/** Nesting of blocks and parentheses in the source. */
const maxNesting = 100

const constants = new Map<string, Value>([
  ['true', true],
  ['false', false],
  ['nil', undefined],
])

/** Reads tokens and parses pipelines. Tracks the variables in scope. All methods throw TemplateError. */
export class PipelineParser {
  readonly #source: TemplateText
  readonly #tokens: readonly TemplateToken[]
  readonly #checkFunction: (name: string) => void
  #index = 0
  #nesting = 0
  #scopes = [new Map([['$', 0]])]
  #slots = 1

  /** @param checkFunction throws TemplateError for a function that does not exist */
  constructor(source: TemplateText, tokens: readonly TemplateToken[], checkFunction: (name: string) => void) {
    this.#source = source
    this.#tokens = tokens
    this.#checkFunction = checkFunction
  }

  peek(ahead = 0): TemplateToken {
    return (
      this.#tokens[this.#index + ahead] ?? { kind: 'eof', text: '', at: this.#source.bytes.length, isSpaced: false }
    )
  }

  next(): TemplateToken {
    const token = this.peek()
    this.#index++
    return token
  }

  /** Consumes the next token if it is this word or symbol. */
  accept(text: string): boolean {
    const found = this.#is(text)
    if (found) this.#index++
    return found
  }

  error({ at }: { readonly at: number }, message: string, hint?: string): TemplateError {
    return new TemplateError(message, hint).locate(this.#source, at)
  }

  /** Parses one nesting level deeper. */
  nested<Result>(parse: () => Result): Result {
    if (++this.#nesting > maxNesting) throw this.error(this.peek(), `nested more than ${maxNesting} levels deep`)
    const result = parse()
    this.#nesting--
    return result
  }

  /** Parses in a new variable scope. */
  scoped<Result>(parse: () => Result): Result {
    this.#scopes.push(new Map())
    const result = parse()
    this.#scopes.pop()
    return result
  }

  /** Parses the body of a `define` or `block`, which sees no outer variables. */
  isolated<Result>(parse: () => Result): Result {
    const scopes = this.#scopes
    const slots = this.#slots
    this.#scopes = [new Map([['$', 0]])]
    this.#slots = 1
    const result = parse()
    this.#scopes = scopes
    this.#slots = slots
    return result
  }

  /** Parses a pipeline up to, but not including, the token that ends it. */
  pipeline(maxVariables = 1): Pipeline {
    const { at } = this.peek()
    const variables = this.#assignedVariables(maxVariables)
    const declares = variables.length > 0 && this.next().text === ':='
    const commands = [this.#command()]
    // Go allows a trailing pipe.
    while (this.accept('|') && !this.#isAtEnd()) {
      const command = this.#command()
      const { term, fields } = command.head
      if (fields.length === 0 && (term.kind === 'constant' || term.kind === 'dot'))
        throw this.error(command.head, 'only a function can follow "|"')
      commands.push(command)
    }
    // The right side still sees an outer variable of the same name.
    return { at, commands, slots: variables.map(token => (declares ? this.#declare(token) : this.#slotOf(token))) }
  }

  /** Runs a conversion that may fail, and reports its error at the token. */
  convert<Result>(token: TemplateToken, convert: (text: string) => Result): Result {
    try {
      return convert(token.text)
    } catch (error) {
      throw error instanceof TemplateError ? error.locate(this.#source, token.at) : error
    }
  }

  #is(text: string, ahead = 0): boolean {
    const token = this.peek(ahead)
    return token.text === text && (token.kind === 'word' || token.kind === 'symbol')
  }

  #isAtEnd(): boolean {
    return this.peek().kind === 'close' || this.#is(')')
  }

  /** Consumes `$a` or `$a, $b` if `:=` or `=` follows. */
  #assignedVariables(max: number): readonly TemplateToken[] {
    const assigns = (ahead: number): boolean => this.#is(':=', ahead) || this.#is('=', ahead)
    if (this.peek().kind !== 'variable') return []
    if (assigns(1)) return [this.next()]
    if (!this.#is(',', 1)) return []
    if (max < 2 || this.peek(2).kind !== 'variable' || !assigns(3))
      throw this.error(this.peek(1), 'only range can set two variables', 'write range $index, $element := LIST')
    const first = this.next()
    this.next()
    return [first, this.next()]
  }

  #declare({ text }: TemplateToken): number {
    this.#scopes.at(-1)?.set(text, this.#slots)
    return this.#slots++
  }

  #slotOf(token: TemplateToken): number {
    const slot = this.#scopes.findLast(scope => scope.has(token.text))?.get(token.text)
    if (slot !== undefined) return slot
    const known = this.#scopes.flatMap(scope => [...scope.keys()]).filter(name => name !== '$')
    const hint = suggest(token.text, known) ?? 'declare it with :=; a variable ends with its block'
    throw this.error(token, `undefined variable ${quoted(token.text)}`, hint)
  }

  #command(): PipelineCommand {
    const head = this.#operand()
    const args: Operand[] = []
    while (!this.#isAtEnd() && !this.#is('|')) {
      if (!this.peek().isSpaced)
        throw this.error(this.peek(), `unexpected ${describe(this.peek())}`, 'separate arguments with spaces')
      args.push(this.#operand())
    }
    return { head, args }
  }

  #operand(): Operand {
    const first = this.peek()
    const isField = first.kind === 'field'
    const term: Term = isField ? { kind: 'dot' } : this.#term(this.next())
    const fields = isField ? [this.next().text.slice(1)] : []
    const takesFields = isField || (term.kind !== 'constant' && term.kind !== 'dot')
    while (takesFields && this.peek().kind === 'field' && !this.peek().isSpaced) fields.push(this.next().text.slice(1))
    return { at: first.at, term, fields }
  }

  #term(token: TemplateToken): Term {
    const { kind, text } = token
    if (kind === 'variable') return { kind, slot: this.#slotOf(token) }
    if (kind === 'string') return { kind: 'constant', value: this.convert(token, unquote) }
    if (kind === 'number') return { kind: 'constant', value: this.convert(token, number) }
    if (kind === 'character') return { kind: 'constant', value: this.convert(token, character) }
    if (kind === 'word') {
      if (constants.has(text)) return { kind: 'constant', value: constants.get(text) }
      this.convert(token, this.#checkFunction)
      return { kind: 'function', name: text }
    }
    if (kind === 'symbol' && text === '.') return { kind: 'dot' }
    if (kind !== 'symbol' || text !== '(') throw this.error(token, `expected a value, found ${describe(token)}`)
    const pipeline = this.nested(() => this.pipeline())
    if (!this.accept(')')) throw this.error(token, 'the parenthesis is not closed', 'add )')
    return { kind: 'pipeline', pipeline }
  }
}

/** Names a token in a message. A string's content is left out, since it may be a password. */
export const describe = ({ kind, text }: TemplateToken): string => (kind === 'string' ? 'a string' : quoted(text))
