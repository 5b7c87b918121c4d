import { fail, quoted, suggest, TemplateError, type TemplateText } from './errors.js'
import { checkCount } from './functions.js'
import type { PipelineCommand, Operand, Pipeline } from './nodes.js'
import {
  Dict,
  isTrue,
  List,
  Struct,
  typeOf,
  type FunctionCall,
  type Functions,
  type TemplateFunction,
  type Value,
} from './values.js'

/** The variables of one template invocation, by slot. */
export type VariableSlots = Value[]

/** Evaluates pipelines. All methods throw TemplateError. */
export class Evaluator<Context> {
  readonly #source: TemplateText
  readonly #functions: Functions<Context>
  readonly #call: FunctionCall<Context>
  readonly #rejectsMissingKeys: boolean

  constructor(
    source: TemplateText,
    functions: Functions<Context>,
    call: FunctionCall<Context>,
    rejectsMissingKeys: boolean,
  ) {
    this.#source = source
    this.#functions = functions
    this.#call = call
    this.#rejectsMissingKeys = rejectsMissingKeys
  }

  pipeline({ commands, slots }: Pipeline, dot: Value, variables: VariableSlots): Value {
    let piped: readonly Value[] = []
    for (const command of commands) piped = [this.#command(command, piped, dot, variables) ?? undefined]
    for (const slot of slots) variables[slot] = piped[0]
    return piped[0]
  }

  /** `piped` holds the result of the previous command, if there is one. */
  #command({ head, args }: PipelineCommand, piped: readonly Value[], dot: Value, variables: VariableSlots): Value {
    if (head.term.kind === 'constant' && head.term.value === undefined)
      throw new TemplateError('nil is not a command').locate(this.#source, head.at)
    return this.#operand(head, args, piped, dot, variables)
  }

  #operand(
    operand: Operand,
    args: readonly Operand[],
    piped: readonly Value[],
    dot: Value,
    variables: VariableSlots,
  ): Value {
    const { term, fields } = operand
    const evaluate = (arg: Operand): Value => this.#operand(arg, [], [], dot, variables)
    try {
      this.#call.budget.spend(1 + fields.length)
      if (term.kind === 'function' && fields.length === 0) return this.#function(term.name, args, piped, evaluate)
      let value = this.#term(operand, dot, variables)
      for (const [i, name] of fields.entries()) {
        const method = methodOf(value, name)
        if (method === undefined) value = this.#field(value, name)
        else if (i < fields.length - 1) value = this.#invoke(name, method, [])
        else return this.#invoke(name, method, [...args.map(evaluate), ...piped])
      }
      if (args.length + piped.length > 0)
        fail(`${typeOf(value)} is not a function, but has arguments`, 'the function comes first, as in eq $a $b')
      return value
    } catch (error) {
      throw error instanceof TemplateError ? error.locate(this.#source, operand.at) : error
    }
  }

  #term({ term }: Operand, dot: Value, variables: VariableSlots): Value {
    switch (term.kind) {
      case 'constant':
        return term.value
      case 'dot':
        return dot
      case 'variable':
        return variables[term.slot]
      case 'function':
        return this.#function(term.name, [], [], () => undefined)
      case 'pipeline': {
        this.#call.budget.enter()
        const value = this.pipeline(term.pipeline, dot, variables)
        this.#call.budget.leave()
        return value
      }
    }
  }

  #function(name: string, args: readonly Operand[], piped: readonly Value[], evaluate: (arg: Operand) => Value): Value {
    const body = this.#functions[name]
    if (body !== undefined) return this.#invoke(name, body, [...args.map(evaluate), ...piped])
    // Only `and` and `or` have no body. They stop at the first argument that decides the result.
    checkCount(args.length + piped.length, 1, Infinity)
    let value: Value
    for (const arg of args) if (isTrue((value = evaluate(arg))) === (name === 'or')) return value
    return piped.length > 0 ? piped[0] : value
  }

  #invoke(name: string, body: TemplateFunction<Context>, args: readonly Value[]): Value {
    const { budget } = this.#call
    try {
      budget.spend(2)
      for (const arg of args) if (typeof arg === 'string') budget.spendBytes(arg.length)
      const result = body(this.#call, args)
      if (typeof result === 'string') budget.spendBytes(result.length)
      return result
    } catch (error) {
      if (error instanceof TemplateError && error.at === undefined) {
        error.message = `${name}: ${error.message}`
        error.callee = name
      }
      throw error
    }
  }

  #field(value: Value, name: string): Value {
    if (value instanceof Struct && value.fields !== null && Object.hasOwn(value.fields, name)) return value.fields[name]
    if (value instanceof Dict && value.entries.has(name)) return value.entries.get(name)
    if (value instanceof Dict || value === undefined)
      return this.#rejectsMissingKeys ? fail(`the map has no key ${quoted(name)}`) : value?.zero
    if (value === null || (value instanceof Struct && value.fields === null))
      return fail(`cannot read the field ${quoted(name)} of nil`, 'test the value with "if" or "with" first')
    const known = value instanceof Struct ? Object.keys({ ...value.fields, ...value.traits.methods }) : []
    const hint =
      value instanceof List ? 'use range or index to get its elements' : `it has ${known.join(', ') || 'none'}`
    return fail(`${typeOf(value)} has no field ${quoted(name)}`, suggest(name, known) ?? hint)
  }
}

function methodOf(value: Value, name: string): TemplateFunction | undefined {
  const methods = value instanceof Struct ? value.traits.methods : value instanceof List ? value.methods : undefined
  return methods !== undefined && Object.hasOwn(methods, name) ? methods[name] : undefined
}
