import { quoted, type TemplateText } from './errors.js'
import { tokenize, type Delimiters, type TemplateToken } from './lexer.js'
import { unquote } from './literals.js'
import type { TemplateBody, Branch, TemplateNode, Pipeline, Tree } from './nodes.js'
import { describe, PipelineParser } from './pipeline-parser.js'

/**
 * Parses a template. `checkFunction` throws TemplateError for a function that does not exist.
 * @throws TemplateError
 */
export const parse = (source: TemplateText, delimiters: Delimiters, checkFunction: (name: string) => void): Tree =>
  new Parser(new PipelineParser(source, tokenize(source, delimiters), checkFunction)).tree()

const isBlank = (body: TemplateBody): boolean =>
  body.every(node => node.kind === 'text' && /^[ \t-\r]*$/.test(node.text))

class Parser {
  readonly #input: PipelineParser
  readonly #defined = new Map<string, TemplateBody>()
  #isInRange = false

  constructor(input: PipelineParser) {
    this.#input = input
  }

  tree(): Tree {
    const body = this.#nodes(true)
    const token = this.#input.peek()
    if (token.kind !== 'eof') throw this.#input.error(token, `unexpected ${token.text}`, 'no if, range or with is open')
    return { body, defined: this.#defined }
  }

  /** Parses up to the end of the input, or up to the keyword of an `else` or `end` action. */
  #nodes(isTopLevel = false): TemplateBody {
    const input = this.#input
    const nodes: TemplateNode[] = []
    while (input.peek().kind !== 'eof') {
      const { kind, text, at } = input.next()
      const keyword = input.peek()
      if (kind === 'text') nodes.push({ kind, text, at })
      else if (keyword.kind === 'word' && (keyword.text === 'else' || keyword.text === 'end')) break
      else if (!input.accept('define')) nodes.push(this.#action(at))
      else if (isTopLevel) this.#define(keyword, this.#templateName(keyword))
      else throw input.error(keyword, 'define cannot be inside a block', 'move it to the top level')
    }
    return nodes
  }

  #body(): TemplateBody {
    return this.#input.nested(() => this.#input.scoped(() => this.#nodes()))
  }

  #action(at: number): TemplateNode {
    const input = this.#input
    const keyword = input.peek()
    if (input.accept('if') || input.accept('with')) return input.scoped(() => this.#choice(keyword))
    if (input.accept('range')) return input.scoped(() => this.#range(keyword))
    if (input.accept('template') || input.accept('block')) return this.#call(keyword)
    if (input.accept('break') || input.accept('continue')) {
      if (!this.#isInRange) throw input.error(keyword, `${keyword.text} must be inside a range`)
      this.#close()
      return { kind: keyword.text === 'break' ? 'break' : 'continue', at }
    }
    const pipeline = input.pipeline()
    return { kind: 'action', at, pipeline, end: this.#close() }
  }

  /** Consumes the right delimiter and returns the offset after it. */
  #close(): number {
    const token = this.#input.next()
    if (token.kind !== 'close')
      throw this.#input.error(token, `unexpected ${describe(token)}`, 'the action must end here')
    return token.at + token.text.length
  }

  #header(maxVariables = 1): Pipeline {
    const pipeline = this.#input.pipeline(maxVariables)
    this.#close()
    return pipeline
  }

  #end(opener: TemplateToken): void {
    const input = this.#input
    if (input.peek().kind === 'eof') throw input.error(opener, `this ${opener.text} is not closed`, 'add an end action')
    if (!input.accept('end')) throw input.error(input.peek(), `unexpected else in this ${opener.text}`, 'expected end')
    this.#close()
  }

  #elseBody(): TemplateBody {
    this.#close()
    return this.#body()
  }

  #choice(keyword: TemplateToken): TemplateNode {
    const branches: Branch[] = []
    let hasElse: boolean
    do {
      branches.push({ setsDot: keyword.text === 'with', pipeline: this.#header(), body: this.#body() })
      hasElse = this.#input.accept('else')
    } while (hasElse && this.#input.accept(keyword.text))
    const otherwise = hasElse ? this.#elseBody() : []
    this.#end(keyword)
    return { kind: 'choice', at: keyword.at, branches, otherwise }
  }

  #range(keyword: TemplateToken): TemplateNode {
    const pipeline = this.#header(2)
    const body = this.#within(true, () => this.#body())
    const otherwise = this.#input.accept('else') ? this.#elseBody() : []
    this.#end(keyword)
    return { kind: 'range', at: keyword.at, pipeline, body, otherwise }
  }

  #within(isInRange: boolean, parseBody: () => TemplateBody): TemplateBody {
    const outer = this.#isInRange
    this.#isInRange = isInRange
    const body = parseBody()
    this.#isInRange = outer
    return body
  }

  #templateName(keyword: TemplateToken): string {
    const token = this.#input.next()
    if (token.kind !== 'string') throw this.#input.error(token, `${keyword.text} requires a name in quotes`)
    return this.#input.convert(token, unquote)
  }

  #call(keyword: TemplateToken): TemplateNode {
    const name = this.#templateName(keyword)
    const isBlock = keyword.text === 'block'
    const pipeline = isBlock || this.#input.peek().kind !== 'close' ? this.#input.pipeline() : undefined
    if (isBlock) this.#define(keyword, name)
    else this.#close()
    return { kind: 'template', at: keyword.at, name, pipeline }
  }

  /** As in Go, a blank definition neither conflicts with another nor replaces it. */
  #define(keyword: TemplateToken, name: string): void {
    this.#close()
    const body = this.#input.isolated(() => this.#within(false, () => this.#body()))
    this.#end(keyword)
    if (isBlank(this.#defined.get(name) ?? [])) this.#defined.set(name, body)
    else if (!isBlank(body)) throw this.#input.error(keyword, `the template ${quoted(name)} is defined twice`)
  }
}
